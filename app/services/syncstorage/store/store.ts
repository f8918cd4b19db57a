/**
 * The record store on SQLite. Operations are isolated because the only writer runs a user's tasks one at a time. A write
 * is acknowledged, and its user's next task starts, only after a successful flush. No client therefore sees data that a
 * host crash could undo.
 */

import type { DatabaseSync } from 'node:sqlite';
import type { Caller, RecordStore, Target, Task, Upload, UserOperations } from '../ports.ts';
import { areUploadsRevoked, bytesOnDisk, checkQuota, checkToken, checkUpload, sizeOfChanges } from '../rules.ts';
import { saveCurrentAddress } from './addresses.ts';
import { type Batches, createBatches } from './batches.ts';
import { type Cleaner, createCleaner } from './cleaner.ts';
import { createFlusher, type Flusher, type FlushFile } from './flusher.ts';
import { createStorageHealth } from './health.ts';
import { createOwners, type Owners } from './owners.ts';
import { createStorageReader, type StorageReader } from './reader.ts';
import { createRevokedUsers, type RevokedUsers } from './revoked-users.ts';
import { journalStatementsInMemory, type Steps } from './steps.ts';
import { withTimestampCache } from './timestamp-cache.ts';
import { createStorageWriter, type StorageWriter } from './writer.ts';

/** The health check reads and flushes under this uid, which no user has. */
const PROBE_UID = 0;

interface SqliteOptions {
  /** This node's URL. */
  readonly address: string;
  readonly quotaBytes: number | undefined;
  /** Hundredths of a second since the epoch. */
  readonly now: () => number;
  /** @default fdatasync */
  readonly flushFile?: FlushFile;
}

interface Dependencies {
  readonly reader: StorageReader;
  readonly writer: StorageWriter;
  readonly batches: Batches;
  readonly cleaner: Cleaner;
  readonly revoked: RevokedUsers;
  readonly owners: Owners;
  readonly flush: Flusher['flush'];
  readonly isFlushed: Flusher['isFlushed'];
  readonly quotaBytes: number | undefined;
}

/** Closing the store closes the database. */
export function createSqliteStore(
  database: DatabaseSync,
  { address, quotaBytes, now, flushFile }: SqliteOptions,
): RecordStore & Pick<Dependencies, 'writer'> {
  journalStatementsInMemory(database);
  const addresses = saveCurrentAddress(database, address);
  const { flush, isFlushed, close } = createFlusher(database, flushFile);
  const uncachedReader = createStorageReader(database, now);
  const { reader, writer } = withTimestampCache({ reader: uncachedReader, writer: createStorageWriter(database, now) });
  const durably = async (uid: number, write: () => unknown) => {
    write();
    await flush(uid);
  };
  const batches = createBatches(database, now);
  const cleaner = createCleaner(database, now);
  const revoked = createRevokedUsers(database, now);
  const owners = createOwners(database);
  const health = createStorageHealth(database, { now: () => performance.now() });
  return {
    users: createUserOperations({ reader, writer, batches, cleaner, revoked, owners, flush, isFlushed, quotaBytes }),
    admin: {
      usageOf: async (uid) => reader.usage(uid),
      ownerOf: async (uid) => owners.ownerOf(uid),
      uidsOf: async (owner) => owners.uidsOf(owner),
      deleteData: (uid) => durably(uid, () => writer.deleteCollections(uid)),
      revokeUploads: (uid) => durably(uid, () => revoked.add([uid])),
      revokeTokens: (uid, before) => durably(uid, () => revoked.revokeTokens(uid, before)),
      clean: async () => cleaner.clean(),
      ping: async () => {
        uncachedReader.userModified(PROBE_UID);
        if (health.check() || !isFlushed(PROBE_UID)) await flush(PROBE_UID);
      },
      close,
    },
    addresses,
    quotaBytes,
    noteFailure: health.noteFailure,
    writer,
  };
}

