/**
 * In-process metrics for alarms and dashboards. They are logged as one line per minute, unless there was no activity.
 */

import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import type { Log } from '../log/log.ts';

const LOG_INTERVAL_MS = 60_000;
/** Longer durations are clamped to this value. */
const MAX_DURATION_MS = 600_000;
const PERCENTILES = [50, 95, 99];

export type Count = (name: string) => void;

/** Metric names must be constants, never client input, to keep their cardinality low. */
export interface Metrics {
  readonly count: Count;
  /** Records a duration. It is reported as `NAME.count`, and as `NAME.p50`, `.p95`, `.p99` and `.max` in ms. */
  measure(name: string, ms: number): void;
  /**
   * Registers a gauge, such as a queue length, that is sampled once a minute. Gauges with the same name are summed.
   * @returns a function that unregisters the gauge
   */
  gauge(name: string, read: () => number): () => void;
  /** Returns all nonzero metrics, and resets the counters and histograms. */
  take(): Readonly<Record<string, number>>;
}

export function createMetrics(): Metrics {
  const counts = new Map<string, number>();
  const durations = new Map<string, RecordableHistogram>();
  const gauges = new Set<{ readonly name: string; readonly read: () => number }>();

  const getHistogram = (name: string) => {
    // Two significant digits: 1,234 ms is recorded as about 1,230.
    return durations.getOrInsertComputed(name, () =>
      createHistogram({ lowest: 1, highest: MAX_DURATION_MS, figures: 2 }),
    );
  };

  return {
    count: (name) => void counts.set(name, (counts.get(name) ?? 0) + 1),
    measure: (name, ms) => getHistogram(name).record(Math.min(MAX_DURATION_MS, Math.max(1, Math.round(ms)))),
    gauge: (name, read) => {
      const gauge = { name, read };
      gauges.add(gauge);
      return () => void gauges.delete(gauge);
    },
    take: () => {
      const snapshot = new Map(counts);
      counts.clear();
      for (const [name, histogram] of durations) {
        if (histogram.count === 0) continue;
        snapshot.set(`${name}.count`, histogram.count);
        for (const percentile of PERCENTILES) snapshot.set(`${name}.p${percentile}`, histogram.percentile(percentile));
        snapshot.set(`${name}.max`, histogram.max);
        histogram.reset();
      }
      for (const { name, read } of gauges) {
        const value = read();
        if (value !== 0) snapshot.set(name, (snapshot.get(name) ?? 0) + value);
      }
      return Object.fromEntries(snapshot);
    },
  };
}

const metricsByLog = new WeakMap<Log, Metrics>();

/** Returns the metrics of the service that owns the logger. Services that share a process keep theirs apart. */
export function metricsOf(log: Log): Metrics {
  return metricsByLog.getOrInsertComputed(log, createMetrics);
}

/** Logs the metrics once a minute. @returns a function that flushes them and stops the timer */
export function logMetrics(log: Log, registry = metricsOf(log), intervalMs = LOG_INTERVAL_MS): () => void {
  const flush = () => {
    const snapshot = registry.take();
    if (Object.keys(snapshot).length > 0) log.info({ figures: snapshot }, 'figures');
  };
  const timer = setInterval(flush, intervalMs);
  timer.unref();
  return () => {
    clearInterval(timer);
    flush();
  };
}
