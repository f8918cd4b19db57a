/**
 * The operations of the SQLite record store by which clients write. They are generators: `yield promise` waits like
 * `await`, and a bare `yield` lets other users' requests run.
 *
 * Triggers copy each login that a write replaces or deletes to the user's password history. The calls to `history`
 * here only remove such copies.
 */

import { OPERATOR_VALID_AT } from '../../../domain/assignments/token-payload.ts';
import type { WriteLock } from '../../../storage/sqlite-write-lock.ts';
import type { Caller, Target, Task, UserOperations } from '../ports.ts';
import { areUploadsRevoked, checkUidNotRevoked } from '../rules.ts';
import type { Cleaner } from './cleaner.ts';
import type { Leases } from './leases.ts';
import { hasHistory } from './password-history/recording.ts';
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
      if (hasHistory(target.collection)) history.eraseIfKeyChanged(target);
      // Deleting a collection frees quota at once, but its records stay on disk until they are cleaned up. To bound
      // disk use, each upload first cleans up as many bytes as it adds. The minimum of 1 makes empty uploads help too.
      yield* cleaner.reclaim(target.uid, Math.max(addedBytes, 1));
      // The password history is trimmed before each upload, so only the latest writes can take it over its size limits.
      if (hasHistory(target.collection)) yield* history.trim(target.uid);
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
      if (hasHistory(collection)) history.eraseIfKeyChanged(target);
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
        discardHistoryOfUnusedUid(deps, caller);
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
 * Rejects an upload whose uid was revoked while the upload was paused. That can happen because administrative writes do
 * not wait in the user's queue.
 */
function recheckRevocation({ revoked }: Dependencies, target: Target): void {
  checkUidNotRevoked(areUploadsRevoked(target, revoked.revokedAt(target.uid)));
}

/** Marks a batch as committed, without copying its records to the collection yet. @returns the batch's timestamp */
function* commitBatch(deps: Dependencies, target: Target, batchId: string): Task<number> {
  const { writer, writeLock } = deps;
  // Let other users' requests run between the batch's last records and its commit.
  yield;
  // An operation that finds the database locked is restarted only before its first `yield`, so this one retries here.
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
 * Makes a write durable, and then copies the records of the batch that it committed, if any, to their collection. The
 * copy needs no second flush, because it is repeated after a crash. It retries on a locked database like `commitBatch`.
 */
function* finishCollectionWrite(deps: Dependencies, target: Target): Task {
  const { writer, writeLock } = deps;
  yield* storeLeaseAndFlush(deps, target);
  const waitForLockOrRethrow = writeLock.createWaiter();
  for (;;) {
    try {
      yield* writer.applyCommittedBatch(target.uid);
      if (hasHistory(target.collection)) discardHistoryOfUnusedUid(deps, target);
      return;
    } catch (error) {
      yield waitForLockOrRethrow(error);
    }
  }
}

/**
 * Stores the caller's lease update, and makes it durable together with the preceding write. A crash between the two
 * transactions is safe: the client got no response, and the lease rules also check the stored records.
 */
function* storeLeaseAndFlush({ leases, flush }: Dependencies, caller: Caller): Task {
  try {
    leases.update(caller);
  } finally {
    yield flush(caller.uid);
  }
}

/**
 * Removes the password history if the uid's account no longer uses that uid, so that deleted logins leave no copies.
 * Two callers still delete there: the operator's `purge` command, and a device with a token from before the revocation.
 */
function discardHistoryOfUnusedUid({ history, revoked }: Dependencies, caller: Caller): void {
  const isOperator = caller.validAt === OPERATOR_VALID_AT;
  if (isOperator || areUploadsRevoked(caller, revoked.revokedAt(caller.uid))) history.discard(caller.uid);
}
