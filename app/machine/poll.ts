/** Polling with a deadline that several waits can share. */

import { setTimeout as sleep } from 'node:timers/promises';

export interface PollOptions {
  /** The deadline in milliseconds, on the clock of `now`. A final attempt runs at this time. */
  readonly endsAt: number;
  readonly pollEveryMs: number;
  readonly now: () => number;
}

/** Polls until the callback returns a value. @returns that value, or undefined after the deadline. */
export async function pollUntil<Seen>(
  { endsAt, pollEveryMs, now }: PollOptions,
  look: () => Promise<Seen | undefined>,
): Promise<Seen | undefined> {
  for (;;) {
    const leftMs = endsAt - now();
    const seen = await look();
    if (seen !== undefined || leftMs <= 0) return seen;
    await sleep(Math.min(pollEveryMs, leftMs));
  }
}
