/**
 * Merges the results of all load generators, which report in fixed time slices. Also groups the slices into periods
 * during which neither the load nor the injected faults change.
 */

import { createHistogram, type Histogram, mergeEncodedHistogram, percentileMs } from '../../app/loadtest/histograms.ts';
import { CHECK_REQUESTS, type SliceLine, type Step } from '../../app/loadtest/plan.ts';
import type { InjectedFault } from './faults.ts';
import type { LoadTestResult, Percentiles, StepSummary, Timeline } from './result.ts';

/**
 * The p99 limit on lateness, the delay between a scenario's scheduled and actual start. Above the limit, the load
 * generator counts as overloaded and the period is invalid. Lateness below the limit is included in the measured
 * latency, so it cannot make a slow service pass.
 */
const LATENESS_P99_MS_MAX = 50;
/** At this average CPU utilization, requests on a local target mostly wait for a core, and the period is invalid. */
const HOST_BUSY_PERCENT_MAX = 90;
/** A fault may also affect requests that were scheduled up to this long before it. */
const BEFORE_FAULT_SECONDS = 2;
/** How long the service counts as recovering after a fault has ended. */
const RECOVERY_SECONDS = 60;
const ERRORS_MAX = 100;

/** `failed` counts unavailability (such as 5xx or a timeout), and `wrong` counts incorrect responses. */
export interface RequestTotals {
  ok: number;
  failed: number;
  wrong: number;
  readonly latency: Histogram;
}

/** Sums over several slices. `due` (scheduled), `completed` and `dropped` count scenarios. */
export interface Totals {
  due: number;
  completed: number;
  dropped: number;
  readonly lateness: Histogram;
  /** The hop latency between the public HTTP service and the signing service. */
  readonly hop: Histogram;
  readonly requests: Map<string, RequestTotals>;
}

export interface Period {
  readonly name: string;
  readonly step: Step;
  /** True if no fault is active or has recently ended. */
  readonly isFaultFree: boolean;
  readonly slices: readonly number[];
  /** The average CPU utilization of this host, or null if the target runs elsewhere. */
  readonly hostBusyPercent: number | null;
  readonly invalidReason: string | null;
}

export type Measurements = ReturnType<typeof createMeasurements>;

export function createMeasurements(sliceSeconds: number) {
  const lines = new Map<number, SliceLine[]>();
  return {
    sliceSeconds,
    add: (line: SliceLine): void => void lines.getOrInsertComputed(line.index, () => []).push(line),
    /** Sums the given slices. The default is all slices, including those after the last step. */
    totals: (slices: Iterable<number> = lines.keys()): Totals =>
      sumSlices([...slices].flatMap((slice) => lines.get(slice) ?? [])),
    slicesFrom: (first: number): readonly number[] => [...lines.keys()].filter((slice) => slice >= first),
    /** Returns the first errors of the given slices, in time order. */
    errorsIn: (slices: readonly number[]): NonNullable<StepSummary['errors']> =>
      slices
        .flatMap((slice) => lines.get(slice) ?? [])
        .flatMap(({ index, errors }) => errors.map((error) => ({ ...error, at: error.at ?? index * sliceSeconds })))
        .sort((left, right) => left.at - right.at)
        .slice(0, ERRORS_MAX),
    errors: (): LoadTestResult['errors'] => {
      const allErrors = [...lines.values()].flat().flatMap(({ errors }) => errors);
      return [...Map.groupBy(allErrors, ({ request, error }) => `${request} ${error}`).values()]
        .flatMap((duplicates) =>
          duplicates.slice(0, 1).map(({ request, error }) => ({
            request,
            error,
            count: duplicates.reduce((sum, { count }) => sum + count, 0),
          })),
        )
        .sort((left, right) => right.count - left.count)
        .slice(0, ERRORS_MAX);
    },
  };
}

function sumSlices(lines: readonly SliceLine[]): Totals {
  const histograms = { lateness: createHistogram(), hop: createHistogram() };
  const totals: Totals = { due: 0, completed: 0, dropped: 0, ...histograms, requests: new Map() };
  for (const line of lines) {
    for (const count of ['due', 'completed', 'dropped'] as const) totals[count] += line[count];
    mergeEncodedHistogram(totals.lateness, line.lateness);
    mergeEncodedHistogram(totals.hop, line.hop);
    for (const { name, ...reported } of line.requests) {
      const request = totals.requests.getOrInsertComputed(name, () => ({
        ok: 0,
        failed: 0,
        wrong: 0,
        latency: createHistogram(),
      }));
      for (const count of ['ok', 'failed', 'wrong'] as const) request[count] += reported[count];
      mergeEncodedHistogram(request.latency, reported.latency);
    }
  }
  return totals;
}

/** Sums the counts of the named requests. The default is all requests of the traffic mix. */
export function countRequests({ requests }: Totals, names?: readonly string[]) {
  const selected = [...requests].filter(([name]) => names?.includes(name) ?? !CHECK_REQUESTS.includes(name));
  const sumOutcome = (count: 'ok' | 'failed' | 'wrong') =>
    selected.reduce((total, [, stats]) => total + stats[count], 0);
  const ok = sumOutcome('ok');
  const errors = sumOutcome('failed') + sumOutcome('wrong');
  return {
    ok,
    errors,
    wrong: sumOutcome('wrong'),
    count: ok + errors,
    errorPercent: errors && (100 * errors) / (ok + errors),
  };
}

