/** Checks a Sync upload against the user's storage quota and the maximum number of collections. */

import { StorageRefused } from '../errors.ts';
import { INTERNAL_LIMITS } from '../limits.ts';
import {
  type BatchSize,
  bytesOnDisk,
  type RecordChange,
  sizeOfChanges,
  type UserCollection,
} from '../store/batches.ts';
import type { Steps } from '../store/steps.ts';
import type { StorageServerOptions } from './routes.ts';

interface QuotaCheck {
  readonly target: UserCollection;
  readonly changes: readonly RecordChange[];
  /** The batch that the changes are added to, with its current size. */
  readonly batch?: { readonly id: string; readonly size: BatchSize } | undefined;
  /** Whether this request commits the changes. False if more requests of the batch will follow. */
  readonly isLast: boolean;
}

/**
 * Checks the quota and reclaims disk space for an upload. Call it in the same serialized task as the write, so that a
 * user's concurrent uploads cannot exceed the quota together.
 * @throws StorageRefused 403
 */
export function* ensureQuota(options: StorageServerOptions, upload: QuotaCheck): Steps {
  const { reader, cleaner, quotaBytes } = options;
  const { target, changes, batch, isLast } = upload;
  if (
    reader.collectionModified(target) === 0 &&
    reader.collections(target.uid).length >= INTERNAL_LIMITS.userCollections
  )
    throw overQuota(`the user would have more than ${INTERNAL_LIMITS.userCollections} collections`);
  const addedBytes = bytesOnDisk(sizeOfChanges(changes));
  if (quotaBytes !== undefined) {
    const projectedBytes = reader.storedBytes(target.uid) + addedBytes;
    if (projectedBytes > quotaBytes) {
      const replacedBytes = reader.replacedBytes(target, changes, batch?.id);
      // Allow writes that do not increase usage, so that a user can still update records after the quota is lowered.
      const increasesUsage =
        !isLast || (batch === undefined ? 0 : bytesOnDisk(batch.size)) + addedBytes > replacedBytes;
      if (increasesUsage && projectedBytes - replacedBytes > quotaBytes)
        throw overQuota('the user would be over the quota');
    }
  }
  // Deleting a collection frees quota immediately, but its records stay on disk until they are cleaned up. To bound
  // disk use, each upload first cleans up as many bytes as it adds. The minimum of 1 makes empty uploads clean up too.
  yield* cleaner.reclaim(target.uid, Math.max(addedBytes, 1));
}

function overQuota(message: string): StorageRefused {
  return new StorageRefused(message, { statusCode: 403, reason: 'overQuota' });
}
