/** Updates a session's last access time. Writes are throttled and run in the background. */

import { setImmediate as nextIteration } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import type { AccountWriter } from '../../dbwriter-protocol/table.ts';
import type { HawkProof, RequestContext } from '../../dbwriter-protocol/values.ts';
import type { Log } from '../../platform/log/log.ts';
import type { AccountRecord, SessionRecord } from '../../storage/records.ts';

const MAX_CONCURRENT_WRITES = 32;
const CACHE_SIZE = 10_000;
/**
 * A session also stores when it was last used for Sync. That time is normally saved together with the access time, but
 * a Sync request forces a write once the stored Sync time is this old.
 */
const SYNC_AFTER_MS = 86_400_000;

export interface SessionToucher {
  touch(use: SessionUse): void;
}

interface SessionUse {
  readonly token: SessionRecord;
  readonly account: AccountRecord;
  readonly proof: HawkProof;
  readonly context: RequestContext;
  /** Whether the request is for a Firefox Sync token. */
  readonly isForSync?: boolean;
}

/**
 * @param afterMs the minimum interval between writes for a session. If the account has no locale, the first write is
 * immediate, because it also stores the request's language as the locale.
 */
export function createSessionToucher({
  writer,
  afterMs,
  now,
  log,
}: {
  writer: Pick<AccountWriter, 'touchSession'>;
  afterMs: number;
  now: () => number;
  log: Log;
}): SessionToucher {
  const touchedAt = new LRUCache<string, number>({ max: CACHE_SIZE });
  const syncedAt = new LRUCache<string, number>({ max: CACHE_SIZE });
  let writesInFlight = 0;
  return {
    touch: ({ token, account, proof, context, isForSync = false }) => {
      const writtenAt = Math.max(token.lastAccessAt, touchedAt.get(token.storedId) ?? 0);
      const lacksLocale = account.locale === null && context.acceptLanguage !== null && !touchedAt.has(token.storedId);
      const lastSyncAt = Math.max(token.syncedAt ?? 0, syncedAt.get(token.storedId) ?? 0);
      const isDue = now() - writtenAt >= afterMs || lacksLocale || (isForSync && now() - lastSyncAt >= SYNC_AFTER_MS);
      if (!isDue || writesInFlight >= MAX_CONCURRENT_WRITES) return;
      writesInFlight += 1;
      touchedAt.set(token.storedId, now());
      if (isForSync) syncedAt.set(token.storedId, now());
      // Let the caller send its response first.
      nextIteration()
        .then(() => writer.touchSession({ proof, request: context, ...(isForSync ? { isForSync } : {}) }))
        .catch((error: unknown) => log.warn({ err: error, uid: token.uid }, 'failed to update the session access time'))
        .finally(() => {
          writesInFlight -= 1;
        });
    },
  };
}
