/**
 * The operations of the SQLite record store by which clients write. They are generators, which pause at each `yield`:
 * `yield promise` waits like `await`, and a bare `yield` lets other users' requests run.
 *
 * If another program has locked the database, an operation is restarted as a whole, but only before its first pause.
 * After that, only the commit of a batch and the steps that follow it wait for the lock. Other steps fail the request.
 *
 * SQL triggers copy each saved password that a write replaces or deletes to the user's password history. The operations
 * here only remove such copies, in three ways:
 * - `eraseIfKeyChanged` removes all of them if the account's encryption key has changed, as after a password reset. It
 *   runs before the write, so that a history never mixes copies under two keys.
 * - `trim` removes the oldest ones, until the history is within its size limits.
 * - `discard` removes all of them from a revoked uid: one whose account was deleted or has moved to a new uid.
 *
 * A `Caller` is the user who makes the request, and a `Target` is a `Caller` with a collection.
 */

import { OPERATOR_VALID_AT } from '../../../domain/assignments/token-payload.ts';
import type { WriteLock } from '../../../storage/sqlite-write-lock.ts';
import type { Caller, Target, Task, UserOperations } from '../ports.ts';
import { areUploadsRevoked, checkUidNotRevoked } from '../rules.ts';
import type { Cleaner } from './cleaner.ts';
import type { Leases } from './leases.ts';
import { isHistoryCollection } from './password-history/recording.ts';
import type { HistoryRemoval } from './password-history/removal.ts';
import { validateDeletion, validateUpload, type WriteCheckDependencies } from './write-checks.ts';
import type { StorageWriter } from './writer.ts';

interface Dependencies extends WriteCheckDependencies {
  readonly writer: StorageWriter;
  readonly cleaner: Cleaner;
  /** A lease lets one device at a time fill an empty storage. Each write may carry an update that renews or ends it. */
  readonly leases: Leases;
  readonly history: HistoryRemoval;
  /** Waits while another program, such as a backup, holds SQLite's write lock. */
  readonly writeLock: WriteLock;
  /** Checks that the caller may use the uid, and waits until the user's earlier writes are complete. */
  readonly prepareAccess: (caller: Caller) => Task;
  /** Runs the statements in one SQL transaction. */
  readonly atomically: <Value>(statements: () => Value) => Value;
  /** Resolves once the user's writes would survive a host crash. */
  readonly flush: (uid: number) => Promise<void>;
}

type WriteOperations = Pick<UserOperations, 'upload' | 'delete' | 'deleteAll' | 'updateLease'>;

export function createWriteOperations(deps: Dependencies): WriteOperations {
  const { reader, writer, batches, cleaner, leases, history, prepareAccess, atomically } = deps;
  return {
    *upload(target, upload) {
      yield* prepareAccess(target);
      const addedBytes = validateUpload(deps, target, upload);
      const affectsHistory = isHistoryCollection(target.collection);
      if (affectsHistory) history.eraseIfKeyChanged(target);
      // Deleting a collection frees quota at once, but its records stay on disk until they are cleaned up. To bound
      // disk use, each upload first cleans up as many bytes as it adds. The minimum of 1 makes empty uploads help too.
      yield* cleaner.reclaim(target.uid, Math.max(addedBytes, 1));
      // The password history is trimmed before each upload, so only the latest writes can take it over its size limits.
      if (affectsHistory) yield* history.trim(target.uid);
      recheckRevocation(deps, target);

      // A batch is an upload in several requests, whose records become visible together after the last one.
      const { changes, batch, isLast } = upload;
      if (!isLast) {
        // The first request of a batch has no batch id yet.
        const batchId = batch ?? batches.start(target);
        yield* batches.add(batchId, changes);
        yield* storeLeaseAndFlush(deps, target);
        return { modified: reader.collectionModified(target), batch: batchId };
      }
      let modified: number;
      if (batch === undefined) {
        // The upload is a single request. `restoresOver` is set if it brings back passwords from the history.
        modified = writer.write(target, changes, upload.restoresOver);
      } else {
        yield* batches.add(batch, changes);
        modified = yield* commitBatch(deps, target, batch);
      }
      yield* finishCollectionWrite(deps, target);
      return { modified };
    },

    *delete(target, deletion) {
      yield* prepareAccess(target);
      const { uid, collection } = target;
      const { ids } = deletion;
      validateDeletion(reader, target, deletion);
      if (isHistoryCollection(collection)) history.eraseIfKeyChanged(target);
      // Without ids, the whole collection is deleted.
      const modified = ids === undefined ? writer.deleteCollections(uid, collection) : writer.deleteRecords(target, ids);
      yield* finishCollectionWrite(deps, target);
      return modified;
    },

    *deleteAll(caller, checkPrecondition) {
      yield* prepareAccess(caller);
      checkPrecondition(reader.userModified(caller.uid));
      history.eraseIfKeyChanged(caller);
      const modified = atomically(() => {
        const deletedAt = writer.deleteCollections(caller.uid);
        discardHistoryOfRevokedUid(deps, caller);
        return deletedAt;
      });
      // A caller that passes no lease update, such as the operator, deletes the lease with the data.
      if (caller.leaseUpdate === undefined) leases.remove(caller.uid);
      yield* storeLeaseAndFlush(deps, caller);
      return modified;
    },

    *updateLease(caller) {
      yield* prepareAccess(caller);
      yield* storeLeaseAndFlush(deps, caller);
    },
  };
}

