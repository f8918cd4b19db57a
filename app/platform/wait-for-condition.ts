/**
 * Polls until the Cassandra cluster meets a condition, with a timeout and progress reports. Used by the operator CLI.
 */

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

interface WaitOptions {
  /** Names the condition in the timeout error, for example `ring-2 in the cluster`. */
  readonly what: string;
  readonly timeoutMs: number;
  readonly clock: Clock;
  /** Called when waiting begins, and whenever its reason changes. */
  readonly onWaiting: (reason: string) => void;
}

const POLL_MS = 1000;

/**
 * Polls once per second. The callback returns a reason to keep waiting, or undefined once the condition is met. Errors
 * other than ClusterRefused also count as reasons to wait.
 * @throws WaitTimedOut, ClusterRefused
 */
export async function waitForCondition(
  { what, timeoutMs, clock, onWaiting }: WaitOptions,
  check: () => Promise<string | undefined>,
): Promise<void> {
  const deadline = clock.now() + timeoutMs;
  let lastReason: string | undefined;
  for (;;) {
    const reason = await reasonToWait(check);
    if (reason === undefined) return;
    if (clock.now() >= deadline) {
      throw new WaitTimedOut(
        `${what}: timed out after ${Math.round(timeoutMs / 1000)} s: ${reason}; fix the cause, then run this command again to resume`,
      );
    }
    if (reason !== lastReason) onWaiting(reason);
    lastReason = reason;
    await clock.sleep(POLL_MS);
  }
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
