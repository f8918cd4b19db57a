/**
 * The record store on SQLite. Operations are isolated because no other process writes to the database, and this one
 * runs each user's tasks one at a time. A write is acknowledged, and its user's next task starts, only after a
 * successful flush. No client therefore sees data that a host crash could undo.
 */

import type { DatabaseSync } from 'node:sqlite';
import { OPERATOR_VALID_AT } from '../../../domain/assignments/token-payload.ts';
import type { Log } from '../../../platform/log.ts';
import { type OpenFiles, watchOpenFiles } from '../../../storage/sqlite-open-files.ts';
import { type WriteLock, watchWriteLock } from '../../../storage/sqlite-write-lock.ts';
import type { Caller, RecordStore, Target, Task, Upload, UserOperations } from '../ports.ts';
import {
  areUploadsRevoked,
  bytesOnDisk,
  checkLease,
  checkQuota,
  checkToken,
  checkUidNotRevoked,
  checkUpload,
  sizeOfChanges,
} from '../rules.ts';
import { readAddresses, saveCurrentAddress } from './addresses.ts';
import { type Batches, createBatches } from './batches.ts';
import { type Cleaner, createCleaner } from './cleaner.ts';
import { createFlusher, type Flusher, type FlushFile } from './flusher.ts';
import { createStorageHealth } from './health.ts';
import { createLeases, type Leases } from './leases.ts';
import { createOwners, type Owners } from './owners.ts';
import { createHistoryOperations } from './password-history/operations.ts';
import { hasHistory, startRecording } from './password-history/recording.ts';
import { createHistoryRemoval, type HistoryRemoval } from './password-history/removal.ts';
import { createStorageReader, type StorageReader } from './reader.ts';
import { createRevokedUsers, type RevokedUsers } from './revoked-users.ts';
import { inTransaction, journalStatementsInMemory } from './steps.ts';
import { withTimestampCache } from './timestamp-cache.ts';
import { createWriteRunner } from './write-runner.ts';
import { createStorageWriter, type StorageWriter } from './writer.ts';

/** The health check reads and flushes under this uid, which no user has. */
const PROBE_UID = 0;

interface SqliteOptions {
  /** This node's URL. */
  readonly address: string;
  readonly quotaBytes: number | undefined;
  /** 0 erases the password history. @default - records nothing, but existing versions still expire */
  readonly passwordHistoryDays?: number | undefined;
  /** Hundredths of a second since the epoch. */
  readonly now: () => number;
  /** @default fdatasync */
  readonly flushFile?: FlushFile;
  /** The path that the next start will open. @default the database's real path */
  readonly file?: string;
  /** Where the store reports that its files were deleted or replaced. */
  readonly log?: Log;
}

interface Dependencies {
  readonly reader: StorageReader;
  readonly writer: StorageWriter;
  readonly batches: Batches;
  readonly cleaner: Cleaner;
  readonly revoked: RevokedUsers;
  readonly owners: Owners;
  readonly leases: Leases;
  readonly history: HistoryRemoval;
  readonly atomically: <Value>(statements: () => Value) => Value;
  readonly writeLock: WriteLock;
  readonly flush: Flusher['flush'];
  readonly isFlushed: Flusher['isFlushed'];
  readonly quotaBytes: number | undefined;
  readonly now: () => number;
}

