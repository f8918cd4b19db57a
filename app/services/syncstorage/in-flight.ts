/**
 * Admission control for the Sync storage service. Limits in-flight requests and their buffered bytes, per user and in
 * total.
 *
 * - A request that would exceed its user's byte limit is rejected.
 * - A request that would exceed its user's request limit is rejected only while the service is busy, so that a client
 *   can send a burst to an idle service.
 * - At a total limit, the service makes room by evicting the oldest request of the heaviest users. Only requests that
 *   are waiting for their client can be evicted. If there is none, the new request is rejected.
 *
 * Neither slow clients nor a few abusive accounts can therefore lock out other users.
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
   * Sets the request's memory reservation to `bytes`, and marks it as waiting for its client to send or read, which
   * allows it to be evicted. A larger reservation may evict other requests.
   * @throws StorageRefused 503 if the reservation does not fit
   */
  markWaiting(bytes: number): void;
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
  /** Shared by all of the user's requests. */
  readonly userUsage: Usage;
  readonly evict: (error: StorageRefused) => void;
  bytes: number;
  isReleased: boolean;
}

export function createAdmission(bytesMax = INTERNAL_LIMITS.bytes): Admit {
  const total: Usage = { requests: 0, bytes: 0 };
  const usageByUid = new Map<number, Usage>();
  /** Requests that are waiting for their client, oldest first. */
  const waiting = new Set<Entry>();

  const resize = (entry: Entry, bytes: number) => {
    total.bytes += bytes - entry.bytes;
    entry.userUsage.bytes += bytes - entry.bytes;
    entry.bytes = bytes;
  };
  const release = (entry: Entry) => {
    if (entry.isReleased) return;
    entry.isReleased = true;
    resize(entry, 0);
    waiting.delete(entry);
    total.requests -= 1;
    entry.userUsage.requests -= 1;
    if (entry.userUsage.requests === 0) usageByUid.delete(entry.uid);
  };
  const evictOne = (resource: keyof Usage, candidates: readonly Entry[], reason: string) => {
    const highestUsage = Math.max(...candidates.map(({ userUsage }) => userUsage[resource]));
    // A user counts as heavy with at least half of the highest usage. Evict the oldest request of any heavy user. If
    // only the single heaviest user were considered, stalled uploads could survive by staying one byte smaller than new
    // uploads.
    const oldestRequest = candidates.find(({ userUsage }) => 2 * userUsage[resource] >= highestUsage);
    if (oldestRequest === undefined) throw unavailable(reason);
    release(oldestRequest);
    oldestRequest.evict(unavailable(`${reason}, and this is the oldest of the users who hold the most`));
  };
  /** Makes room for a request to grow by `extraBytes`, by evicting other large requests if necessary. */
  const makeRoomForBytes = (entry: Entry, extraBytes: number) => {
    if (entry.userUsage.bytes + extraBytes > INTERNAL_LIMITS.userBytes)
      throw unavailable(`the user's requests in flight would hold more than ${INTERNAL_LIMITS.userBytes} bytes`);
    while (total.bytes + extraBytes > bytesMax) {
      const candidates = [...waiting].filter((other) => other !== entry && other.bytes > SMALL_REQUEST_BYTES);
      evictOne('bytes', candidates, `requests in flight would hold more than ${bytesMax} bytes`);
    }
  };
  /** Makes room for one more request of a user, by evicting another request if necessary. */
  const makeRoomForRequest = (uid: number) => {
    const { requests, busyRequests, userRequests } = INTERNAL_LIMITS;
    const isBusy = total.requests >= busyRequests;
    if (isBusy && (usageByUid.get(uid)?.requests ?? 0) >= userRequests)
      throw unavailable(`the service is busy, and the user has ${userRequests} or more requests in flight`);
    if (total.requests >= requests) evictOne('requests', [...waiting], `${requests} requests are in flight`);
  };
  const markWaiting = (entry: Entry, bytes: number) => {
    if (entry.isReleased) return;
    const extraBytes = bytes - entry.bytes;
    if (bytes > SMALL_REQUEST_BYTES && extraBytes > 0) makeRoomForBytes(entry, extraBytes);
    resize(entry, bytes);
    waiting.add(entry);
  };

  return (uid, evict) => {
    makeRoomForRequest(uid);
    const userUsage = usageByUid.getOrInsert(uid, { requests: 0, bytes: 0 });
    total.requests += 1;
    userUsage.requests += 1;
    const entry: Entry = { uid, userUsage, evict, bytes: 0, isReleased: false };
    // Use methods instead of getters, because V8 puts an object literal with getters into slow dictionary mode.
    return {
      isReleased: () => entry.isReleased,
      isWaiting: () => waiting.has(entry),
      userHasOtherRequests: () => userUsage.requests > 1,
      markWaiting: (bytes) => markWaiting(entry, bytes),
      markProcessing: () => void waiting.delete(entry),
      release: () => release(entry),
    };
  };
}
