/** Writes to MySQL. An upload with its own transaction takes six round trips: begin, lock, read the state, records, sizes, commit. */

import { randomInt } from 'node:crypto';
import { sql } from 'kysely';
import { OPERATOR_VALID_AT } from '../../../domain/assignments/token-payload.ts';
import { createWriteProbe, type WriteProbe } from '../../../storage/mysql/write-probe.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import { LIMITS } from '../limits.ts';
import type { Caller, Deletion, LeaseUpdate, Precondition, Target, Upload, UploadResult } from '../ports.ts';
import { type BatchSize, bytesOnDisk, changesLease, checkQuota, newBatchId } from '../rules.ts';
import { applyBatch, expireBatches, growBatch, measureReplaced, stageRecords } from './batches.ts';
import { reclaim } from './cleaner.ts';
import { type Context, idsOf, LARGE_BYTES, query } from './database.ts';
import { decideUpload, decideWrite, type UploadDecision, type UserState, type UserUpload } from './decisions.ts';
import { deleteRecords, finishWrites, type Write, writeRecords } from './records.ts';
import { tryReplaceRecord } from './replace-record.ts';
import { createSharedUploads } from './shared-uploads.ts';
import { withUserLock } from './user-lock.ts';
import { readWriteState } from './write-state.ts';

export function createWriter(context: Context) {
  const readUserState = (transaction: Database, caller: Caller) =>
    readWriteState(context, transaction, { target: { ...caller, collection: '' } });
  const deleteAll = (caller: Caller, check?: Precondition) =>
    withUserLock(context, caller, async (transaction) => {
      const { uid, leaseUpdate } = caller;
      const state = await readUserState(transaction, caller);
      const { time } = decideWrite(caller, state);
      check?.(state.user.userModified);
      await deleteCollections(transaction, { uid, name: null, time });
      await expireBatches(transaction, uid);
      await storeLease(transaction, uid, leaseUpdate ?? { expected: state.user.lease, next: null });
      return time;
    });
  return {
    upload: createUploader(context),
    delete: (target: Target, { ids, recordId, check }: Deletion) =>
      withUserLock(context, { ...target, ids }, async (transaction) => {
        const state = await readWriteState(context, transaction, { target, ids });
        const { collection, clock } = state.user;
        const { time, lastModified } = decideWrite(target, state, recordId);
        check(lastModified);
        await storeLease(transaction, target.uid, target.leaseUpdate);
        if (ids === undefined || collection === null) {
          await deleteCollections(transaction, { uid: target.uid, name: target.collection, time });
        } else {
          const growth = await deleteRecords(transaction, collection, state.records);
          await finishWrite({ transaction, collection, clock, time }, growth);
        }
        return time;
      }),
    deleteAll,
    updateLease: (caller: Caller) =>
      withUserLock(context, caller, async (transaction) => {
        decideWrite(caller, await readUserState(transaction, caller));
        await storeLease(transaction, caller.uid, caller.leaseUpdate);
      }),
    deleteData: async (uid: number) => void (await deleteAll({ uid, validAt: OPERATOR_VALID_AT })),
    revokeUploads: (uid: number) =>
      withUserLock(context, { uid }, async (transaction) => {
        await query(transaction, `update users set revokedAt = greatest(revokedAt, ${context.clock()}) where uid = ?`, [
          uid,
        ]);
        await expireBatches(transaction, uid);
      }),
    revokeTokens: (uid: number, before: number) =>
      withUserLock(context, { uid }, async (transaction) => {
        await query(transaction, 'update users set revokedBefore = greatest(revokedBefore, ?) where uid = ?', [
          before,
          uid,
        ]);
      }),
  };
}

/** Tries the cheaper ways to store an upload first. Each of them either stores all of it, or nothing. */
function createUploader(context: Context): (target: Target, upload: Upload) => Promise<UploadResult> {
  const tryShared = createSharedUploads(context);
  let cheapUploadsInFlight = 0;
  const tryCheaply = async (target: Target, upload: Upload) => {
    cheapUploadsInFlight += 1;
    try {
      const isAlone = cheapUploadsInFlight === 1;
      const replaced = isAlone ? await tryReplaceRecord(context, target, upload) : undefined;
      return replaced ?? (await tryShared(target, upload));
    } finally {
      cheapUploadsInFlight -= 1;
    }
  };
  return async (target, upload) =>
    (await tryCheaply(target, upload)) ??
    withUserLock(context, { ...target, ids: idsOf(upload.changes) }, (transaction) =>
      storeUpload(context, { transaction, target, upload }),
    );
}