/** Closing the store closes the database. The store exposes its `writer` so that tests can set up data directly. */
export function createSqliteStore(
  database: DatabaseSync,
  {
    address,
    quotaBytes,
    passwordHistoryDays,
    now,
    flushFile,
    file = database.location() ?? ':memory:',
    log,
  }: SqliteOptions,
): RecordStore & { readonly writer: StorageWriter; readonly openFiles: OpenFiles } {
  const openFiles = watchOpenFiles(database, { file, log });
  journalStatementsInMemory(database);
  // Beside a rescued copy, the connection is read-only until the server restarts.
  const isWritable = openFiles.problem() === undefined;
  const addresses = isWritable ? saveCurrentAddress(database, address) : readAddresses(database);
  const historySettings = isWritable ? startRecording(database, passwordHistoryDays, now) : undefined;
  // From here on, commits neither wait for another program's lock nor flush by themselves.
  const writeLock = watchWriteLock(database);
  const writes = createWriteRunner({ file, openFiles, writeLock });
  const { flush, isFlushed, close } = createFlusher(database, openFiles, flushFile);
  const uncachedReader = createStorageReader(database, now);
  const { reader, writer } = withTimestampCache({ reader: uncachedReader, writer: createStorageWriter(database, now) });
  const durably = (uid: number, write: () => unknown) =>
    writes.run(() => {
      write();
      return flush(uid);
    });
  const batches = createBatches(database, now);
  const cleaner = createCleaner(database, now);
  const revoked = createRevokedUsers(database, now);
  const owners = createOwners(database, writeLock.noteFailure);
  const leases = createLeases(database);
  const health = createStorageHealth(database, { now: () => performance.now() });
  const { days = 0, recordingSince = null } = historySettings ?? {};
  const history = createHistoryRemoval(database, days, now);
  const atomically = <Value>(statements: () => Value) => inTransaction(database, statements);
  const deps = {
    reader,
    writer,
    batches,
    cleaner,
    revoked,
    owners,
    leases,
    history,
    atomically,
    writeLock,
    flush,
    isFlushed,
    quotaBytes,
    now,
  };
  const prepareAccess = createAccessCheck(deps);
  return {
    users: writes.wrap(createUserOperations(deps, prepareAccess)),
    passwordHistory:
      recordingSince === null
        ? undefined
        : writes.wrapHistory(createHistoryOperations(database, { ...deps, days, recordingSince, prepareAccess })),
    admin: {
      usageOf: async (uid) => reader.usage(uid),
      lastUploadOf: async (uid) => reader.lastUpload(uid),
      ownerOf: async (uid) => owners.ownerOf(uid),
      uidsOf: async (owner) => owners.uidsOf(owner),
      deleteData: (uid) =>
        durably(uid, () => {
          // The deletion alone would turn every login into a version.
          atomically(() => {
            writer.deleteCollections(uid);
            history.erase(uid);
          });
          leases.remove(uid);
        }),
      forgetAccount: (owner) => durably(PROBE_UID, () => history.forgetAccount(owner)),
      revokeUploads: (uid) =>
        durably(uid, () => {
          revoked.add([uid]);
          history.erase(uid);
        }),
      revokeTokens: (uid, before) => durably(uid, () => revoked.revokeTokens(uid, before)),
      clean: () => writes.run(() => [historySettings !== undefined && history.clean(), cleaner.clean()].includes(true)),
      ping: async () => {
        openFiles.check();
        uncachedReader.userModified(PROBE_UID);
        // The check throws if the store is unhealthy.
        const madeTestWrite = await writeLock.run(health.check);
        if (madeTestWrite || !isFlushed(PROBE_UID)) await flush(PROBE_UID);
      },
      close,
    },
    addresses,
    quotaBytes,
    noteFailure: (error) => {
      writeLock.noteFailure(error);
      health.noteFailure(error);
    },
    writer,
    openFiles,
  };
}

/**
 * Returns the first step of every operation. It checks that the caller may use the uid, and ensures that the user's
 * earlier writes are durable and fully applied.
 */
function createAccessCheck(deps: Dependencies): (caller: Caller) => Task {
  const { writer, revoked, owners, leases, flush, isFlushed } = deps;
  return function* prepareAccess(caller) {
    const { uid } = caller;
    // The flush of the user's last write may have failed, and administrative writes do not wait in the user's queue.
    while (!isFlushed(uid)) yield flush(uid);
    // If the uid has no owner yet, this stores the caller's account as its owner.
    const owner = owners.claim(caller);
    checkToken(caller, { owner, revokedBefore: revoked.revokedBefore(uid) });
    checkLease(caller.leaseUpdate, leases.textOf(uid));
    // A crash or a full disk may have interrupted the user's last batch.
    yield* writer.applyCommittedBatch(uid);
  };
}

