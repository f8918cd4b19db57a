/**
 * Evaluates the load test criteria for request rates, errors and replication lag. It uses the periods of the
 * run that had the full load and no injected fault.
 */

import { createHistogram, percentileMs, recordMs } from '../../../app/loadtest/histograms.ts';
import type { ScenarioName } from '../../../app/loadtest/plan.ts';
import { criteriaOf, type Requirement, type Traffic } from '../../../regions/criteria.ts';
import { countRequests, percentilesOf } from '../measurements.ts';
import { formatDuration } from '../options.ts';
import {
  decideVerdict,
  type Evidence,
  FAILED_PERCENT_MAX,
  faultFreePeriods,
  formatNumber,
  type Judgment,
  NO_FAULT_FREE_PERIOD,
  notMeasurable,
  secondsOf,
  slicesOf,
} from './evidence.ts';
import { samplesNeeded } from './samples.ts';

const LAG_PERCENTILES = [
  ['p50', 50],
  ['p99', 99],
  ['p999', 99.9],
] as const;

/** For each kind of traffic, the scenarios that generate it and the requests that are measured. */
const TRAFFIC: Record<Traffic, { scenarios: readonly ScenarioName[]; requests: readonly string[] }> = {
  'sign-up': { scenarios: ['sign-up'], requests: ['sign-up', 'email', 'verify'] },
  login: { scenarios: ['login'], requests: ['login'] },
  certificate: { scenarios: ['certificate'], requests: ['certificate'] },
  poll: { scenarios: ['poll'], requests: ['poll'] },
  'sync-token': { scenarios: ['sync-returning', 'sign-up'], requests: ['sync-token.new', 'sync-token.returning'] },
};

/**
 * Returns whether any kind of traffic was planned below its required rate, multiplied by `scale` (the fraction of the
 * full load). The cause can be a custom traffic mix, the soak profile, or a service that the system under test lacks.
 */
export function isLighterLoad({ periods, scale, skipped }: Evidence): boolean {
  const rates = periods.find(({ step }) => step.kind === 'sustained')?.step.rates ?? {};
  return criteriaOf('rate').some(({ traffic, perSecond }) => {
    const supportedScenarios = TRAFFIC[traffic].scenarios.filter((name) => !skipped.includes(name));
    return supportedScenarios.reduce((sum, name) => sum + (rates[name] ?? 0), 0) < 0.999 * perSecond * scale;
  });
}

