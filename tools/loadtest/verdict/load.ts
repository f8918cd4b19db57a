/**
 * Evaluates the load test criteria for request rates, latency, errors and replication lag. It uses the periods of the
 * run that had the full load and no injected fault.
 */

import { createHistogram, percentileMs, recordMs } from '../../../app/loadtest/histograms.ts';
import type { ScenarioName, Step } from '../../../app/loadtest/plan.ts';
import { criteriaOf, type Requirement, type Traffic } from '../../../regions/criteria.ts';
import { countRequests, type Period, percentilesOf } from '../measurements.ts';
import { formatDuration } from '../options.ts';
import {
  conclude,
  type Evidence,
  FAILED_PERCENT_MAX,
  formatNumber,
  type Judgment,
  notMeasurable,
  slicesOf,
} from './evidence.ts';

const NO_FAULT_FREE_PERIOD = 'the full load never ran without an injected fault';
const PERCENTILES = ['p50', 'p95', 'p99'] as const;

/** For each kind of traffic, the scenarios that generate it and the requests that are measured. */
const TRAFFIC: Record<Traffic, { scenarios: readonly ScenarioName[]; requests: readonly string[] }> = {
  'sign-up': { scenarios: ['sign-up'], requests: ['sign-up', 'email', 'verify'] },
  login: { scenarios: ['login'], requests: ['login'] },
  certificate: { scenarios: ['certificate'], requests: ['certificate'] },
  poll: { scenarios: ['poll'], requests: ['poll'] },
  'sync-token': { scenarios: ['sync-returning', 'sign-up'], requests: ['sync-token.new', 'sync-token.returning'] },
};

function faultFreePeriods({ periods }: Evidence, ...kinds: readonly Step['kind'][]): readonly Period[] {
  return periods.filter(({ isFaultFree, step }) => isFaultFree && kinds.includes(step.kind));
}

/**
 * Returns whether any kind of traffic was planned below its required rate at this scale. The cause can be a custom mix,
 * the soak profile, or a service that the target lacks.
 */
export function isLighterLoad({ periods, scale, skipped }: Evidence): boolean {
  const rates = periods.find(({ step }) => step.kind === 'sustained')?.step.rates ?? {};
  return criteriaOf('rate').some(({ traffic, perSecond }) => {
    const sent = TRAFFIC[traffic].scenarios.filter((name) => !skipped.includes(name));
    return sent.reduce((sum, name) => sum + (rates[name] ?? 0), 0) < 0.999 * perSecond * scale;
  });
}

export function judgeRate(criterion: Requirement & { kind: 'rate' }, evidence: Evidence): Judgment {
  const { measurements, scale, skipped, isSoak } = evidence;
  const { scenarios, requests } = TRAFFIC[criterion.traffic];
  if (scenarios.some((name) => skipped.includes(name))) return notMeasurable('the target does not have this service');
  const measure = (kind: 'sustained' | 'burst', required: { perSecond: number; minutes: number }) => {
    const periods = faultFreePeriods(evidence, kind);
    const seconds = slicesOf(periods).length * measurements.sliceSeconds;
    const totals = measurements.totals(slicesOf(periods));
    const { count, errors, errorPercent } = countRequests(totals, requests);
    // Count each sign-up once, without its `email` and `verify` requests.
    const { ok } = countRequests(totals, criterion.traffic === 'sign-up' ? ['sign-up'] : requests);
    const planned = scenarios.reduce((sum, name) => sum + (periods[0]?.step.rates[name] ?? 0), 0);
    return {
      periods,
      isSent: count > 0 && planned >= 0.999 * required.perSecond * scale,
      measured: `${formatNumber(ok / seconds)}/s${kind === 'burst' ? ' in the burst' : ''}`,
      problem: errorPercent > FAILED_PERCENT_MAX && `${errors} of ${count} requests failed in the ${kind} load`,
      limitation:
        seconds < 60 * required.minutes &&
        `${kind} for ${formatDuration(seconds)} of ${formatDuration(60 * required.minutes)}`,
    };
  };
  const sustained = measure('sustained', (isSoak ? criterion.soak : undefined) ?? criterion);
  if (sustained.periods.length === 0) return notMeasurable(NO_FAULT_FREE_PERIOD);
  if (!sustained.isSent) return notMeasurable('the mix sent less than the target at this scale', sustained.measured);
  const burst = criterion.burst && measure('burst', criterion.burst);
  const phases = burst?.isSent ? [sustained, burst] : [sustained];
  return conclude({
    measured: phases.map(({ measured }) => measured).join(', '),
    periods: phases.flatMap(({ periods }) => periods),
    problems: phases.map(({ problem }) => problem),
    limitations: [
      ...phases.map(({ limitation }) => limitation),
      burst?.isSent === false && 'without the burst',
      criterion.soak !== undefined && (isSoak ? 'the soak only' : 'without the soak'),
    ],
  });
}