export function percentilesOf(histogram: Histogram): Percentiles | null {
  if (histogram.totalCount === 0) return null;
  const valueAt = (percentile: number) => percentileMs(histogram, percentile);
  return { p50: valueAt(50), p95: valueAt(95), p99: valueAt(99), max: valueAt(100) };
}

/** @param hostBusyPercents this host's CPU utilization in each slice, if the target runs on this host. */
export function splitIntoPeriods(
  measurements: Measurements,
  steps: readonly Step[],
  faults: readonly InjectedFault[],
  hostBusyPercents?: readonly number[],
): Period[] {
  const { sliceSeconds } = measurements;
  const periods: { name: string; step: Step; isFaultFree: boolean; slices: number[] }[] = [];
  const stepOfSlice = steps.flatMap((step) => Array<Step>(step.seconds / sliceSeconds).fill(step));
  for (const [slice, step] of stepOfSlice.entries()) {
    const states = faults.flatMap((fault) => faultState(fault, slice, sliceSeconds) ?? []);
    const name = [step.name, ...states].join(', ');
    const last = periods.at(-1);
    if (last?.name === name) last.slices.push(slice);
    else periods.push({ name, step, isFaultFree: states.length === 0, slices: [slice] });
  }
  return periods.map((period) => {
    const busySum = hostBusyPercents && period.slices.reduce((sum, slice) => sum + (hostBusyPercents[slice] ?? 0), 0);
    const hostBusyPercent = busySum === undefined ? null : Math.round(busySum / period.slices.length);
    const measured = { ...period, hostBusyPercent };
    return { ...measured, invalidReason: whyInvalid(measured, measurements.totals(period.slices)) };
  });
}

/** Labels a slice as "during" or "after" a fault. Returns undefined if the fault cannot have affected the slice. */
export function faultState({ name, startsAt, endsAt }: InjectedFault, slice: number, sliceSeconds: number) {
  const sliceStart = slice * sliceSeconds;
  if (sliceStart + sliceSeconds <= startsAt - BEFORE_FAULT_SECONDS) return undefined;
  if (endsAt === null || sliceStart < endsAt) return `during ${name}`;
  return sliceStart < endsAt + RECOVERY_SECONDS ? `after ${name}` : undefined;
}

function whyInvalid(period: Omit<Period, 'invalidReason'>, { due, dropped, lateness }: Totals): string | null {
  const { step, isFaultFree, hostBusyPercent } = period;
  // A warm-up without a fault is not evaluated.
  if (step.kind === 'warm-up' && isFaultFree) return null;
  if (dropped > 0) return `the generator could not start ${dropped} of ${due} scenarios`;
  // A fault is judged by errors, not by latency. A busy host can add errors, but cannot hide any.
  if (!isFaultFree) return null;
  if (hostBusyPercent !== null && hostBusyPercent >= HOST_BUSY_PERCENT_MAX)
    return `the host was saturated: its CPUs were ${hostBusyPercent} % busy, allowed: below ${HOST_BUSY_PERCENT_MAX} %`;
  const ms = Math.round(percentileMs(lateness, 99));
  if (ms <= LATENESS_P99_MS_MAX) return null;
  return `the generator started 1 % of scenarios ${ms} ms or more late, allowed: ${LATENESS_P99_MS_MAX} ms`;
}

export function summarizePeriod(measurements: Measurements, period: Period): StepSummary {
  const { name, slices, hostBusyPercent, invalidReason } = period;
  const { sliceSeconds } = measurements;
  const seconds = slices.length * sliceSeconds;
  const requests = [...measurements.totals(slices).requests].map(([request, { ok, failed, wrong, latency }]) => {
    const count = ok + failed + wrong;
    return { name: request, count, perSecond: count / seconds, failed, wrong, latency: percentilesOf(latency) };
  });
  requests.sort((left, right) => right.count - left.count);
  const startsAt = (slices[0] ?? 0) * sliceSeconds;
  return { name, startsAt, seconds, hostBusyPercent, invalidReason, requests, errors: measurements.errorsIn(slices) };
}

export function buildTimeline(measurements: Measurements, periods: readonly Period[]): Timeline {
  const { sliceSeconds } = measurements;
  const points = periods.flatMap(({ slices }) =>
    slices.map((slice) => {
      const { due, completed, lateness, requests } = measurements.totals([slice]);
      const byName = [...requests].map(
        ([name, { ok, failed, wrong, latency }]) =>
          [name, { count: ok + failed + wrong, errors: failed + wrong, ...percentilesOf(latency) }] as const,
      );
      return { at: slice * sliceSeconds, due, completed, lateness: percentilesOf(lateness), requests: new Map(byName) };
    }),
  );
  const names = new Set(points.flatMap(({ requests }) => [...requests.keys()]));
  return {
    at: points.map(({ at }) => at),
    duePerSecond: points.map(({ due }) => due / sliceSeconds),
    completedPerSecond: points.map(({ completed }) => completed / sliceSeconds),
    latenessP99: points.map(({ lateness }) => lateness?.p99 ?? null),
    requests: [...names].map((name) => {
      const requestPoints = points.map(({ requests }) => requests.get(name));
      const latency = (percentile: 'p50' | 'p95' | 'p99') => requestPoints.map((point) => point?.[percentile] ?? null);
      return {
        name,
        perSecond: requestPoints.map((point) => (point?.count ?? 0) / sliceSeconds),
        errorsPerSecond: requestPoints.map((point) => (point?.errors ?? 0) / sliceSeconds),
        p50: latency('p50'),
        p95: latency('p95'),
        p99: latency('p99'),
      };
    }),
  };
}
