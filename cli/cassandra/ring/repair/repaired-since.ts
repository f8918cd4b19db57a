/** Queries Cassandra's 30-day repair history, so that an interrupted `ring repair` can skip finished work. */

import type { CqlSession } from '../../../../app/cassandra/admin/cql-session.ts';

export interface RepairQuery {
  readonly keyspace: string;
  /** Address of the repair coordinator. */
  readonly address: string;
  /** `own`: every range that the node replicates. `primary`: only its primary ranges. */
  readonly ranges: 'own' | 'primary';
  /** In ms. */
  readonly since: number;
}

/**
 * Returns the state of the matching manual repairs that started after `since`. `not` means that none succeeded or is
 * running.
 */
export async function repairedSince(
  session: Pick<CqlSession, 'read'>,
  { keyspace, address, ranges, since }: RepairQuery,
): Promise<'done' | 'running' | 'not'> {
  const tables = await session.read('SELECT table_name FROM system_schema.tables WHERE keyspace_name = ? LIMIT 1', [
    keyspace,
  ]);
  const history = await session.read(
    'SELECT parent_id, coordinator FROM system_distributed.repair_history WHERE keyspace_name = ? AND columnfamily_name = ? AND id > minTimeuuid(?)',
    [keyspace, String(tables[0]?.['table_name']), new Date(since)],
  );
  const coordinatedByNode = history.filter(({ coordinator }) => String(coordinator) === address);
  const repairs = await Promise.all(
    [...new Set(coordinatedByNode.map((row) => String(row['parent_id'])))].map((id) =>
      session.read(
        'SELECT finished_at, exception_message, options FROM system_distributed.parent_repair_history WHERE parent_id = ?',
        [id],
      ),
    ),
  );
  const states = repairs.flat().filter(isManual(ranges)).map(stateOf);
  if (states.includes('done')) return 'done';
  return states.includes('running') ? 'running' : 'not';
}

type Row = Readonly<Record<string, unknown>>;

/** Excludes scheduled repairs, which cover one range at a time and skip the Paxos repair. */
function isManual(ranges: RepairQuery['ranges']): (row: Row) => boolean {
  return ({ options }) => {
    const { repairPaxos, paxosOnly, primaryRange } = (options ?? {}) as Readonly<Record<string, string>>;
    return repairPaxos === 'true' && paxosOnly === 'false' && primaryRange === String(ranges === 'primary');
  };
}

function stateOf({ finished_at: finishedAt, exception_message: errorMessage }: Row): 'done' | 'running' | 'failed' {
  if (errorMessage !== null && errorMessage !== undefined) return 'failed';
  return finishedAt === null || finishedAt === undefined ? 'running' : 'done';
}
