/**
 * The write operations of the MySQL record store: uploads, deletions, lease updates and revocations. A write locks the
 * user's row, reads the stored state, checks the request against it, and then changes the data.
 */

import { sql } from 'kysely';
import { OPERATOR_VALID_AT } from '../../../domain/assignments/token-payload.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import type { Caller, Deletion, LeaseUpdate, Precondition, Target, Upload, UploadResult } from '../ports.ts';
import { type BatchSize, bytesOnDisk, changesLease, checkLease, checkQuota, checkToken, newBatchId } from '../rules.ts';
import { applyBatch, expireBatches, growBatch, measureReplaced, stageRecords } from './batches.ts';
import { reclaim } from './cleaner.ts';
import { type Context, idsOf, LARGE_BYTES, query, readEssentialBytes } from './database.ts';
import { decideUpload, decideWrite, type UploadDecision, type UserState, type UserUpload } from './decisions.ts';
import { deleteRecords, finishWrites, type Write, writeRecords } from './records.ts';
import { tryReplaceRecord } from './replace-record.ts';
import { createSharedUploads } from './shared-uploads.ts';
import { withUserLock } from './user-lock.ts';
import { readWriteState } from './write-state.ts';

/** No collection has an empty name, so reading the state of this one reads only the user's. */
const NO_COLLECTION = '';

/** Creates the writes of `UserOperations` and `AdminOperations`, as async functions. */
export function createWriter(context: Context) {
  return {
    upload: createUploader(context),
    delete: (target: Target, deletion: Deletion) => deleteRecordsOrCollection(context, target, deletion),
    deleteAll: (caller: Caller, check?: Precondition) => deleteAll(context, caller, check),
    updateLease: (caller: Caller) => updateLease(context, caller),
    deleteData: async (uid: number) => {
      await deleteAll(context, { uid, validAt: OPERATOR_VALID_AT });
    },
    revokeUploads: (uid: number) => revokeUploads(context, uid),
    revokeTokens: (uid: number, before: number) => revokeTokens(context, uid, before),
  };
}

/**
 * Returns a function that stores an upload in the first of three ways that can take it. The first two are fast paths,
 * which either store the whole upload, or store nothing and return undefined.
 * 1. Replace a single record with two statements and no transaction.
 * 2. Share one transaction with the small uploads of other users.
 * 3. Use a transaction of its own, which takes six round trips.
 */
function createUploader(context: Context): (target: Target, upload: Upload) => Promise<UploadResult> {
  const trySharedTransaction = createSharedUploads(context);
  let uploadsOnFastPaths = 0;
  const tryFastPaths = async (target: Target, upload: Upload) => {
    uploadsOnFastPaths += 1;
    try {
      // Concurrent uploads skip the first way, because sharing a commit costs MySQL less than committing each of them.
      const isOnlyUpload = uploadsOnFastPaths === 1;
      const result = isOnlyUpload ? await tryReplaceRecord(context, target, upload) : undefined;
      return result ?? (await trySharedTransaction(target, upload));
    } finally {
      uploadsOnFastPaths -= 1;
    }
  };
  return async (target, upload) => {
    const result = await tryFastPaths(target, upload);
    if (result !== undefined) return result;
    return withUserLock(context, { ...target, ids: idsOf(upload.changes) }, (transaction) =>
      storeUpload(context, { transaction, target, upload }),
    );
  };
}

/** An upload, and the transaction that holds its user's lock. */
interface LockedUpload extends UserUpload {
  readonly transaction: Database;
}

/**
 * Checks and stores any upload. The records of a batch are staged in a separate table until its last request.
 * @throws StorageRefused
 */
export async function storeUpload(context: Context, locked: LockedUpload): Promise<UploadResult> {
  const { transaction, target, upload } = locked;
  const state = await readWriteState(context, transaction, { target, ids: idsOf(upload.changes), batch: upload.batch });
  const { user, staged } = state;
  const decision = decideUpload(locked, state, context.quotaBytes);
  const { time, changes, added } = decision;
  await ensureSpace(locked, user, decision);
  await storeLease(transaction, target.uid, target.leaseUpdate);

  // Large payloads wait in a queue, which bounds the memory that the MySQL driver uses to copy them.
  const throttleIfLarge = <Result>(statements: () => Promise<Result>) =>
    added.bytes > LARGE_BYTES ? context.largeWrites.run(statements) : statements();

  if (!upload.isLast) {
    const batchId = upload.batch ?? newBatchId();
    await growBatch(transaction, { batch: batchId, target, clock: user.clock, added });
    await throttleIfLarge(() => stageRecords(transaction, batchId, changes, staged));
    return { modified: user.collectionModified, batch: batchId };
  }

  const batchId = upload.batch;
  const collectionNumber = user.collection ?? (await createCollection(transaction, target));
  // `time` becomes the records' timestamp. `clock` is the database's current time, from which their ttl counts.
  const write = { transaction, collection: collectionNumber, clock: user.clock, time };
  if (batchId === undefined) {
    const sizeChange = await throttleIfLarge(() => writeRecords(write, changes));
    await updateTimestampsAndSize(write, sizeChange);
  } else {
    await throttleIfLarge(() => stageRecords(transaction, batchId, changes, staged));
    const sizeChange = await applyBatch(write, batchId);
    await updateTimestampsAndSize(write, sizeChange);
  }
  return { modified: time };
}

