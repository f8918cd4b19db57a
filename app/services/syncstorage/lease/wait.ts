/**
 * Delays a device's `info/collections` until another device's first sync has ended. After a 503, Firefox would not sync
 * again for 10 to 60 minutes, and for longer after repeated errors. A new profile pauses for the full hour.
 */

import { type Clock, poll, systemClock } from '../../../platform/concurrency/waiting.ts';
import type { Log } from '../../../platform/log/log.ts';
import { limitedLog } from '../../../platform/log/log-limit.ts';
import { LeaseHeld } from '../errors.ts';
import { INTERNAL_LIMITS } from '../limits.ts';
import { IDLE_MS_MAX } from './decide.ts';

/**
 * Outlasts the idle lease that a restarted Firefox held with its previous token. It must stay below the
 * 60 s after which nginx, load balancers and this server's own sockets time out. The phones' Sync library has
 * also waited 60 s since version 152. Older ones time out after 7 to 10 s, which fails that sync.
 */
export const LEASE_WAIT_MS = IDLE_MS_MAX;
/** Polling also notices a lease that has expired, or that another instance has ended. */
const POLL_INTERVAL_MS = 1000;
const MONOTONIC_CLOCK: Clock = { ...systemClock, now: () => performance.now() };

/**
 * Repeats `respond` while it throws LeaseHeld. Call it outside the user's queue, which the lease's holder needs.
 * @returns false if there is no response yet, because the time is up or too many requests are waiting
 */
export type WaitForLease = (uid: number, respond: () => Promise<void>) => Promise<boolean>;

export function createLeaseWait(log: Log, clock = MONOTONIC_CLOCK): WaitForLease {
  /** The uid of each waiting request. */
  const waiting: number[] = [];
  const hasRoomFor = (uid: number) =>
    waiting.length < INTERNAL_LIMITS.leaseWaits &&
    waiting.filter((other) => other === uid).length < INTERNAL_LIMITS.userLeaseWaits;

  return async (uid, respond) => {
    if (!hasRoomFor(uid)) return false;
    limitedLog(log, String(uid)).info('a request waits for a first sync');
    waiting.push(uid);
    try {
      const options = { timeoutMs: LEASE_WAIT_MS, intervalMs: POLL_INTERVAL_MS, clock };
      return await poll(options, () => tryToRespond(respond), Boolean);
    } finally {
      waiting.splice(waiting.indexOf(uid), 1);
    }
  };
}

async function tryToRespond(respond: () => Promise<void>): Promise<boolean> {
  try {
    await respond();
    return true;
  } catch (error) {
    if (error instanceof LeaseHeld) return false;
    throw error;
  }
}
