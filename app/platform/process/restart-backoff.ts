/** Exponential backoff for restarting a process. */

const WAIT_MS_MIN = 100;
const WAIT_MS_MAX = 10_000;
/** A process that ran this long is not in a crash loop, so the backoff resets. */
const HEALTHY_MS = 2000;

/**
 * The delay doubles after each early exit, from 100 ms to 10 s.
 * @returns a function that takes the process's uptime and returns the next delay, both in ms
 */
export function createRestartBackoff(): (uptimeMs: number) => number {
  let waitMs = WAIT_MS_MIN;
  return (uptimeMs) => {
    if (uptimeMs >= HEALTHY_MS) waitMs = WAIT_MS_MIN;
    const wait = waitMs;
    waitMs = Math.min(2 * waitMs, WAIT_MS_MAX);
    return wait;
  };
}
