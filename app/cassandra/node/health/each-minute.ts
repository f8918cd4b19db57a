/** Runs a periodic task without overlapping runs. */

import { MINUTE_MS } from '../../../platform/durations.ts';

interface EachMinuteOptions {
  /** @default 60,000 */
  readonly intervalMs?: number | undefined;
  readonly onError: (error: unknown) => void;
}

/**
 * Runs `work` immediately and then every minute. Skips a tick if the previous run has not finished.
 * @returns a function that stops the timer.
 */
export function eachMinute(
  work: () => Promise<void>,
  { intervalMs = MINUTE_MS, onError }: EachMinuteOptions,
): () => void {
  let isRunning = false;
  const tick = () => {
    if (isRunning) return;
    isRunning = true;
    work()
      .catch(onError)
      .finally(() => {
        isRunning = false;
      });
  };
  tick();
  const timer = setInterval(tick, intervalMs);
  return () => clearInterval(timer);
}
