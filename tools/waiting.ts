/** Polling and retry loops for the test tools. */

import { setTimeout as sleep } from 'node:timers/promises';

interface WaitOptions {
  readonly timeoutMs: number;
  readonly everyMs: number;
}

/**
 * Polls until `findProblem` returns undefined. An error from `findProblem` ends the wait.
 * @throws Error with the last problem as its message, after the timeout.
 */
export async function waitWhile(
  { timeoutMs, everyMs }: WaitOptions,
  findProblem: () => string | undefined | Promise<string | undefined>,
): Promise<void> {
  const deadline = Date.now() + timeoutMs;
  for (let problem = await findProblem(); problem !== undefined; problem = await findProblem()) {
    if (Date.now() > deadline) throw new Error(problem);
    await sleep(everyMs);
  }
}

interface RetryOptions {
  /** Bounds the retries. @param attempt starts at 1 */
  readonly shouldRetry: (error: unknown, attempt: number) => boolean;
  readonly pause: () => Promise<unknown>;
}

/** Repeats `call` until it succeeds. @throws the first error that `shouldRetry` declines. */
export async function retry<Value>(call: () => Promise<Value>, { shouldRetry, pause }: RetryOptions): Promise<Value> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call();
    } catch (error) {
      if (!shouldRetry(error, attempt)) throw error;
      await pause();
    }
  }
}