/**
 * Latency limits apply only to the sustained load, because requests may queue during a burst. The verdict is `invalid`
 * instead of `fail` if the generator's start delay could account for every exceeded limit.
 */
export function judgeLatency({ limits }: Requirement & { kind: 'latency' }, evidence: Evidence): Judgment {
  const periods = faultFreePeriods(evidence, 'sustained');
  if (periods.length === 0) return notMeasurable(NO_FAULT_FREE_PERIOD);
  const totals = evidence.measurements.totals(slicesOf(periods));
  const lateness = percentilesOf(totals.lateness);
  const rows = Object.entries(limits).map(([name, limit]) => {
    const request = totals.requests.get(name);
    return { name, limit, latency: request === undefined ? null : percentilesOf(request.latency) };
  });
  const measured = rows.flatMap(({ name, latency }) =>
    latency === null ? [] : `${name} ${PERCENTILES.map((at) => formatNumber(latency[at])).join('/')}`,
  );
  if (measured.length === 0) return notMeasurable('no request with a latency limit succeeded');
  const misses = rows.flatMap(({ name, limit, latency }) =>
    PERCENTILES.flatMap((at) => {
      const excess = (latency?.[at] ?? 0) - limit[at];
      return excess > 0 ? { name: `${name} ${at}`, isExplained: excess <= (lateness?.[at] ?? 0) } : [];
    }),
  );
  const text = `${misses.map(({ name }) => name).join(', ')} over the limit`;
  const judgment = conclude({
    measured: `${measured.join(', ')} ms`,
    periods,
    problems: [misses.length > 0 && text],
    limitations: rows.map(({ name, latency }) => latency === null && `without ${name}`),
  });
  return judgment.verdict === 'fail' && misses.every(({ isExplained }) => isExplained)
    ? { ...judgment, verdict: 'invalid', reasons: [`${text}, but the generator's own delay could explain it`] }
    : judgment;
}

/**
 * The failure rate is measured at full load without faults. An incorrect (`wrong`) response fails the criterion at any
 * time, even if the generator was behind schedule.
 */
export function judgeErrors({ failedPercentMax }: Requirement & { kind: 'errors' }, evidence: Evidence): Judgment {
  const { measurements } = evidence;
  const periods = faultFreePeriods(evidence, 'sustained', 'burst');
  const { count, errors, errorPercent } = countRequests(measurements.totals(slicesOf(periods)));
  const all = measurements.totals();
  const { wrong } = countRequests(all, [...all.requests.keys()]);
  const measured = `${formatNumber(errorPercent)} % of ${formatNumber(count)} requests failed, ${wrong} wrong`;
  if (wrong > 0) return { measured, verdict: 'fail', reasons: [`${wrong} wrong responses`] };
  if (count === 0) return notMeasurable(periods.length === 0 ? NO_FAULT_FREE_PERIOD : 'no request was sent');
  return conclude({ measured, periods, problems: [errorPercent > failedPercentMax && `${errors} requests failed`] });
}

/** Returns the replication lag for each direction between regions, at full load without faults. */
export function lagByDirection(evidence: Evidence) {
  const slices = new Set(slicesOf(faultFreePeriods(evidence, 'sustained', 'burst')));
  const samples = evidence.lag.filter(({ at }) => slices.has(Math.floor(at / evidence.measurements.sliceSeconds)));
  return [...Map.groupBy(samples, ({ from, to }) => `${from} ${to}`).values()].flatMap((own) => {
    const histogram = createHistogram();
    for (const { ms } of own) recordMs(histogram, ms);
    const [first, percentiles] = [own[0], percentilesOf(histogram)];
    if (first === undefined || percentiles === null) return [];
    return { from: first.from, to: first.to, samples: own.length, ...percentiles, p999: percentileMs(histogram, 99.9) };
  });
}

export function judgeLag(limits: Requirement & { kind: 'lag' }, evidence: Evidence): Judgment {
  if ((evidence.topology?.regions ?? 1) < 2) return notMeasurable('it needs an environment with two regions');
  const directions = lagByDirection(evidence);
  if (directions.length < 2) return notMeasurable('the probe has no samples without a fault in both directions');
  const percentiles = ['p50', 'p99', 'p999'] as const;
  const texts = directions.map((lag) => `to ${lag.to} ${percentiles.map((at) => formatNumber(lag[at])).join('/')}`);
  const periods = faultFreePeriods(evidence, 'sustained', 'burst');
  // Expect one sample per second. There are fewer if a deploy or a scale-in terminated the probe's instance.
  const seconds = slicesOf(periods).length * evidence.measurements.sliceSeconds;
  const probed = Math.min(...directions.map(({ samples }) => samples));
  return conclude({
    measured: `${texts.join(', ')} ms`,
    periods,
    limitations: [probed < 0.9 * seconds && `probed for ${formatDuration(probed)} of ${formatDuration(seconds)}`],
    problems: directions.map((lag) => percentiles.some((at) => lag[at] > limits[at]) && `too slow to ${lag.to}`),
  });
}
