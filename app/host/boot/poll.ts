/** Polling with a deadline that several waits can share. */

import { setTimeout as sleep } from 'node:timers/promises';

export interface PollOptions {
  /** The deadline in milliseconds, on the clock of `now`. A final attempt runs at this time. */
  readonly endsAt: number;
  readonly pollEveryMs: number;
  readonly now: () => number;
}

/** Polls until the callback returns a value. @returns that value, or undefined after the deadline. */
export async function pollUntil<Result>(
  { endsAt, pollEveryMs, now }: PollOptions,
  check: () => Promise<Result | undefined>,
): Promise<Result | undefined> {
  for (;;) {
    const remainingMs = endsAt - now();
    const result = await check();
    if (result !== undefined || remainingMs <= 0) return result;
    await sleep(Math.min(pollEveryMs, remainingMs));
  }
}
