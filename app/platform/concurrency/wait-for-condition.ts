/** The wait of operator commands, which reports its progress, outlasts passing errors, and can be resumed. */

import { explain } from '../text/explain.ts';
import { type PollOptions, poll } from './waiting.ts';

/** An error that waiting cannot fix. The message says what to do. */
export class ClusterRefused extends Error {
  override readonly name = 'ClusterRefused';
}

/** The wait timed out. The message names the unmet condition, and rerunning the command resumes from there. */
class WaitTimedOut extends Error {
  override readonly name = 'WaitTimedOut';
}

interface WaitOptions extends PollOptions {
  /** Names the condition in the timeout error, for example `ring-2 in the cluster`. */
  readonly what: string;
  /** Called when waiting begins, and whenever its reason changes. */
  readonly onWaiting: (reason: string) => void;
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