function createUserOperations(deps: Dependencies, prepareAccess: (caller: Caller) => Task): UserOperations {
  const { reader, writer, batches, cleaner, revoked, leases, history, atomically, writeLock, flush } = deps;
  /** `purge` deletes like a client, and so can a device that still has a token for a revoked uid. */
  const discardHistoryIfAbandoned = (caller: Caller) => {
    const { uid, validAt } = caller;
    if (validAt === OPERATOR_VALID_AT || areUploadsRevoked(caller, revoked.revokedAt(uid))) history.discard(uid);
  };
  /**
   * Stores a write's lease, and makes both durable. They are separate transactions, which is safe: after a crash
   * between them, the client has no response, and the lease's rules check the stored `meta/global`.
   */
  function* finishWrite(caller: Caller): Task {
    try {
      leases.update(caller);
    } finally {
      yield flush(caller.uid);
    }
  }
  /**
   * Finishes a write, and applies the batch that it committed, if any. Applying needs no second flush, because it is
   * repeated after a crash.
   */
  function* flushAndApply(target: Target): Task {
    yield* finishWrite(target);
    const waitAfter = writeLock.createWaiter();
    for (;;) {
      try {
        yield* writer.applyCommittedBatch(target.uid);
        if (hasHistory(target.collection)) discardHistoryIfAbandoned(target);
        return;
      } catch (error) {
        yield waitAfter(error);
      }
    }
  }
  /** A revocation does not wait in the user's queue, so the account may have been deleted while an upload was paused. */
  const recheckRevocation = (target: Target) =>
    checkUidNotRevoked(areUploadsRevoked(target, revoked.revokedAt(target.uid)));
  /** Waits for another program's lock itself, because the write runner does so only in a task's first step. */
  function* commitBatch(target: Target, batch: string): Task<number> {
    yield;
    const waitAfter = writeLock.createWaiter();
    for (;;) {
      recheckRevocation(target);
      try {
        return writer.commitBatch(target, batch);
      } catch (error) {
        yield waitAfter(error);
      }
    }
  }
  return {
    *collections(caller, knownModified) {
      yield* prepareAccess(caller);
      const modified = reader.userModified(caller.uid);
      const isCallerUpToDate = modified === knownModified;
      return { modified, value: isCallerUpToDate ? [] : reader.collections(caller.uid) };
    },
    *counts(caller, check) {
      yield* prepareAccess(caller);
      const modified = reader.userModified(caller.uid);
      check(modified);
      const counts = new Map<string, number>();
      for (const [name, count] of reader.counts(caller.uid)) {
        counts.set(name, (counts.get(name) ?? 0) + count);
        yield;
      }
      return { modified, value: counts };
    },
    *usage(caller) {
      yield* prepareAccess(caller);
      const value = { collections: reader.usage(caller.uid), storedBytes: reader.storedBytes(caller.uid) };
      return { modified: reader.userModified(caller.uid), value };
    },
    *record(target, id) {
      yield* prepareAccess(target);
      return reader.record(target, id);
    },
    *page(target, selection, options, check) {
      yield* prepareAccess(target);
      const modified = reader.collectionModified(target);
      check?.(modified);
      // No record is newer than its collection.
      if (modified <= (selection.newer ?? 0)) return { records: [], next: undefined };
      return reader.page(target, selection, options);
    },
    *upload(target, upload) {
      yield* prepareAccess(target);
      const addedBytes = validateUpload(deps, target, upload);
      if (hasHistory(target.collection)) history.eraseIfKeyChanged(target);
      // Deleting a collection frees quota at once, but its records stay on disk until they are cleaned up. To bound
      // disk use, each upload first cleans up as many bytes as it adds. The minimum of 1 makes empty uploads help too.
      yield* cleaner.reclaim(target.uid, Math.max(addedBytes, 1));
      // Likewise, the password history can exceed its limits only by what the last writes have replaced.
      if (hasHistory(target.collection)) yield* history.trim(target.uid);
      recheckRevocation(target);
      const { changes, batch, isLast, restoresOver } = upload;
      if (!isLast) {
        const id = batch ?? batches.start(target);
        yield* batches.add(id, changes);
        yield* finishWrite(target);
        return { modified: reader.collectionModified(target), batch: id };
      }
      if (batch !== undefined) yield* batches.add(batch, changes);
      const modified =
        batch === undefined ? writer.write(target, changes, restoresOver) : yield* commitBatch(target, batch);
      yield* flushAndApply(target);
      return { modified };
    },
    *delete(target, { ids, recordId, check }) {
      yield* prepareAccess(target);
      const { uid, collection } = target;
      check(recordId === undefined ? reader.collectionModified(target) : recordModified(reader, target, recordId));
      if (hasHistory(collection)) history.eraseIfKeyChanged(target);
      const time = ids === undefined ? writer.deleteCollections(uid, collection) : writer.deleteRecords(target, ids);
      yield* flushAndApply(target);
      return time;
    },
    *deleteAll(caller, check) {
      yield* prepareAccess(caller);
      check(reader.userModified(caller.uid));
      history.eraseIfKeyChanged(caller);
      const time = atomically(() => {
        const modified = writer.deleteCollections(caller.uid);
        discardHistoryIfAbandoned(caller);
        return modified;
      });
      if (caller.leaseUpdate === undefined) leases.remove(caller.uid);
      yield* finishWrite(caller);
      return time;
    },
    *readLease(caller) {
      yield* prepareAccess(caller);
      return { text: leases.textOf(caller.uid), now: deps.now() };
    },
    *updateLease(caller) {
      yield* prepareAccess(caller);
      yield* finishWrite(caller);
    },
  };
}

