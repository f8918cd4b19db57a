/**
 * Replaces one stored record with two statements and no explicit transaction: a read, and an update that applies only
 * if the user's row is still as it was read. This is the fastest way to store a tab upload that has no other upload to
 * share a transaction with.
 */

import type { Target, Upload, UploadResult } from '../ports.ts';
import { sizeOfChanges } from '../rules.ts';
import { ACCESS_COLUMNS, type AccessRow } from './access.ts';
import { type Context, execute, LARGE_BYTES, prepared, storedBytesSql } from './database.ts';
import { decideUpload, type RecordState, type UserState } from './decisions.ts';
import { growthOf } from './records.ts';

type StateRow = AccessRow & UserState & RecordState;

/** `users` comes first, so that the update locks it first, like every other write. */
const TABLES = `users u straight_join collections c on c.uid = u.uid and c.name = ?
  straight_join records r on r.collection = c.number and r.id = ?`;

/**
 * @returns undefined if nothing was written, and the upload needs a transaction
 * @throws StorageRefused
 */
export async function tryReplaceRecord(
  context: Context,
  target: Target,
  upload: Upload,
): Promise<UploadResult | undefined> {
  const { connection, quotaBytes } = context;
  const { changes, batch, isLast } = upload;
  const [change] = changes;
  if (change?.payload === undefined || changes.length > 1 || batch !== undefined || !isLast) return undefined;
  if (sizeOfChanges(changes).bytes > LARGE_BYTES) return undefined;
  const { id, payload, sortindex = null, ttl } = change;
  const [state] = await execute<StateRow>(
    connection.database,
    `select ${ACCESS_COLUMNS}, ${context.clock()} as clock, u.modified as userModified, u.revokedAt, u.lease,
       c.number as collection, c.modified as collectionModified, r.id, r.modified, r.bytes, r.expires,
       ${storedBytesSql()} as storedBytes,
       exists (select 1 from deletedCollections where uid = u.uid) as hasDeletedCollections
     from ${TABLES} where u.uid = ? and (r.expires is null or r.expires > ${context.clock()})`,
    [target.collection, id, target.uid],
  );
  if (state === undefined || state.isReadOnly === 1) return undefined;
  const decision = decideUpload({ target, upload }, { user: state, records: [state] }, quotaBytes);
  if (decision.needsOwnTransaction) return undefined;

  const { time } = decision;
  const growth = growthOf(decision.changes, state.clock);
  const expires = ttl === undefined ? null : state.clock + ttl * 100;
  const newValues = [time, time, growth.bytes, time, payload, sortindex, expires];
  const userValues = [target.uid, state.userModified, state.revokedAt, state.revokedBefore, state.lease];
  // Every other write changes the user's row, with two exceptions. Opening a batch uses quota, so the update requires
  // that no batch exists. Cleaning only frees quota and deletes records, and a deleted record fails the join.
  const update = prepared(
    `update ${TABLES} left join batches b on b.uid = u.uid
     set u.modified = ?, c.modified = ?, c.bytes = c.bytes + ?, r.modified = ?, r.payload = ?,
       r.sortindex = ifnull(?, r.sortindex), r.expires = ifnull(?, r.expires)
     where u.uid = ? and u.modified = ? and u.revokedAt = ? and u.revokedBefore = ? and u.lease <=> ?
       and b.id is null`,
    [target.collection, id, ...newValues, ...userValues],
  );
  // Even the first attempt may wait for a lock, because only one upload at a time takes this path.
  const { numAffectedRows } = await context.writeSlots.retryWhileLocked(() => connection.database.executeQuery(update));
  return numAffectedRows === 0n ? undefined : { modified: time };
}
