/**
 * Stores the small uploads of concurrent users in one transaction of five statements: begin, lock and read, records,
 * sizes, commit. Most uploads are small, and a statement or a commit costs MySQL more than a row.
 *
 * The transaction locks every row that it will change without waiting, and rejects nothing. It leaves every upload that
 * it cannot simply store to a transaction of its own, so that one user cannot fail or block the others. MySQL cannot test
 * for a lock on a gap or on an index entry alone. If another program holds one, all uploads leave after
 * `ROW_LOCK_WAIT_SECONDS`.
 */

import { limitedLog } from '../../../platform/log/log-limit.ts';
import { ERRNO, MysqlError } from '../../../storage/mysql/errors.ts';
import { batched } from '../../../storage/sql/batching.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import { runTransaction } from '../../../storage/sql/unavailable.ts';
import { StorageRefused } from '../errors.ts';
import type { Target, Upload, UploadResult } from '../ports.ts';
import { sizeOfChanges } from '../rules.ts';
import { type Context, execute, storedBytesSql } from './database.ts';
import { decideUpload, type RecordState, type UserState, type UserUpload } from './decisions.ts';
import { type FinishedWrite, finishWrites, growthOf, type RecordsWrite, upsertRecords } from './records.ts';

/** With up to 32 uploads in a transaction, these limits keep it to a few milliseconds and 2 MB. */
const RECORDS_MAX = 20;
const BYTES_MAX = 65_536;
/** How long uploads wait for the statements of a stalled transaction before they start another. */
const WAIT_MS_MAX = 20;

/** A record that an upload names, with its collection and user. */
interface StateRow extends UserState, RecordState {
  readonly uid: number;
  readonly collection: number;
  /** The record's index in its upload. Only the first row has `storedBytes` and `hasDeletedCollections`. */
  readonly position: number;
}

interface AcceptedWrite extends RecordsWrite, FinishedWrite {
  readonly clock: number;
}

/** @returns a function that resolves to undefined if it has stored nothing, and the upload needs its own transaction */
export function createSharedUploads(
  context: Context,
): (target: Target, upload: Upload) => Promise<UploadResult | undefined> {
  // The next transaction starts while this one commits, because a commit mostly waits for the disk.
  const startTransaction = async (uploads: UserUpload[]) => {
    const committing = Promise.withResolvers<void>();
    const committed = context.writeSlots.run(() => storeTogether(context, uploads, committing.resolve));
    await Promise.race([committing.promise, committed]);
    return { committed };
  };
  const join = batched(startTransaction, { maxWaitMs: WAIT_MS_MAX });
  return async (target, upload) => {
    const { changes, batch, isLast } = upload;
    const isSmall = changes.length <= RECORDS_MAX && sizeOfChanges(changes).bytes <= BYTES_MAX;
    if (batch !== undefined || !isLast || changes.length === 0 || !isSmall) return undefined;
    const pending = { target, upload };
    const { committed } = await join(pending);
    const modified = (await committed).get(pending);
    return modified === undefined ? undefined : { modified };
  };
}

/** @returns the timestamps of the stored uploads, once they are committed */
async function storeTogether(
  context: Context,
  uploads: readonly UserUpload[],
  beforeCommit: () => void,
): Promise<Map<UserUpload, number>> {
  let isRunningStatements = false;
  try {
    return await runTransaction(context.connection, undefined, async (transaction) => {
      isRunningStatements = true;
      const times = await storeAccepted(context, transaction, uploads);
      isRunningStatements = false;
      beforeCommit();
      return times;
    });
  } catch (error) {
    // A failed connection would fail again, and a failed commit must not be repeated.
    if (!isRunningStatements || !(error instanceof MysqlError) || error.isInterrupted) throw error;
    // The server has refused a statement, so nothing is stored, and a single upload may be the cause.
    if (error.errno !== ERRNO.lockNowait)
      limitedLog(context.log, error.code).warn({ err: error }, 'a shared upload failed, and is repeated for each user');
    return new Map();
  }
}