/**
 * Repeats the check of `validateUpload` that the uid is not revoked. The dbwriter may have revoked it while the upload
 * was paused, because a revocation does not wait for the user's running request.
 */
function recheckRevocation({ revoked }: Dependencies, target: Target): void {
  const isRevoked = areUploadsRevoked(target, revoked.revokedAt(target.uid));
  checkUidNotRevoked(isRevoked);
}

/**
 * Marks a batch as committed, without copying its records to the collection yet.
 * @returns the batch's timestamp
 */
function* commitBatch(deps: Dependencies, target: Target, batchId: string): Task<number> {
  const { writer, writeLock } = deps;
  // Let other users' requests run between the batch's last records and its commit.
  yield;
  const waitForLockOrRethrow = writeLock.createWaiter();
  for (;;) {
    recheckRevocation(deps, target);
    try {
      return writer.commitBatch(target, batchId);
    } catch (error) {
      // The wait ends the loop by rethrowing after a timeout, or at once if no lock caused the error.
      yield waitForLockOrRethrow(error);
    }
  }
}

/**
 * Completes an upload or a deletion in one collection:
 * 1. Makes the write durable.
 * 2. Applies the write's batch, if any, to the collection. The writer also stores a large upload or deletion as a
 *    batch. This step needs no flush, because it is repeated after a crash.
 * 3. Discards the password history if the uid is revoked.
 */
function* finishCollectionWrite(deps: Dependencies, target: Target): Task {
  const { writer, writeLock } = deps;
  yield* storeLeaseAndFlush(deps, target);
  const waitForLockOrRethrow = writeLock.createWaiter();
  for (;;) {
    try {
      yield* writer.applyCommittedBatch(target.uid);
      if (isHistoryCollection(target.collection)) discardHistoryOfRevokedUid(deps, target);
      return;
    } catch (error) {
      yield waitForLockOrRethrow(error);
    }
  }
}

/**
 * Stores the caller's lease update, if any, and makes it durable together with the preceding write. A crash between the
 * two is safe: the client got no response, and an outdated lease is detected by comparing it with the stored records.
 */
function* storeLeaseAndFlush({ leases, flush }: Dependencies, caller: Caller): Task {
  try {
    leases.update(caller);
  } finally {
    // The preceding write is already committed, so it is flushed even if the lease update fails.
    yield flush(caller.uid);
  }
}

/**
 * Discards the password history of a revoked uid, so that deleting its passwords leaves no copies. Such a deletion
 * comes from the operator's `purge` command, or from a device whose token was issued before the revocation.
 */
function discardHistoryOfRevokedUid({ history, revoked }: Dependencies, caller: Caller): void {
  // The operator's tokens are recognized by a reserved `validAt` value.
  const isOperator = caller.validAt === OPERATOR_VALID_AT;
  if (isOperator || areUploadsRevoked(caller, revoked.revokedAt(caller.uid))) history.discard(caller.uid);
}
