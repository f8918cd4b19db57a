/** Schedules the removal of expired and deleted data, so that requests have priority. */

import { performance } from 'node:perf_hooks';
import type { Log } from '../../platform/log/log.ts';
import type { AdminOperations } from './ports.ts';

/** Delay between steps, which gives requests priority. */
const PAUSE_MS = 20;
const CLEANUP_INTERVAL_MS = 60_000;
/**
 * Cleanup is postponed above this event loop utilization. Long requests pause so that other users can be served, and
 * cleanup must not fill those pauses.
 */
const BUSY_UTILIZATION = 0.5;
/** The maximum number of consecutive postponements, so that cleanup still progresses under constant load. */
const POSTPONEMENTS_MAX = 25;

/** @param isBusy whether the event loop was busy since the last call */
export function startCleaning(
  cleaner: Pick<AdminOperations, 'clean'>,
  log: Log,
  isBusy = createBusyCheck(),
): { stop(): void } {
  let timer: NodeJS.Timeout;
  let postponements = 0;
  let isStopped = false;
  const tick = async () => {
    postponements = isBusy() && postponements < POSTPONEMENTS_MAX ? postponements + 1 : 0;
    let pauseMs = CLEANUP_INTERVAL_MS;
    try {
      if (postponements > 0 || (await cleaner.clean())) pauseMs = PAUSE_MS;
    } catch (error) {
      if (!isStopped) log.error({ err: error }, 'failed to clean up deleted and expired records');
    }
    // Reset the measurement, so that this step's time does not count as load.
    isBusy();
    if (!isStopped) timer = setTimeout(tick, pauseMs);
  };
  timer = setTimeout(tick, CLEANUP_INTERVAL_MS);
  return {
    stop: () => {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}

function createBusyCheck(): () => boolean {
  let last = performance.eventLoopUtilization();
  return () => {
    const before = last;
    last = performance.eventLoopUtilization();
    return performance.eventLoopUtilization(last, before).utilization > BUSY_UTILIZATION;
  };
}
