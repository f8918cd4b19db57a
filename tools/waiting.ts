/** The polling loop for the test tools. */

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
