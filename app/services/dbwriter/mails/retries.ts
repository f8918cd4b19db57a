/**
 * Retries queued emails with exponential backoff. Emails are bucketed by the minute in which they were queued, and one
 * dbwriter per region holds a lease to process due buckets.
 */

import { randomUUID } from 'node:crypto';
import { MAIL_LIFETIME_MS } from '../../../domain/accounts/lifetimes.ts';
import { MINUTE_MS } from '../../../platform/durations.ts';
import type { Log } from '../../../platform/log/log.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { AccountStore } from '../../../storage/ports.ts';
import { startPeriodicTask } from '../periodic-task.ts';
import type { MailQueue } from './queue.ts';

/**
 * Ages at which an email is retried, in minutes. They double, so an email is delayed by at most twice the length of the
 * outage.
 */
const RETRY_AGES_MINUTES = [5, 10, 20, 40, 80, 160, 320, 640, 1280, 2560, 5120];
const MAX_AGE_MINUTES = MAIL_LIFETIME_MS / MINUTE_MS;

const LEASE_NAME = 'mails';
const POLL_INTERVAL_MS = 60_000;
const BATCH_SIZE = 10;
/**
 * After this many consecutive server failures, the mail server is considered down and the remaining emails wait for
 * their next retry.
 */
const MAX_SERVER_FAILURES = 20;
/** The lease duration, which is longer than a send can take. When the lease expires, another dbwriter takes over. */
const LEASE_MS = 240_000;

/**
 * Returns the buckets that became due for a retry between `after` and `until`, oldest first. All values are minutes
 * since the epoch.
 * @param options `after` is the last minute already processed
 */
export function dueMinutes({ after, until }: { after: number; until: number }): readonly number[] {
  const due = new Set<number>();
  const elapsedMinutes = Math.min(until - after, MAX_AGE_MINUTES);
  for (const age of RETRY_AGES_MINUTES)
    for (let minute = 0; minute < elapsedMinutes; minute += 1) due.add(until - age - minute);
  return [...due].sort((a, b) => a - b);
}

interface MailRetryOptions {
  readonly store: Pick<AccountStore, 'takeFeed' | 'waitingMails'>;
  readonly queue: Pick<MailQueue, 'tryAgain'>;
  readonly now: () => number;
  readonly log: Log;
  /** @default 60,000 */
  readonly intervalMs?: number;
}

/**
 * Starts the retry loop. Safe to run on several dbwriters. @returns a stop function. It does not wait for in-flight
 * sends, which the queue awaits.
 */
export function startMailRetries({
  store,
  queue,
  now,
  log,
  intervalMs = POLL_INTERVAL_MS,
}: MailRetryOptions): () => Promise<void> {
  const holder = randomUUID();
  // Acquires or renews the lease. The cursor is stored with the lease, and is the last minute that was processed.
  const acquireLease = (cursor?: number) =>
    store.takeFeed(LEASE_NAME, { holder, now: now(), heldUntil: now() + LEASE_MS, cursor: cursor?.toString() });

  /**
   * Renews the lease, unless shutdown has already released it. @throws StoreUnavailable if another dbwriter holds it
   */
  const renewLease = async (signal: AbortSignal): Promise<void> => {
    if (!signal.aborted && (await acquireLease()) === undefined)
      throw new StoreUnavailable('another dbwriter holds the lease');
  };
  /**
   * Retries all emails that were queued in one minute.
   * @param round state shared by the buckets of one run. `away` counts consecutive attempts that found the mail server
   * unavailable.
   */
  const retryBucket = async (minute: number, round: { away: number; readonly signal: AbortSignal }): Promise<void> => {
    for (let after = ''; !round.signal.aborted && round.away < MAX_SERVER_FAILURES;) {
      const mails = await store.waitingMails(minute, { after, limit: BATCH_SIZE });
      if (mails.length === 0) return;
      const outcomes = await Promise.all(mails.map((mail) => queue.tryAgain(mail)));
      // The mail server is up if an email was sent (`left`), or failed for a reason specific to that email (`failed`).
      const isServerUp = outcomes.includes('left') || outcomes.includes('failed');
      round.away = isServerUp ? 0 : round.away + outcomes.filter((outcome) => outcome === 'away').length;
      await renewLease(round.signal);
      after = mails.at(-1)?.id ?? '';
    }
  };
  const retryDue = async (signal: AbortSignal): Promise<void> => {
    const until = Math.floor(now() / MINUTE_MS);
    const lease = await acquireLease();
    if (lease === undefined) return;
    const after = lease.cursor === undefined ? until - 1 : Number(lease.cursor);
    const round = { away: 0, signal };
    for (const minute of dueMinutes({ after, until })) await retryBucket(minute, round);
    if (!signal.aborted) await acquireLease(until);
  };

  const stop = startPeriodicTask({
    intervalMs,
    work: retryDue,
    errorMessage: 'failed to process the email queue: will retry',
    log,
  });
  return async () => {
    void stop();
    // Release the lease so that another dbwriter does not have to wait for it to expire.
    await store
      .takeFeed(LEASE_NAME, { holder, now: now(), heldUntil: now(), cursor: undefined })
      .catch(() => undefined);
  };
}
