/** Logs a node's metrics every minute, and updates the last-seen time on its volume. */

import type { Log } from '../../../platform/log/log.ts';
import { eachMinute } from './each-minute.ts';
import type { Observer } from './observer.ts';
import { createDeltaTracker } from './peer-metrics.ts';

interface ReportOptions {
  readonly observer: Observer;
  readonly log: Log;
  /** Records on the volume that the node is currently a cluster member. */
  readonly markSeen: () => Promise<void>;
  /** @default 60,000 */
  readonly intervalMs?: number;
}

/**
 * Reports immediately and then every minute. Metrics are written as a log line, like all dashboard data. Failing checks
 * are logged whenever they change.
 * @returns a function that stops the reports.
 */
export function logEachMinute({ observer, log, markSeen, intervalMs }: ReportOptions): () => void {
  let previouslyFailing: string | undefined;
  const increaseSinceLastReport = createDeltaTracker();
  const report = async () => {
    const [health, metrics] = await Promise.all([observer.health(), observer.metrics()]);
    // `notKept` holds a cumulative count of dropped hints for each target node. Log the increases, so that each dropped
    // hint is reported once.
    const newlyDroppedHints =
      metrics.cassandra === null ? {} : increaseSinceLastReport(metrics.cassandra.hints.notKept);
    // In the log format, `well` means healthy and `figures` holds the metrics.
    log.info({ well: health.well, figures: { ...metrics, hintsNotKept: newlyDroppedHints } }, 'figures');
    const failing = health.checks.filter(({ well }) => !well);
    const failingNames = failing.map(({ check }) => check).join();
    // A check that fails without giving a reason is logged as `CHECK: no`.
    if (previouslyFailing !== failingNames && failing.length > 0)
      log.warn({ unwell: failing.map(({ check, why }) => `${check}: ${why ?? 'no'}`) }, 'the node is unhealthy');
    if (previouslyFailing !== failingNames && failing.length === 0) log.info('the node is healthy');
    previouslyFailing = failingNames;
    if (health.member) await markSeen();
  };
  return eachMinute(report, {
    intervalMs,
    onError: (error) => log.error({ err: error }, 'the health report failed'),
  });
}
