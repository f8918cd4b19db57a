/** Checks an upload against the user's quota and the bound on collections. */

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
  /** The batch that the changes are added to, and what it holds already. */
  readonly batch?: { readonly id: string; readonly size: BatchSize } | undefined;
  /** Whether the changes become visible with this request. */
  readonly isLast: boolean;
}

/**
 * Checks the quota and reclaims disk space for an upload. It must run in the same per-user job as the write, so that
 * concurrent uploads cannot exceed the quota together.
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
      // A user who is over a lowered quota may still change existing records.
      const isMore = !isLast || (batch === undefined ? 0 : bytesOnDisk(batch.size)) + added > replaced;
      if (isMore && stored - replaced > quotaBytes) throw overQuota('the user would be over the quota');
    }
  }
  // A deleted collection frees its quota at once, but the disk only later. So each upload first removes as much as it adds, and an
  // empty one removes something, too.
  yield* cleaner.reclaim(target.uid, Math.max(added, 1));
}

function overQuota(message: string): StorageRefused {
  return new StorageRefused(message, { statusCode: 403, reason: 'overQuota' });
}
