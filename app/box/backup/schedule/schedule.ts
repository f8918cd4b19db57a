/** Computes when the next backup of a box is due. Times are in ms since the epoch. */

import { HOUR_MS } from '../../../platform/durations.ts';

/** The hour of the nightly backup, in the host's time zone. */
export const NIGHTLY_HOUR = 3;
const RETRY_AFTER_MS = HOUR_MS;
/** The longest normal gap between backups: a day, plus a change of daylight saving time and the backup's duration. */
const OVERDUE_AFTER_MS = 26 * HOUR_MS;

interface LatestAttempts {
  /** Undefined if no attempt has succeeded yet. */
  readonly succeededAt: number | undefined;
  /** Undefined unless the latest attempt failed. */
  readonly failedAt: number | undefined;
}

/**
 * Returns when to attempt the next backup: an hour after a failure, and otherwise in the night after the latest
 * success. The result is `now` if a backup is due, and never earlier.
 */
export function nextAttemptAt(now: number, { succeededAt, failedAt }: LatestAttempts): number {
  const latestAttemptAt = failedAt ?? succeededAt;
  if (latestAttemptAt === undefined) return now;
  // An attempt in the future means that the clock was set back, which must not postpone the next backup.
  if (latestAttemptAt > now) return now;
  const dueAt = failedAt === undefined ? nightAfter(latestAttemptAt) : failedAt + RETRY_AFTER_MS;
  return Math.max(now, dueAt);
}

/** Whether too much time has passed since `since`. A `since` far in the future counts too: the clock was set back. */
export function isBackupOverdue(now: number, since: number): boolean {
  return Math.abs(now - since) > OVERDUE_AFTER_MS;
}

/** Returns the first start of NIGHTLY_HOUR after `time`. */
function nightAfter(time: number): number {
  const date = new Date(time);
  const day = date.getDate() + (date.getHours() < NIGHTLY_HOUR ? 0 : 1);
  return new Date(date.getFullYear(), date.getMonth(), day, NIGHTLY_HOUR).getTime();
}
