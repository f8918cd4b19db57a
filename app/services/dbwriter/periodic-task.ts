/** Runs a background task at a fixed interval. */

import type { Log } from '../../platform/log/log.ts';
import { StoreUnavailable } from '../../storage/errors.ts';

interface PeriodicTask {
  readonly intervalMs: number;
  /** Should return promptly once the signal is aborted. */
  readonly work: (signal: AbortSignal) => Promise<void>;
  /** Logged when the task throws. StoreUnavailable is not logged, because the next run retries. */
  readonly errorMessage: string;
  readonly log: Log;
}

/** Starts the task. Runs never overlap. @returns a stop function that waits for the current run */
export function startPeriodicTask({ intervalMs, work, errorMessage, log }: PeriodicTask): () => Promise<void> {
  const stopping = new AbortController();
  let running: Promise<void> | undefined;
  const run = async () => {
    try {
      await work(stopping.signal);
    } catch (error) {
      if (!(error instanceof StoreUnavailable)) log.error({ err: error }, errorMessage);
    } finally {
      running = undefined;
    }
  };
  const timer = setInterval(() => {
    running ??= run();
  }, intervalMs);
  timer.unref();
  return async () => {
    stopping.abort();
    clearInterval(timer);
    await running;
  };
}
