/**
 * The purge queue in a SQL store: obsolete data that users left on storage nodes. The queue consists of the
 * replaced rows in `users`. The newest are retained after a purge, because they record which credentials are revoked.
 */

import { sql } from 'kysely';
import type { AssignmentStore } from '../../assignment-ports.ts';
import type { SqlConnection } from '../dialect/dialect.ts';
import { withStoreErrors } from '../unavailable.ts';

/** Marks a row whose data has been purged. */
export const NO_NODE = 0;

export function createLeftDataOperations({
  database,
  dialect,
}: SqlConnection): Pick<AssignmentStore, 'leftData' | 'forgetData'> {
  /** Reads one index entry per node. Scanning past millions of purged rows instead would exceed MySQL's timeout. */
  const oldestUnpurgedTime = async () => {
    const nodes = await database
      .selectFrom('users')
      .select(['nodeid', sql<number | null>`min(replaced_at)`.as('oldest')])
      .groupBy('nodeid')
      .execute();
    const times = nodes.flatMap(({ nodeid, oldest }) => (nodeid === NO_NODE || oldest === null ? [] : [oldest]));
    return Math.min(Number.MAX_SAFE_INTEGER, ...times);
  };
  return {
    leftData: (service, { leftBefore, after, rowsMax }) =>
      withStoreErrors(async () => {
        const [replacedAt = 0, uid = 0] = (after ?? '').split('-').map(Number);
        const start = Math.max(replacedAt, dialect === 'mysql' ? await oldestUnpurgedTime() : 0);
        const rows = await database
          .selectFrom('users as u')
          .leftJoin('nodes as n', 'n.id', 'u.nodeid')
          .select(['u.uid', 'u.email', 'u.client_state', 'u.replaced_at', 'n.node', 'n.downed'])
          .select(sql<string>`cast(u.generation as char)`.as('generation'))
          .select(sql<string>`cast(coalesce(u.keys_changed_at, 0) as char)`.as('keys_changed_at'))
          .where('u.service', '=', ({ selectFrom }) =>
            selectFrom('services').select('id').where('service', '=', service),
          )
          .where('u.replaced_at', '<', leftBefore)
          .where('u.nodeid', '!=', NO_NODE)
          // MySQL does not use an index for the tuple comparison alone.
          .where('u.replaced_at', '>=', start)
          .where(({ eb, refTuple, tuple }) => eb(refTuple('u.replaced_at', 'u.uid'), '>', tuple(replacedAt, uid)))
          .orderBy('u.replaced_at')
          .orderBy('u.uid')
          .limit(rowsMax)
          .execute();
        return rows.map((row) => ({
          email: row.email,
          uid: row.uid,
          node: row.node ?? undefined,
          isNodeDown: row.downed === 1,
          generation: BigInt(row.generation),
          keysChangedAt: BigInt(row.keys_changed_at),
          clientState: row.client_state,
          cursor: `${row.replaced_at}-${row.uid}`,
        }));
      }),

    forgetData: (_service, { uid }) =>
      withStoreErrors(async () => {
        await database
          .updateTable('users')
          .set({ nodeid: NO_NODE })
          .where('uid', '=', uid)
          .where('replaced_at', 'is not', null)
          .execute();
      }),
  };
}