/** Enforces the quota, and frees disk space for the upload. @throws StorageRefused */
async function ensureSpace(
  { transaction, target, upload }: LockedUpload,
  user: UserState,
  { changes, added, excessBytes }: UploadDecision,
): Promise<void> {
  // An upload that seems to exceed the quota may still fit, because it frees the records that it replaces.
  if (excessBytes > 0) {
    const destination = { batch: upload.batch, collection: user.collection };
    const replacedBytes = await measureReplaced(transaction, changes, destination);
    const essentialBytes = await readEssentialBytes(transaction, target.uid);
    const batch = user.batch ?? undefined;
    checkQuota(upload, { collection: target.collection, batch, added, excessBytes, replacedBytes, essentialBytes });
  }
  // Deleting a collection frees quota at once, but its records stay on disk until they are cleaned up. To bound disk
  // use, each upload first cleans up as many bytes as it adds. The minimum of 1 makes empty uploads help too.
  if (user.hasDeletedCollections === 1) await reclaim(transaction, target.uid, Math.max(bytesOnDisk(added), 1));
}

/** @returns the timestamp of the deletion */
function deleteRecordsOrCollection(context: Context, target: Target, deletion: Deletion): Promise<number> {
  const { ids, recordId, check } = deletion;
  return withUserLock(context, { ...target, ids }, async (transaction) => {
    const state = await readWriteState(context, transaction, { target, ids });
    const { time, lastModified } = decideWrite(target, state, recordId);
    check(lastModified);
    await storeLease(transaction, target.uid, target.leaseUpdate);
    const collectionNumber = state.user.collection;
    if (ids === undefined || collectionNumber === null) {
      // If the collection does not exist, this only advances the user's timestamp.
      await deleteCollections(transaction, { uid: target.uid, name: target.collection, time });
    } else {
      const sizeChange = await deleteRecords(transaction, collectionNumber, state.records);
      await updateTimestampsAndSize({ transaction, collection: collectionNumber, time }, sizeChange);
    }
    return time;
  });
}

/** Deletes all of the user's collections and open batches. @returns the timestamp of the deletion */
function deleteAll(context: Context, caller: Caller, check?: Precondition): Promise<number> {
  const { uid, leaseUpdate } = caller;
  return withUserLock(context, caller, async (transaction) => {
    const state = await readUserState(context, transaction, caller);
    const { time } = decideWrite(caller, state);
    check?.(state.user.userModified);
    await deleteCollections(transaction, { uid, name: null, time });
    await expireBatches(transaction, uid);
    // A caller that passes no lease update, such as the operator, deletes the lease with the data.
    const leaseDeletion = { expected: state.user.lease, next: null };
    await storeLease(transaction, uid, leaseUpdate ?? leaseDeletion);
    return time;
  });
}

function updateLease(context: Context, caller: Caller): Promise<void> {
  return withUserLock(context, caller, async (transaction) => {
    const { user } = await readUserState(context, transaction, caller);
    checkToken(caller, user);
    checkLease(caller.leaseUpdate, user.lease);
    await storeLease(transaction, caller.uid, caller.leaseUpdate);
  });
}

/** Sets `revokedAt` to now. Older tokens can then read and delete, but not upload. */
function revokeUploads(context: Context, uid: number): Promise<void> {
  return withUserLock(context, { uid }, async (transaction) => {
    const nowSql = context.clock();
    await query(transaction, `update users set revokedAt = greatest(revokedAt, ${nowSql}) where uid = ?`, [uid]);
    await expireBatches(transaction, uid);
  });
}

/** Raises `revokedBefore`. Older tokens are then rejected for every operation. */
function revokeTokens(context: Context, uid: number, before: number): Promise<void> {
  return withUserLock(context, { uid }, async (transaction) => {
    const update = 'update users set revokedBefore = greatest(revokedBefore, ?) where uid = ?';
    await query(transaction, update, [before, uid]);
  });
}

function readUserState(context: Context, transaction: Database, caller: Caller) {
  return readWriteState(context, transaction, { target: { ...caller, collection: NO_COLLECTION } });
}

/** Stores a change of the user's lease, which lets one device at a time fill an empty storage. */
async function storeLease(transaction: Database, uid: number, update: LeaseUpdate | undefined): Promise<void> {
  if (changesLease(update))
    await query(transaction, 'update users set lease = ? where uid = ?', [update?.next ?? null, uid]);
}

/** @returns the new collection's number, by which records refer to it */
async function createCollection(transaction: Database, { uid, collection }: Target): Promise<number> {
  const insert = sql`insert into collections (uid, name, modified) values (${uid}, ${collection}, 0)`;
  return Number((await insert.execute(transaction)).insertId);
}

/** Sets the timestamps of the collection and its user, and adjusts the collection's stored size. */
function updateTimestampsAndSize(write: Omit<Write, 'clock'>, sizeChange: BatchSize): Promise<void> {
  const { transaction, collection, time } = write;
  return finishWrites(transaction, [{ collection, time, growth: sizeChange }]);
}

/** Deletes the named collection, or all of the user's if `name` is null. The cleaner removes their records later. */
async function deleteCollections(
  transaction: Database,
  { uid, name, time }: { uid: number; name: string | null; time: number },
): Promise<void> {
  const source = 'from collections where uid = ? and name = ifnull(?, name)';
  await query(transaction, `insert into deletedCollections (number, uid) select number, uid ${source}`, [uid, name]);
  await query(transaction, `delete ${source}`, [uid, name]);
  await query(transaction, 'update users set modified = ? where uid = ?', [time, uid]);
}
