/** The settings for a MySQL store with replicas. `role` is the service's prefix in setting names. */

import { flag, httpUrl, integerFrom, type ReportIssue, withRolePrefix } from '../../../platform/config.ts';

export const mysqlReplicated = flag
  .default(false)
  .describe('whether any service reads from a MySQL replica; enable it on the dbwriters first');

const REPLICA_SETTINGS = {
  MYSQL_REPLICATED: mysqlReplicated,
  MYSQL_REPLICA_WAIT_MS: integerFrom(100, 30_000)
    .default(1000)
    .describe('how long a write may take to reach the replica; beyond it, the replica counts as behind'),
  REMOTE_DBWRITER_URL: httpUrl
    .optional()
    .describe("URL of the other region's dbwriters, with a replicated MySQL store"),
} as const;

/** Returns the settings of a role that reads from a replica. Its schema's check must call `checkReplication`. */
export function replicaSettings<Role extends string>(role: Role) {
  return withRolePrefix(role, REPLICA_SETTINGS);
}

export function checkReplication(role: string, settings: Readonly<Record<string, unknown>>, report: ReportIssue): void {
  const [replicated, remoteUrl] = [`${role}_MYSQL_REPLICATED`, `${role}_REMOTE_DBWRITER_URL`];
  if (settings[replicated] && settings[`${role}_STORE`] !== 'mysql')
    report(replicated, 'false unless the store is mysql');
  if (!settings[replicated] && settings[remoteUrl] !== undefined)
    report(remoteUrl, `unset unless ${replicated} is true`);
}
