/**
 * The operations of the SQLite record store by which clients write. They are generators: `yield promise` waits like
 * `await`, and a bare `yield` lets other users' requests run.
 *
 * SQL triggers copy each login that a write replaces or deletes to the user's password history. The operations here
 * only remove such copies, in three ways:
 * - `eraseIfKeyChanged` removes all of them if the account's encryption key has changed, as after a password reset. It
 *   runs before the write, so that a history never mixes copies under two keys.
 * - `trim` removes the oldest ones, until the history is within its size limits.
 * - `discard` removes all of them from an abandoned uid: one whose account was deleted or has moved to a new uid.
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
  /** A user's lease lets one device at a time fill an empty storage. */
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

      const { changes, batch, isLast, restoresOver } = upload;
      if (!isLast) {
        const batchId = batch ?? batches.start(target);
        yield* batches.add(batchId, changes);
        yield* storeLeaseAndFlush(deps, target);
        return { modified: reader.collectionModified(target), batch: batchId };
      }
      let modified: number;
      if (batch === undefined) {
        modified = writer.write(target, changes, restoresOver);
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
      const time = ids === undefined ? writer.deleteCollections(uid, collection) : writer.deleteRecords(target, ids);
      yield* finishCollectionWrite(deps, target);
      return time;
    },

    *deleteAll(caller, check) {
      yield* prepareAccess(caller);
      check(reader.userModified(caller.uid));
      history.eraseIfKeyChanged(caller);
      const time = atomically(() => {
        const modified = writer.deleteCollections(caller.uid);
        discardHistoryOfAbandonedUid(deps, caller);
        return modified;
      });
      // A caller that passes no lease update, such as the operator, deletes the lease with the data.
      if (caller.leaseUpdate === undefined) leases.remove(caller.uid);
      yield* storeLeaseAndFlush(deps, caller);
      return time;
    },

    *updateLease(caller) {
      yield* prepareAccess(caller);
      yield* storeLeaseAndFlush(deps, caller);
    },
  };
}

/**
 * Rejects an upload whose uid was abandoned while the upload was paused. That can happen because the administrative
 * write that records this in `revoked` does not wait for the user's running request.
 */
function recheckRevocation({ revoked }: Dependencies, target: Target): void {
  checkUidNotRevoked(areUploadsRevoked(target, revoked.revokedAt(target.uid)));
}

/**
 * Marks a batch as committed, without copying its records to the collection yet.
 * @returns the batch's timestamp
 */
function* commitBatch(deps: Dependencies, target: Target, batchId: string): Task<number> {
  const { writer, writeLock } = deps;
  // Let other users' requests run between the batch's last records and its commit.
  yield;
  // Retry while another program has locked the database. write-runner.ts does that by restarting the whole operation,
  // but only if the operation has not paused yet, and this one just has.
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
 * 3. Discards the password history if the uid is abandoned.
 */
function* finishCollectionWrite(deps: Dependencies, target: Target): Task {
  const { writer, writeLock } = deps;
  yield* storeLeaseAndFlush(deps, target);
  // The flush has paused the operation, so steps 2 and 3 retry on a locked database as `commitBatch` does.
  const waitForLockOrRethrow = writeLock.createWaiter();
  for (;;) {
    try {
      yield* writer.applyCommittedBatch(target.uid);
      if (isHistoryCollection(target.collection)) discardHistoryOfAbandonedUid(deps, target);
      return;
    } catch (error) {
      yield waitForLockOrRethrow(error);
    }
  }
}

/**
 * Stores the caller's lease update, and makes it durable together with the preceding write. A crash between the two
 * transactions is safe: the client got no response, and the code that grants leases also checks the stored records.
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
 * Discards the password history of an abandoned uid, so that deleting its logins leaves no copies. Such a deletion
 * comes from the operator's `purge` command, or from a device whose token was issued before the uid was abandoned.
 */
function discardHistoryOfAbandonedUid({ history, revoked }: Dependencies, caller: Caller): void {
  // The operator's tokens are recognized by a reserved `validAt` value.
  const isOperator = caller.validAt === OPERATOR_VALID_AT;
  if (isOperator || areUploadsRevoked(caller, revoked.revokedAt(caller.uid))) history.discard(caller.uid);
}
