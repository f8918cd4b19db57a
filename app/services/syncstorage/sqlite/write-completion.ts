/**
 * The steps that complete a client's write in SQLite. They are generators: `yield promise` waits like `await`, and a
 * bare `yield` lets other users' requests run. A uid is *revoked* once its account is deleted or has a new uid.
 */

import { OPERATOR_VALID_AT } from '../../../domain/assignments/token-payload.ts';
import type { WriteLock } from '../../../storage/sqlite/write-lock.ts';
import type { Caller, Target, Task } from '../ports.ts';
import { areUploadsRevoked, checkUidNotRevoked } from '../rules.ts';
import type { Leases } from './leases.ts';
import { isHistoryCollection } from './password-history/recording.ts';
import type { HistoryRemoval } from './password-history/removal.ts';
import type { RevokedUsers } from './revoked-users.ts';
import type { StorageWriter } from './writer.ts';

export interface CompletionDependencies {
  readonly writer: StorageWriter;
  readonly revoked: RevokedUsers;
  /** A lease reserves an empty storage for the one device that fills it. A write may renew or end it. */
  readonly leases: Leases;
  /** Removes the copies that the password history keeps of replaced and deleted passwords. */
  readonly history: HistoryRemoval;
  /** Waits while another program, such as a backup, holds SQLite's write lock. */
  readonly writeLock: WriteLock;
  /** Resolves once the user's writes would survive a host crash. */
  readonly flush: (uid: number) => Promise<void>;
}

/**
 * Repeats the check of `validateUpload` that the uid is not revoked. The dbwriter may have revoked it while the upload
 * was paused, because a revocation does not wait for the user's running request.
 */
export function recheckRevocation({ revoked }: CompletionDependencies, target: Target): void {
  const isRevoked = areUploadsRevoked(target, revoked.revokedAt(target.uid));
  checkUidNotRevoked(isRevoked);
}

/**
 * Marks a batch as committed, without copying its records to the collection yet.
 * @returns the batch's timestamp
 */
export function* commitBatch(deps: CompletionDependencies, target: Target, batchId: string): Task<number> {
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
 * 2. Copies records that are committed but not yet in the collection: those of a batch, or of a very large write.
 *    This step needs no flush, because it is repeated after a crash.
 * 3. Discards the password history if it is unwanted.
 * The write is already committed, so steps 2 and 3 wait for a locked database as `commitBatch` does.
 */
export function* finishCollectionWrite(deps: CompletionDependencies, target: Target): Task {
  const { writer, writeLock } = deps;
  yield* storeLeaseAndFlush(deps, target);
  const waitForLockOrRethrow = writeLock.createWaiter();
  for (;;) {
    try {
      yield* writer.applyCommittedBatch(target.uid);
      if (isHistoryCollection(target.collection)) discardHistoryIfUnwanted(deps, target);
      return;
    } catch (error) {
      yield waitForLockOrRethrow(error);
    }
  }
}

/**
 * Stores the caller's lease update, if any, and makes it durable together with the preceding write. A crash between the
 * two is safe: the client got no response, and the next request checks the lease against the stored records.
 */
export function* storeLeaseAndFlush({ leases, flush }: CompletionDependencies, caller: Caller): Task {
  try {
    leases.update(caller);
  } finally {
    // The preceding write is already committed, so it is flushed even if the lease update fails.
    yield flush(caller.uid);
  }
}

/**
 * Discards the password history if a deletion must leave no copies: if it comes from the operator's `purge` command,
 * or from a device that still has a token for a revoked uid.
 */
export function discardHistoryIfUnwanted({ history, revoked }: CompletionDependencies, caller: Caller): void {
  // The operator's tokens are recognized by a reserved `validAt` value.
  const isOperator = caller.validAt === OPERATOR_VALID_AT;
  if (isOperator || areUploadsRevoked(caller, revoked.revokedAt(caller.uid))) history.discard(caller.uid);
}
