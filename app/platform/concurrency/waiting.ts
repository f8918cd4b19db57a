/** Two loops for waiting: `poll` repeats a read, and `retry` repeats a call that fails. */

import { setTimeout as sleep } from 'node:timers/promises';

/** The time in milliseconds, and a way to let it pass. Tests supply their own. */
export interface Clock {
  readonly now: () => number;
  readonly sleep: (milliseconds: number) => Promise<unknown>;
}

export const systemClock: Clock = { now: Date.now, sleep: (milliseconds) => sleep(milliseconds) };

export interface PollOptions {
  readonly timeoutMs: number;
  readonly clock: Clock;
  /** The pause between reads. A function gets the number of earlier pauses, to back off. @default 1000 */
  readonly intervalMs?: number | ((pauses: number) => number);
  /** The time from which the timeout counts, so that consecutive waits can share it. @default - now */
  readonly startedAt?: number;
}

/**
 * Repeats `read` until `isDone` accepts its result, which by default is any result but undefined. An error ends the
 * wait. The last read begins after the timeout, because a slow read that spans it may return an outdated result.
 * @returns the last result, which the caller must check for a timeout
 */
export async function poll<Value>(
  { timeoutMs, clock, intervalMs = 1000, startedAt = clock.now() }: PollOptions,
  read: () => Promise<Value>,
  isDone: (value: Value) => boolean = (value) => value !== undefined,
): Promise<Value> {
  for (let pauses = 0; ; pauses += 1) {
    const isLastRead = clock.now() >= startedAt + timeoutMs;
    const value = await read();
    if (isDone(value) || isLastRead) return value;
    await clock.sleep(typeof intervalMs === 'number' ? intervalMs : intervalMs(pauses));
  }
}

interface RetryOptions {
  /** Bounds the retries. @param attempt starts at 1 */
  readonly shouldRetry: (error: unknown, attempt: number) => boolean;
  readonly pause: (error: unknown, attempt: number) => Promise<unknown>;
}

/** Repeats `call` until it succeeds. @throws the first error that `shouldRetry` declines. */
export async function retry<Value>(call: () => Promise<Value>, { shouldRetry, pause }: RetryOptions): Promise<Value> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call();
    } catch (error) {
      if (!shouldRetry(error, attempt)) throw error;
      await pause(error, attempt);
    }
  }
}