async function storeAccepted(
  context: Context,
  transaction: Database,
  uploads: readonly UserUpload[],
): Promise<Map<UserUpload, number>> {
  // Callers send one upload per user at a time. A second one would overwrite the first one's timestamp and sizes.
  const uploadsByUid = new Map(uploads.map((pending) => [pending.target.uid, pending]));
  const rows = await lockAndRead(context, transaction, [...uploadsByUid.values()]);
  const rowsByUid = Map.groupBy(rows, ({ uid }) => uid);
  const times = new Map<UserUpload, number>();
  const writes: AcceptedWrite[] = [];
  for (const [uid, pending] of uploadsByUid) {
    const write = accept(context, pending, rowsByUid.get(uid) ?? []);
    if (write === undefined) continue;
    writes.push(write);
    times.set(pending, write.time);
  }
  if (writes[0] === undefined) return times;
  await upsertRecords(transaction, writes[0].clock, writes);
  await finishWrites(transaction, writes);
  return times;
}

/**
 * Returns no rows for a user who is locked, or who lacks the collection. Every table is read with a lock: the
 * statement's snapshot could be older than a write that commits just before this statement locks that write's user.
 * InnoDB reads the whole payload of a row that it locks for an update. A record is therefore measured under a shared
 * lock first, and gets no row if it is large, or if another session has a shared lock too.
 */
function lockAndRead({ clock }: Context, transaction: Database, uploads: readonly UserUpload[]) {
  const records = uploads.flatMap(({ target, upload }) =>
    upload.changes.map(({ id, payload = '' }, position) => {
      const lockableBytesMax = payload.length + Math.floor(BYTES_MAX / upload.changes.length);
      return [target.uid, target.collection, id, position, lockableBytesMax];
    }),
  );
  return execute<StateRow>(
    transaction,
    `select u.uid, u.owner, u.revokedBefore, u.revokedAt, u.lease, u.modified as userModified, ${clock()} as clock,
       c.number as collection, c.modified as collectionModified, sent.id, r.modified, r.bytes, r.expires,
       sent.position, if(sent.position > 0, null, ${storedBytesSql('for share nowait')}) as storedBytes,
       if(sent.position > 0, null, exists (select 1 from deletedCollections force index (deletedCollectionsByUser)
         where uid = u.uid for share nowait)) as hasDeletedCollections
     from json_table(?, '$[*]' columns (uid bigint path '$[0]', name varchar(32) path '$[1]',
         id varchar(64) path '$[2]', position integer path '$[3]', lockableBytesMax integer path '$[4]')) sent
       straight_join users u force index (primary) on u.uid = sent.uid
       straight_join collections c force index (primary) on c.uid = u.uid and c.name = sent.name
       left join records r force index (primary) on r.collection = c.number and r.id = sent.id
       left join records locked force index (primary) on locked.collection = c.number
         and locked.id = if(r.bytes <= sent.lockableBytesMax, r.id, null)
     where r.id is null or locked.id is not null
     for update of u, c, locked skip locked for share of r nowait`,
    [JSON.stringify(records)],
  );
}

/** @returns undefined unless the upload passes every check, and needs no other change */
function accept({ quotaBytes }: Context, pending: UserUpload, rows: readonly StateRow[]): AcceptedWrite | undefined {
  const user = rows.find(({ position }) => position === 0);
  if (user === undefined || rows.length !== pending.upload.changes.length) return undefined;
  try {
    const { time, changes, needsOwnTransaction } = decideUpload(pending, { user, records: rows }, quotaBytes);
    if (needsOwnTransaction) return undefined;
    const { collection, clock } = user;
    return { collection, clock, time, changes, growth: growthOf(changes, clock) };
  } catch (error) {
    if (error instanceof StorageRefused) return undefined;
    throw error;
  }
}
