/** Waiting on the system clock, for tests and their tools. */

import { setTimeout as sleep } from 'node:timers/promises';
import { poll, retry, systemClock } from '../app/platform/concurrency/waiting.ts';

/** The default timeout only has to detect a hang, so it is far longer than a loaded host needs. */
const TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 10;
const RETRY_INTERVAL_MS = 100;

interface WaitOptions {
  readonly timeoutMs?: number;
  readonly intervalMs?: number;
}

/**
 * Polls until `findProblem` returns undefined. An error from `findProblem` ends the wait.
 * @throws Error with the last problem as its message, after the timeout.
 */
export async function waitWhile(
  { timeoutMs = TIMEOUT_MS, intervalMs = POLL_INTERVAL_MS }: WaitOptions,
  findProblem: () => string | undefined | Promise<string | undefined>,
): Promise<void> {
  const read = async () => findProblem();
  const problem = await poll({ timeoutMs, intervalMs, clock: systemClock }, read, (found) => found === undefined);
  if (problem !== undefined) throw new Error(problem);
}

/**
 * Polls until `condition` is true. An error from `condition` ends the wait.
 * @param what names the condition in the timeout error.
 */
export function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  options: WaitOptions = {},
): Promise<void> {
  return waitWhile(options, async () => ((await condition()) ? undefined : `timed out waiting for ${what}`));
}

/** Retries `attempt` until it does not throw, and returns its result. @throws its last error after the timeout. */
export function eventually<Value>(
  attempt: () => Value | Promise<Value>,
  {
    timeoutMs = TIMEOUT_MS,
    intervalMs = RETRY_INTERVAL_MS,
    signal,
  }: WaitOptions & { readonly signal?: AbortSignal } = {},
): Promise<Value> {
  const deadline = Date.now() + timeoutMs;
  return retry(async () => attempt(), {
    shouldRetry: () => Date.now() <= deadline,
    pause: () => sleep(intervalMs, undefined, { signal }),
  });
}