/** Returns the timestamp of a record, or 0 if it does not exist. */
function recordModified(reader: StorageReader, target: Target, id: string): number {
  return reader.record(target, id)?.modified ?? 0;
}

/**
 * Returns when the logins, their keys or the list of engines last changed. A wiped collection has no timestamp, so the
 * user's stands in for it. Otherwise a restore could upload logins under keys that devices no longer have.
 */
function modifiedForRestore(reader: StorageReader, uid: number): number {
  const modifiedOf = (collection: string) => reader.collectionModified({ uid, collection }) || reader.userModified(uid);
  return Math.max(...['meta', 'crypto', 'passwords'].map(modifiedOf));
}

/**
 * Checks an upload against revocations, its precondition, the limits and the quota.
 * @returns the bytes that the upload adds on disk
 * @throws StorageRefused
 */
function validateUpload(deps: Dependencies, target: Target, upload: Upload): number {
  const { reader, batches, revoked, quotaBytes } = deps;
  const { uid } = target;
  const { changes, recordId, restoresOver } = upload;
  const modified = reader.collectionModified(target);
  const checkedModified = restoresOver === undefined ? modified : modifiedForRestore(reader, uid);
  const batch = upload.batch === undefined ? undefined : batches.sizeOf(upload.batch, target);
  const added = sizeOfChanges(changes);
  checkUpload(upload, {
    // A uid is revoked when its account is deleted or its user gets a new uid. That stops uploads, but not reads.
    isUidRevoked: areUploadsRevoked(target, revoked.revokedAt(uid)),
    lastModified: recordId === undefined ? checkedModified : recordModified(reader, target, recordId),
    batch,
    added,
    isNewCollection: modified === 0,
    countCollections: () => reader.collections(uid).length,
    countBatches: () => batches.count(uid),
  });
  const addedBytes = bytesOnDisk(added);
  const excessBytes = quotaBytes === undefined ? 0 : reader.storedBytes(uid) + addedBytes - quotaBytes;
  if (excessBytes > 0) {
    const replacedBytes = reader.replacedBytes(target, changes, upload.batch);
    checkQuota(upload, { batch, added, excessBytes, replacedBytes });
  }
  return addedBytes;
}
