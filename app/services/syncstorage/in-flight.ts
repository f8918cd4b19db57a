/**
 * Admission control for the Sync storage service. Limits in-flight requests and their buffered bytes, per user and in
 * total.
 * A request that exceeds a per-user limit is rejected. At a total limit, the service evicts a request instead. Only
 * requests that are waiting for their client can be evicted, and the heaviest users' oldest request goes first. Neither
 * slow clients nor a few abusive accounts can therefore lock out other users.
 */

import { type StorageRefused, unavailable } from './errors.ts';
import { INTERNAL_LIMITS } from './limits.ts';

/**
 * Requests up to this size are never evicted to free memory. Even the maximum number of such requests uses only half of
 * the memory limit.
 */
const SMALL_REQUEST_BYTES = INTERNAL_LIMITS.bytes / INTERNAL_LIMITS.requests / 2;

/** Tracks the resources of one admitted request. After `release` or an eviction, its methods have no effect. */
export interface Slot {
  isReleased(): boolean;
  isWaiting(): boolean;
  /** Whether the user has other requests in flight. */
  userHasOtherRequests(): boolean;
  /**
   * Marks the request as waiting for its client to send or read, with `bytes` buffered. A waiting request can be
   * evicted.
   * @throws StorageRefused 503
   */
  waitForClient(bytes: number): void;
  /** Marks the request as being processed, which protects it from eviction. Its bytes still count toward the limits. */
  markProcessing(): void;
  release(): void;
}

/**
 * Admits a user's request.
 * @param evict called to abort the request if it is evicted. Its slot has already been released by then.
 * @throws StorageRefused 503
 */
export type Admit = (uid: number, evict: (error: StorageRefused) => void) => Slot;

interface Usage {
  requests: number;
  bytes: number;
}

interface Entry {
  readonly uid: number;
  readonly user: Usage;
  readonly evict: (error: StorageRefused) => void;
  bytes: number;
  isReleased: boolean;
}

export function createAdmission(bytesMax = INTERNAL_LIMITS.bytes): Admit {
  const total: Usage = { requests: 0, bytes: 0 };
  const users = new Map<number, Usage>();
  /** Requests that are waiting for their client, oldest first. */
  const waiting = new Set<Entry>();

  const resize = (entry: Entry, bytes: number) => {
    total.bytes += bytes - entry.bytes;
    entry.user.bytes += bytes - entry.bytes;
    entry.bytes = bytes;
  };
  const release = (entry: Entry) => {
    if (entry.isReleased) return;
    entry.isReleased = true;
    resize(entry, 0);
    waiting.delete(entry);
    total.requests -= 1;
    entry.user.requests -= 1;
    if (entry.user.requests === 0) users.delete(entry.uid);
  };
  const evictOne = (resource: keyof Usage, candidates: readonly Entry[], reason: string) => {
    const highestUsage = Math.max(...candidates.map(({ user }) => user[resource]));
    // A user counts as heavy with at least half of the highest usage. Evict the oldest request of any heavy user. If
    // only the single heaviest user were considered, stalled uploads could survive by staying one byte smaller than new
    // uploads.
    const oldest = candidates.find(({ user }) => 2 * user[resource] >= highestUsage);
    if (oldest === undefined) throw unavailable(reason);
    release(oldest);
    oldest.evict(unavailable(`${reason}, and this is the oldest of the users who hold the most`));
  };
  const waitForClient = (entry: Entry, bytes: number) => {
    if (entry.isReleased) return;
    const extraBytes = bytes - entry.bytes;
    if (bytes > SMALL_REQUEST_BYTES && extraBytes > 0) {
      if (entry.user.bytes + extraBytes > INTERNAL_LIMITS.userBytes)
        throw unavailable(`the user's requests in flight would hold more than ${INTERNAL_LIMITS.userBytes} bytes`);
      while (total.bytes + extraBytes > bytesMax)
        evictOne(
          'bytes',
          [...waiting].filter((other) => other !== entry && other.bytes > SMALL_REQUEST_BYTES),
          `requests in flight would hold more than ${bytesMax} bytes`,
        );
    }
    resize(entry, bytes);
    waiting.add(entry);
  };

  return (uid, evict) => {
    if (
      total.requests >= INTERNAL_LIMITS.busyRequests &&
      (users.get(uid)?.requests ?? 0) >= INTERNAL_LIMITS.userRequests
    )
      throw unavailable(
        `the service is busy, and the user has ${INTERNAL_LIMITS.userRequests} or more requests in flight`,
      );
    if (total.requests >= INTERNAL_LIMITS.requests)
      evictOne('requests', [...waiting], `${INTERNAL_LIMITS.requests} requests are in flight`);
    const user = users.get(uid) ?? { requests: 0, bytes: 0 };
    users.set(uid, user);
    total.requests += 1;
    user.requests += 1;
    const entry: Entry = { uid, user, evict, bytes: 0, isReleased: false };
    // Use methods instead of getters, because V8 puts an object literal with getters into slow dictionary mode.
    return {
      isReleased: () => entry.isReleased,
      isWaiting: () => waiting.has(entry),
      userHasOtherRequests: () => user.requests > 1,
      waitForClient: (bytes) => waitForClient(entry, bytes),
      markProcessing: () => void waiting.delete(entry),
      release: () => release(entry),
    };
  };
}
