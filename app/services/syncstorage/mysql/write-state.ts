/** Reads everything that a write must check with one statement, after the user's row is locked. */

import type { Database } from '../../../storage/sql/schema.ts';
import type { Target } from '../ports.ts';
import { BATCH_LIFETIME } from '../rules.ts';
import { type Context, query, storedBytesSql } from './database.ts';
import type { RecordState, UserState } from './decisions.ts';
import type { SizedRecord } from './records.ts';

interface WriteState {
  readonly user: UserState;
  /** Those of the requested records that the collection has, including expired ones. */
  readonly records: readonly (RecordState & SizedRecord)[];
  /** Those that the batch has. */
  readonly staged: readonly SizedRecord[];
}

interface StateRow extends UserState {
  readonly records: WriteState['records'] | null;
  readonly staged: WriteState['staged'] | null;
}

interface StateRequest {
  readonly target: Target;
  readonly ids?: readonly string[];
  readonly batch?: string;
}

export async function readWriteState(
  { clock }: Context,
  transaction: Database,
  request: StateRequest,
): Promise<WriteState> {
  const { target, ids = [], batch = null } = request;
  const { uid, collection } = target;
  // SQL has no empty list. The subqueries do not refer to the outer tables, so that MySQL seeks to each id.
  const idList = ids.length === 0 ? null : ids;
  const [row] = await query<StateRow>(
    transaction,
    `select ${clock()} as clock, u.modified as userModified, u.owner, u.revokedBefore, u.revokedAt, u.lease,
       c.number as collection, ifnull(c.modified, 0) as collectionModified, ${storedBytesSql()} as storedBytes,
       (select count(*) from collections where uid = u.uid) as collectionCount,
       (select count(*) from batches where uid = u.uid) as batchCount,
       exists (select 1 from deletedCollections where uid = u.uid) as hasDeletedCollections,
       (select json_object('records', records, 'bytes', bytes, 'idBytes', idBytes) from batches
        where id = ? and uid = u.uid and collection = ? and startedAt > ${clock()} - ${BATCH_LIFETIME}) as batch,
       (select json_arrayagg(json_object('id', id, 'bytes', r.bytes, 'modified', r.modified, 'expires', expires))
        from collections own straight_join records r force index (primary)
        where own.uid = ? and own.name = ? and r.collection = own.number and id in (?)) as records,
       (select json_arrayagg(json_object('id', id, 'bytes', ifnull(bytes, 0))) from batchRecords
        where batch = ? and id in (?)) as staged
     from users u left join collections c on c.uid = u.uid and c.name = ? where u.uid = ?`,
    [batch, collection, uid, collection, idList, batch, batch === null ? null : idList, collection, uid],
  );
  if (row === undefined) throw new Error("the user's locked row is missing");
  return { user: row, records: row.records ?? [], staged: row.staged ?? [] };
}
