/** Checks a Sync upload against the user's storage quota and the maximum number of collections. */

import { StorageRefused } from '../errors.ts';
import { BOUNDS } from '../limits.ts';
import {
  type BatchSize,
  bytesOnDisk,
  type RecordChange,
  sizeOfChanges,
  type UserCollection,
} from '../store/batches.ts';
import type { Steps } from '../store/steps.ts';
import type { StorageServerOptions } from './routes.ts';

interface QuotaQuestion {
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
export function* ensureQuota(options: StorageServerOptions, question: QuotaQuestion): Steps {
  const { reader, cleaner, quotaBytes } = options;
  const { target, changes, batch, isLast } = question;
  if (reader.collectionModified(target) === 0 && reader.collections(target.uid).length >= BOUNDS.userCollections)
    throw overQuota(`the user would have more than ${BOUNDS.userCollections} collections`);
  const added = bytesOnDisk(sizeOfChanges(changes));
  if (quotaBytes !== undefined) {
    const stored = reader.storedBytes(target.uid) + added;
    if (stored > quotaBytes) {
      const replaced = reader.replacedBytes(target, changes, batch?.id);
      // Allow writes that do not increase usage, so that a user can still update records after the quota is lowered.
      const isMore = !isLast || (batch === undefined ? 0 : bytesOnDisk(batch.size)) + added > replaced;
      if (isMore && stored - replaced > quotaBytes) throw overQuota('the user would be over the quota');
    }
  }
  // Deleting a collection frees quota immediately, but its records stay on disk until they are cleaned up. To bound
  // disk use, each upload first cleans up as many bytes as it adds. The minimum of 1 makes empty uploads clean up too.
  yield* cleaner.reclaim(target.uid, Math.max(added, 1));
}

function overQuota(message: string): StorageRefused {
  return new StorageRefused(message, { statusCode: 403, reason: 'overQuota' });
}
