/**
 * Limits in-flight requests and their buffered bytes, per user and in total. A request over the per-user limit is
 * rejected. At the total limit, the service evicts the oldest request of the heaviest users that is waiting for its
 * client. Slow clients therefore cannot lock others out, and a few accounts cannot evict other users' ordinary uploads.
 */

import { type StorageRefused, unavailable } from './errors.ts';
import { BOUNDS } from './limits.ts';

/** Requests up to this size are never evicted to free memory. Together they hold at most half of the total. */
const SMALL_BYTES = BOUNDS.bytes / BOUNDS.requests / 2;

/** One request's share. After `release` or an eviction, its methods do nothing. */
export interface Slot {
  isReleased(): boolean;
  isWaiting(): boolean;
  /** Whether the user has other requests in flight. */
  hasSiblings(): boolean;
  /** The request holds this many bytes until its client sends or reads more, and can be evicted. @throws StorageRefused 503 */
  waitForClient(bytes: number): void;
  /** The service is working on the request, which cannot be evicted. It keeps its bytes. */
  work(): void;
  release(): void;
}

/** @param evict aborts the request after its slot has been released. @throws StorageRefused 503 */
export type Admit = (uid: number, evict: (refusal: StorageRefused) => void) => Slot;

interface Usage {
  requests: number;
  bytes: number;
}

interface Entry {
  readonly uid: number;
  readonly user: Usage;
  readonly evict: (refusal: StorageRefused) => void;
  bytes: number;
  isReleased: boolean;
}

export function createAdmission(): Admit {
  const total: Usage = { requests: 0, bytes: 0 };
  const users = new Map<number, Usage>();
  /** In the order in which they began to wait. */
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
    const most = Math.max(...candidates.map(({ user }) => user[resource]));
    // Among users of similar size age decides, or a new upload would lose to stalled ones that are a byte smaller.
    const oldest = candidates.find(({ user }) => 2 * user[resource] >= most);
    if (oldest === undefined) throw unavailable(reason);
    release(oldest);
    oldest.evict(unavailable(`${reason}, and this is the oldest of the users who hold the most`));
  };
  const waitForClient = (entry: Entry, bytes: number) => {
    if (entry.isReleased) return;
    const more = bytes - entry.bytes;
    if (bytes > SMALL_BYTES && more > 0) {
      if (entry.user.bytes + more > BOUNDS.userBytes)
        throw unavailable(`the user's requests in flight would hold more than ${BOUNDS.userBytes} bytes`);
      while (total.bytes + more > BOUNDS.bytes)
        evictOne(
          'bytes',
          [...waiting].filter((other) => other !== entry && other.bytes > SMALL_BYTES),
          `requests in flight would hold more than ${BOUNDS.bytes} bytes`,
        );
    }
    resize(entry, bytes);
    waiting.add(entry);
  };

  return (uid, evict) => {
    if (total.requests >= BOUNDS.busyRequests && (users.get(uid)?.requests ?? 0) >= BOUNDS.userRequests)
      throw unavailable(`the service is busy, and the user has ${BOUNDS.userRequests} or more requests in flight`);
    if (total.requests >= BOUNDS.requests)
      evictOne('requests', [...waiting], `${BOUNDS.requests} requests are in flight`);
    const user = users.get(uid) ?? { requests: 0, bytes: 0 };
    users.set(uid, user);
    total.requests += 1;
    user.requests += 1;
    const entry: Entry = { uid, user, evict, bytes: 0, isReleased: false };
    // No getters: V8 makes a slow dictionary of an object literal that has any.
    return {
      isReleased: () => entry.isReleased,
      isWaiting: () => waiting.has(entry),
      hasSiblings: () => user.requests > 1,
      waitForClient: (bytes) => waitForClient(entry, bytes),
      work: () => void waiting.delete(entry),
      release: () => release(entry),
    };
  };
}