export function judgeRate(criterion: Requirement & { kind: 'rate' }, evidence: Evidence): Judgment {
  const { measurements, scale, skipped, isSoak } = evidence;
  const { scenarios, requests } = TRAFFIC[criterion.traffic];
  if (scenarios.some((name) => skipped.includes(name))) return notMeasurable('the target does not have this service');
  const measure = (kind: 'sustained' | 'burst', required: { perSecond: number; minutes: number }) => {
    const periods = faultFreePeriods(evidence, kind);
    const seconds = secondsOf(periods, evidence);
    const totals = measurements.totals(slicesOf(periods));
    const { count, errors, errorPercent } = countRequests(totals, requests);
    // Count each sign-up once, without its `email` and `verify` requests.
    const { ok } = countRequests(totals, criterion.traffic === 'sign-up' ? ['sign-up'] : requests);
    const plannedRate = scenarios.reduce((sum, name) => sum + (periods[0]?.step.rates[name] ?? 0), 0);
    return {
      periods,
      // Whether this traffic was sent at the required rate. The factor 0.999 allows for rounding.
      isSent: count > 0 && plannedRate >= 0.999 * required.perSecond * scale,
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
  return decideVerdict({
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
 * The failure rate is measured at full load without faults. An incorrect (`wrong`) response fails the criterion at any
 * time, even if the generator was behind schedule.
 */
export function judgeErrors({ failedPercentMax }: Requirement & { kind: 'errors' }, evidence: Evidence): Judgment {
  const { measurements } = evidence;
  const periods = faultFreePeriods(evidence, 'sustained', 'burst');
  const { count, errors, errorPercent } = countRequests(measurements.totals(slicesOf(periods)));
  const runTotals = measurements.totals();
  const { wrong } = countRequests(runTotals, [...runTotals.requests.keys()]);
  const measured = `${formatNumber(errorPercent)} % of ${formatNumber(count)} requests failed, ${wrong} wrong`;
  if (wrong > 0) return { measured, verdict: 'fail', reasons: [`${wrong} wrong responses`] };
  if (count === 0) return notMeasurable(periods.length === 0 ? NO_FAULT_FREE_PERIOD : 'no request was sent');
  return decideVerdict({
    measured,
    periods,
    problems: [errorPercent > failedPercentMax && `${errors} requests failed`],
    limitations: [count * failedPercentMax < 100 && `too few requests to resolve ${failedPercentMax} %`],
  });
}

/** Returns the replication lag for each direction between regions, at full load without faults. */
export function lagByDirection(evidence: Evidence) {
  const slices = new Set(slicesOf(faultFreePeriods(evidence, 'sustained', 'burst')));
  const samples = evidence.lag.filter(({ at }) => slices.has(Math.floor(at / evidence.measurements.sliceSeconds)));
  return [...Map.groupBy(samples, ({ from, to }) => `${from} ${to}`).values()].flatMap((directionSamples) => {
    const histogram = createHistogram();
    for (const { ms } of directionSamples) recordMs(histogram, ms);
    const first = directionSamples[0];
    const percentiles = percentilesOf(histogram);
    if (first === undefined || percentiles === null) return [];
    return {
      from: first.from,
      to: first.to,
      samples: directionSamples.length,
      ...percentiles,
      p999: percentileMs(histogram, 99.9),
    };
  });
}

/** MySQL replicates in one direction, and Cassandra in both. */
export function replicationDirections({ topology }: Evidence): number {
  return topology?.mysqlClass ? 1 : 2;
}

export function judgeLag(limits: Requirement & { kind: 'lag' }, evidence: Evidence): Judgment {
  if ((evidence.topology?.regions ?? 1) < 2) return notMeasurable('it needs an environment with two regions');
  const directions = lagByDirection(evidence);
  if (directions.length < replicationDirections(evidence))
    return notMeasurable('the probe has no samples without a fault in each direction');
  const periods = faultFreePeriods(evidence, 'sustained', 'burst');
  // Expect one sample per second. There are fewer if a deploy or a scale-in terminated the probe's instance.
  const seconds = secondsOf(periods, evidence);
  const probedSeconds = Math.min(...directions.map(({ samples }) => samples));
  const judged = LAG_PERCENTILES.filter(([, percentile]) => probedSeconds >= samplesNeeded(percentile));
  const unjudged = LAG_PERCENTILES.slice(judged.length).map(([, percentile]) => percentile);
  const summaries = directions.map((lag) => {
    const values = [...judged.map(([key]) => formatNumber(lag[key])), ...unjudged.map(() => '–')];
    return `to ${lag.to} ${values.join('/')} ms (n=${formatNumber(lag.samples)})`;
  });
  const needs = unjudged.map((percentile) => `p${percentile} needs ${formatDuration(samplesNeeded(percentile))}`);
  const tooFewSamples = `too few samples: ${needs.join(', ')} without a fault`;
  if (judged.length === 0) return notMeasurable(tooFewSamples, summaries.join(', '));
  return decideVerdict({
    measured: summaries.join(', '),
    periods,
    limitations: [
      probedSeconds < 0.9 * seconds && `probed for ${formatDuration(probedSeconds)} of ${formatDuration(seconds)}`,
      unjudged.length > 0 && tooFewSamples,
    ],
    problems: directions.map((lag) => judged.some(([key]) => lag[key] > limits[key]) && `too slow to ${lag.to}`),
  });
}