function createUserOperations(deps: Dependencies): UserOperations {
  const { reader, writer, batches, revoked, owners, flush, isFlushed } = deps;
  /** Also finishes any batch commit that a crash or a full disk interrupted. */
  function* begin(caller: Caller): Task {
    // The flush of the user's last write may have failed, and administrative writes do not wait in the user's queue.
    while (!isFlushed(caller.uid)) yield flush(caller.uid);
    checkToken(caller, { owner: owners.claim(caller), revokedBefore: revoked.revokedBefore(caller.uid) });
    yield* writer.applyCommittedBatch(caller.uid);
  }
  /** Completes a write. Applying a batch needs no flush, because it is repeated after a crash. */
  function* end(uid: number): Task {
    yield flush(uid);
    yield* writer.applyCommittedBatch(uid);
  }
  return {
    *collections(caller, knownModified) {
      yield* begin(caller);
      const modified = reader.userModified(caller.uid);
      return { modified, value: modified === knownModified ? [] : reader.collections(caller.uid) };
    },
    *counts(caller, check) {
      yield* begin(caller);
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
      yield* begin(caller);
      const value = { collections: reader.usage(caller.uid), storedBytes: reader.storedBytes(caller.uid) };
      return { modified: reader.userModified(caller.uid), value };
    },
    *record(target, id) {
      yield* begin(target);
      return reader.record(target, id);
    },
    *page(target, selection, options, check) {
      yield* begin(target);
      const modified = reader.collectionModified(target);
      check?.(modified);
      // No record is newer than its collection.
      if (modified <= (selection.newer ?? 0)) return { records: [], next: undefined };
      return reader.page(target, selection, options);
    },
    *upload(target, upload) {
      yield* begin(target);
      yield* admitUpload(deps, target, upload);
      const { changes, batch, isLast } = upload;
      if (!isLast) {
        const id = batch ?? batches.start(target);
        yield* batches.add(id, changes);
        yield flush(target.uid);
        return { modified: reader.collectionModified(target), batch: id };
      }
      if (batch !== undefined) {
        yield* batches.add(batch, changes);
        yield;
      }
      const modified = batch === undefined ? writer.write(target, changes) : writer.commitBatch(target, batch);
      yield* end(target.uid);
      return { modified };
    },
    *delete(target, { ids, recordId, check }) {
      yield* begin(target);
      const { uid, collection } = target;
      check(
        recordId === undefined ? reader.collectionModified(target) : (reader.record(target, recordId)?.modified ?? 0),
      );
      const time = ids === undefined ? writer.deleteCollections(uid, collection) : writer.deleteRecords(target, ids);
      yield* end(uid);
      return time;
    },
    *deleteAll(caller, check) {
      yield* begin(caller);
      check(reader.userModified(caller.uid));
      const time = writer.deleteCollections(caller.uid);
      yield flush(caller.uid);
      return time;
    },
  };
}

/** Checks an upload, and reclaims disk space for it. */
function admitUpload(deps: Dependencies, target: Target, upload: Upload): Steps {
  const { reader, batches, cleaner, revoked, quotaBytes } = deps;
  const { uid } = target;
  const { changes, recordId } = upload;
  const modified = reader.collectionModified(target);
  const batch = upload.batch === undefined ? undefined : batches.sizeOf(upload.batch, target);
  const added = sizeOfChanges(changes);
  checkUpload(upload, {
    isUidRevoked: areUploadsRevoked(target, revoked.revokedAt(uid)),
    lastModified: recordId === undefined ? modified : (reader.record(target, recordId)?.modified ?? 0),
    batch,
    added,
    isNewCollection: modified === 0,
    countCollections: () => reader.collections(uid).length,
    countBatches: () => batches.count(uid),
  });
  const excessBytes = quotaBytes === undefined ? 0 : reader.storedBytes(uid) + bytesOnDisk(added) - quotaBytes;
  if (excessBytes > 0) {
    const replacedBytes = reader.replacedBytes(target, changes, upload.batch);
    checkQuota(upload, { batch, added, excessBytes, replacedBytes });
  }
  // Deleting a collection frees quota immediately, but its records stay on disk until they are cleaned up. To bound
  // disk use, each upload first cleans up as many bytes as it adds. The minimum of 1 makes empty uploads clean up too.
  return cleaner.reclaim(uid, Math.max(bytesOnDisk(added), 1));
}
