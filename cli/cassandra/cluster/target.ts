/** Describes the Cassandra cluster that a command targets: its endpoints, logins and backups. */

import type { ClusterHosts } from '../../../app/cassandra/admin/cluster-hosts.ts';
import type { ClusterPlan, CqlContact } from '../../../app/cassandra/admin/cluster-plan.ts';
import type { CassandraLogin, CassandraLogins, CassandraRole } from '../../../app/cassandra/admin/logins.ts';
import { CASSANDRA_ROLES } from '../../../app/cassandra/admin/logins.ts';

/** Operators set this tag on a snapshot copy. Its value is the time of the original snapshot. */
export const BACKUP_TIME_TAG = 'picl-idp:backup-time';

export interface Backup {
  readonly id: string;
  /** The point in time of the backup's data, in ms. */
  readonly at: number;
}

/** Backups by node name. Includes nodes that should have backups but have none. */
export type Backups = ReadonlyMap<string, readonly Backup[]>;

export interface ClusterTarget {
  /** The command-line arguments that select this target: `prod`, or `--ring FILE`. */
  readonly cliArguments: string;
  readonly plan: ClusterPlan;
  /** The preferred CQL endpoint. */
  readonly contact: CqlContact;
  /** Fallback endpoints: other nodes, or the other region's load balancer. */
  readonly otherContacts: readonly CqlContact[];
  /**
   * Reads a role's credentials.
   * @param at the time of a restored backup, in ms. The result then includes the credentials of that time as a
   * fallback, if the secret's version history has them.
   */
  login(role: CassandraRole, at?: number): Promise<CassandraLogin>;
  openHosts(): ClusterHosts;
  readBackups(): Promise<Backups>;
  /**
   * The location of each region's journal (the account changes that a restore must not undo), in the format that
   * `openJournal` accepts.
   */
  readonly journals: ReadonlyMap<string, string>;
  /** The host part of the account identifiers that token servers use. */
  readonly accountsHost: string;
}

/** Returns the `cluster init` command line for a target. */
export function initCommand({ cliArguments }: Pick<ClusterTarget, 'cliArguments'>): string {
  return `npx picl-idp cluster init ${cliArguments}`;
}

export async function readAllLogins({ login }: ClusterTarget): Promise<CassandraLogins> {
  const logins = await Promise.all(CASSANDRA_ROLES.map(async (role) => [role, await login(role)] as const));
  return Object.fromEntries(logins) as Record<CassandraRole, CassandraLogin>;
}
