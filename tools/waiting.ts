/** Polling on the system clock, for the test tools. */

import { poll } from '../app/platform/wait-for-condition.ts';
import { systemClock } from '../cli/project/this-process.ts';

interface WaitOptions {
  readonly timeoutMs: number;
  readonly intervalMs: number;
}

/**
 * Polls until `findProblem` returns undefined. An error from `findProblem` ends the wait.
 * @throws Error with the last problem as its message, after the timeout.
 */
export async function waitWhile(
  { timeoutMs, intervalMs }: WaitOptions,
  findProblem: () => string | undefined | Promise<string | undefined>,
): Promise<void> {
  const options = { timeoutMs, intervalMs: intervalMs, clock: systemClock };
  const read = async () => findProblem();
  const problem = await poll(options, read, (found) => found === undefined);
  if (problem !== undefined) throw new Error(problem);
}

/**
 * Polls until `condition` is true. An error from `condition` ends the wait.
 * @param what names the condition in the timeout error.
 */
export function waitUntil(
  what: string,
  condition: () => boolean | Promise<boolean>,
  options: WaitOptions,
): Promise<void> {
  return waitWhile(options, async () => ((await condition()) ? undefined : `timed out waiting for ${what}`));
}
