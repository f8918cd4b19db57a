/** Polling and retry loops. */

import { setTimeout as sleep } from 'node:timers/promises';
import { explain } from './explain.ts';

/** An error that waiting cannot fix. The message says what to do. */
export class ClusterRefused extends Error {
  override readonly name = 'ClusterRefused';
}

/** The wait timed out. The message names the unmet condition, and rerunning the command resumes from there. */
class WaitTimedOut extends Error {
  override readonly name = 'WaitTimedOut';
}

export interface Clock {
  readonly now: () => number;
  readonly sleep: (milliseconds: number) => Promise<unknown>;
}

interface PollOptions {
  readonly timeoutMs: number;
  readonly clock: Clock;
  /** A function gets the number of earlier sleeps, to back off. @default 1000 */
  readonly intervalMs?: number | ((sleeps: number) => number);
}

interface WaitOptions extends PollOptions {
  /** Names the condition in the timeout error, for example `ring-2 in the cluster`. */
  readonly what: string;
  /** Called when waiting begins, and whenever its reason changes. */
  readonly onWaiting: (reason: string) => void;
}

/**
 * Repeats `read` until `isDone` accepts its result or the timeout passes. An error ends the wait.
 * @returns the last result, which the caller must check for a timeout
 */
export async function poll<Value>(
  { timeoutMs, clock, intervalMs = 1000 }: PollOptions,
  read: () => Promise<Value>,
  isDone: (value: Value) => boolean,
): Promise<Value> {
  const deadline = clock.now() + timeoutMs;
  for (let sleeps = 0; ; sleeps += 1) {
    const value = await read();
    if (isDone(value) || clock.now() >= deadline) return value;
    await clock.sleep(typeof intervalMs === 'number' ? intervalMs : intervalMs(sleeps));
  }
}

/** A deadline that several consecutive waits can share. */
export interface DeadlineOptions {
  /** The deadline in milliseconds, on the clock of `now`. */
  readonly endsAt: number;
  readonly intervalMs: number;
  readonly now: () => number;
}

/**
 * Repeats `check` until it returns something other than undefined. Unlike `poll`, this gives up only after an attempt
 * that began past the deadline: if a slow attempt spans the deadline and finds nothing, one more follows.
 * @returns the value, or undefined if the last attempt found none.
 */
export async function pollUntil<Result>(
  { endsAt, intervalMs, now }: DeadlineOptions,
  check: () => Promise<Result | undefined>,
): Promise<Result | undefined> {
  for (;;) {
    const remainingMs = endsAt - now();
    const isLastAttempt = remainingMs <= 0;
    const result = await check();
    if (result !== undefined || isLastAttempt) return result;
    await sleep(Math.min(intervalMs, remainingMs));
  }
}

/**
 * Polls `check`, which returns a reason to keep waiting, or undefined once the condition is met. Errors other than
 * ClusterRefused also count as reasons to wait.
 * @throws WaitTimedOut, ClusterRefused
 */
export async function waitForCondition(options: WaitOptions, check: () => Promise<string | undefined>): Promise<void> {
  const { what, timeoutMs, onWaiting } = options;
  let lastReason: string | undefined;
  const read = async () => {
    const reason = await reasonToWait(check);
    if (reason !== undefined && reason !== lastReason) onWaiting(reason);
    lastReason = reason;
    return reason;
  };
  await poll(options, read, (reason) => reason === undefined);
  if (lastReason === undefined) return;
  throw new WaitTimedOut(
    `${what}: timed out after ${Math.round(timeoutMs / 1000)} s: ${lastReason}; fix the cause, then run this command again to resume`,
  );
}

/** Checks the condition once. @throws ClusterRefused */
export async function isConditionMet(check: () => Promise<string | undefined>): Promise<boolean> {
  return (await reasonToWait(check)) === undefined;
}

function reasonToWait(check: () => Promise<string | undefined>): Promise<string | undefined> {
  return check().catch((error: unknown) => {
    if (error instanceof ClusterRefused) throw error;
    return explain(error);
  });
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
