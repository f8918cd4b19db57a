/** Reads, compares and formats the replication settings of keyspaces. */

import type { Replication } from './cluster-plan.ts';
import type { CqlSession } from './cql-session.ts';

export type KeyspaceReplication =
  | { readonly strategy: 'data-centres'; readonly replicas: Replication }
  /** SimpleStrategy, which ignores data centers. Some system keyspaces use it by default. */
  | { readonly strategy: 'simple'; readonly replicas: number }
  | { readonly strategy: 'other'; readonly name: string };

/** Undefined for a keyspace that does not exist. */
export async function readReplication(
  session: Pick<CqlSession, 'read'>,
  keyspace: string,
): Promise<KeyspaceReplication | undefined> {
  const [row] = await session.read('SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?', [
    keyspace,
  ]);
  if (row === undefined) return undefined;
  const { class: className = '', ...options } = row['replication'] as Readonly<Record<string, string>>;
  const name = className.slice(className.lastIndexOf('.') + 1);
  if (name === 'SimpleStrategy') return { strategy: 'simple', replicas: Number(options['replication_factor']) };
  if (name !== 'NetworkTopologyStrategy') return { strategy: 'other', name };
  const replicas = Object.entries(options).map(([dataCentre, count]) => [dataCentre, Number(count)]);
  return { strategy: 'data-centres', replicas: Object.fromEntries(replicas) };
}

/**
 * Returns the regions that currently replicate the main keyspace, `picl`. They differ from the configured regions while
 * a region is being added or removed.
 */
export async function readReplicatingRegions(session: Pick<CqlSession, 'read'>): Promise<readonly string[]> {
  const actual = await readReplication(session, 'picl');
  if (actual?.strategy !== 'data-centres') return [];
  return Object.entries(actual.replicas).flatMap(([name, count]) => (count > 0 ? [name] : []));
}

export function matchesReplication(actual: KeyspaceReplication | undefined, expected: Replication): boolean {
  return actual?.strategy === 'data-centres' && replicationText(actual.replicas) === replicationText(expected);
}

/** For example `us-east-1: 3, us-west-2: 3`. */
export function replicationText(replicas: Replication): string {
  return Object.entries(replicas)
    .filter(([, count]) => count > 0)
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([dataCentre, count]) => `${dataCentre}: ${count}`)
    .join(', ');
}

export function describeReplication(actual: KeyspaceReplication | undefined): string {
  switch (actual?.strategy) {
    case undefined:
      return 'does not exist';
    case 'simple':
      return `uses SimpleStrategy with ${actual.replicas} replicas`;
    case 'other':
      return `uses ${actual.name}`;
    case 'data-centres':
      return `has replicas ${replicationText(actual.replicas)}`;
  }
}

/** The replication as a CQL map. */
export function networkTopologyClause(replicas: Replication): string {
  const counts = Object.entries(replicas).map(([dataCentre, count]) => `, '${dataCentre}': ${count}`);
  return `{'class': 'NetworkTopologyStrategy'${counts.join('')}}`;
}