/** Creates the test write of the health check, which uploads a batch and deletes it in one committed transaction. */
export function createUploadProbe(context: Context): WriteProbe {
  // No user has a negative uid, and a random one does not wait for the lock of another instance's probe.
  const target = { uid: -randomInt(1, 2 ** 31), validAt: OPERATOR_VALID_AT, collection: 'probe' };
  const withoutQuota = { ...context, quotaBytes: undefined };
  return createWriteProbe(({ isLarge }) =>
    withUserLock(context, target, async (transaction) => {
      const payload = isLarge ? 'x'.repeat(LIMITS.max_record_payload_bytes) : '';
      const changes = [{ id: 'probe', payload, sortindex: undefined, ttl: undefined }];
      const upload = { changes, batch: undefined, isLast: false, check: () => undefined };
      const { batch } = await storeUpload(withoutQuota, { transaction, target, upload });
      const commit = { ...upload, changes: [], batch, isLast: true };
      await storeUpload(withoutQuota, { transaction, target, upload: commit });
      const { user, records } = await readWriteState(context, transaction, { target, ids: idsOf(changes) });
      if (user.collection === null || records.length === 0) throw new Error('the test upload was not stored');
      await deleteRecords(transaction, user.collection, records);
      await query(transaction, 'delete from collections where uid = ? and name = ?', [target.uid, target.collection]);
      await query(transaction, 'delete from users where uid = ?', [target.uid]);
    }),
  );
}

interface LockedUpload extends UserUpload {
  readonly transaction: Database;
}

async function storeUpload(context: Context, locked: LockedUpload): Promise<UploadResult> {
  const { transaction, target, upload } = locked;
  const state = await readWriteState(context, transaction, { target, ids: idsOf(upload.changes), batch: upload.batch });
  const { user, staged } = state;
  const { clock } = user;
  const decision = decideUpload(locked, state, context.quotaBytes);
  const { time, changes, added } = decision;
  await ensureSpace(locked, user, decision);
  await storeLease(transaction, target.uid, target.leaseUpdate);
  const send = <Result>(statements: () => Promise<Result>) =>
    added.bytes > LARGE_BYTES ? context.largeWrites.run(statements) : statements();
  if (!upload.isLast) {
    const batch = upload.batch ?? newBatchId();
    await growBatch(transaction, { batch, target, clock, added });
    await send(() => stageRecords(transaction, batch, changes, staged));
    return { modified: user.collectionModified, batch };
  }
  const { batch } = upload;
  const collection = user.collection ?? (await createCollection(transaction, target));
  const write = { transaction, collection, clock, time };
  if (batch === undefined) {
    await finishWrite(write, await send(() => writeRecords(write, changes)));
  } else {
    await send(() => stageRecords(transaction, batch, changes, staged));
    await finishWrite(write, await applyBatch(write, batch));
  }
  return { modified: time };
}

/** Enforces the quota, and reclaims disk space for the upload as the SQLite store does. */
async function ensureSpace(
  { transaction, target, upload }: LockedUpload,
  { collection, batch, hasDeletedCollections }: UserState,
  { changes, added, excessBytes }: UploadDecision,
): Promise<void> {
  if (excessBytes > 0) {
    const replacedBytes = await measureReplaced(transaction, changes, { batch: upload.batch, collection });
    checkQuota(upload, { batch: batch ?? undefined, added, excessBytes, replacedBytes });
  }
  if (hasDeletedCollections === 1) await reclaim(transaction, target.uid, Math.max(bytesOnDisk(added), 1));
}

async function storeLease(transaction: Database, uid: number, update: LeaseUpdate | undefined): Promise<void> {
  if (changesLease(update))
    await query(transaction, 'update users set lease = ? where uid = ?', [update?.next ?? null, uid]);
}

async function createCollection(transaction: Database, { uid, collection }: Target): Promise<number> {
  const insert = sql`insert into collections (uid, name, modified) values (${uid}, ${collection}, 0)`;
  return Number((await insert.execute(transaction)).insertId);
}

function finishWrite({ transaction, collection, time }: Write, growth: BatchSize): Promise<void> {
  return finishWrites(transaction, [{ collection, time, growth }]);
}

/** Leaves the records to the cleaner. A null name deletes all of the user's collections. */
async function deleteCollections(
  transaction: Database,
  { uid, name, time }: { uid: number; name: string | null; time: number },
): Promise<void> {
  const source = 'from collections where uid = ? and name = ifnull(?, name)';
  await query(transaction, `insert into deletedCollections (number, uid) select number, uid ${source}`, [uid, name]);
  await query(transaction, `delete ${source}`, [uid, name]);
  await query(transaction, 'update users set modified = ? where uid = ?', [time, uid]);
}
