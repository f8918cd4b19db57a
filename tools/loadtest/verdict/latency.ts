/** Evaluates the latency criterion of a load test. */

import type { Requirement } from '../../../regions/criteria.ts';
import { percentilesOf } from '../measurements.ts';
import { baselineOf, measureBaseline } from './baselines.ts';
import {
  decideVerdict,
  type Evidence,
  faultFreePeriods,
  formatNumber,
  type Judgment,
  NO_FAULT_FREE_PERIOD,
  notMeasurable,
  secondsOf,
  slicesOf,
} from './evidence.ts';
import { describeShortRun, samplesNeeded } from './samples.ts';

type LatencyCriterion = Requirement & { kind: 'latency' };

const PERCENTILES = [
  ['p50', 50],
  ['p95', 95],
  ['p99', 99],
] as const;

export function describeLatencyLimits({ limits }: LatencyCriterion, evidence: Evidence): string {
  const descriptions = Object.entries(limits).map(([name, limit]) => {
    const baseline = baselineOf(name, evidence);
    const [prefix, allowanceMs] = baseline ? [`${baseline.name} + `, baseline.allowanceMs] : ['', 0];
    return `${name} ${prefix}${PERCENTILES.map(([key]) => formatNumber(limit[key] - allowanceMs)).join('/')}`;
  });
  return `p50/p95/p99: ${descriptions.join(', ')} ms`;
}

/**
 * Evaluates latency during the sustained load only, because requests may queue during a burst. Latency is measured from
 * the scheduled start, so it includes any delay of the load generator. If that delay could account for every exceeded
 * limit, the verdict is `invalid` instead of `fail`.
 */
export function judgeLatency({ limits }: LatencyCriterion, evidence: Evidence): Judgment {
  const { measurements } = evidence;
  const periods = faultFreePeriods(evidence, 'sustained');
  if (periods.length === 0) return notMeasurable(NO_FAULT_FREE_PERIOD);
  const totals = measurements.totals(slicesOf(periods));
  const startDelay = percentilesOf(totals.lateness);
  const requests = Object.entries(limits).map(([name, limit]) => {
    const histogram = totals.requests.get(name)?.latency;
    const samples = histogram?.totalCount ?? 0;
    const latency = histogram && percentilesOf(histogram);
    const baseline = baselineOf(name, evidence);
    const baselineTime = baseline && measureBaseline(baseline, evidence, periods);
    const [baselineMs, allowanceMs] = baseline ? [baselineTime?.ms, baseline.allowanceMs] : [0, 0];
    const checks = PERCENTILES.map(([key, percentile]) => {
      const isJudged = latency && baselineMs !== undefined && samples >= samplesNeeded(percentile);
      // Hash times vary, so a login can appear faster than the reference hash.
      const ms = isJudged ? Math.max(0, latency[key] - baselineMs) : undefined;
      return { name, key, ms, excessMs: ms === undefined ? 0 : ms - (limit[key] - allowanceMs) };
    });
    const isJudged = checks.some(({ ms }) => ms !== undefined);
    const values = checks.map(({ ms }) => (ms === undefined ? '–' : formatNumber(ms))).join('/');
    const usedBaseline = isJudged && baseline && baselineTime ? { ...baseline, ...baselineTime } : undefined;
    const prefix = usedBaseline ? `${usedBaseline.name} + ` : '';
    return { checks, usedBaseline, text: `${name} ${prefix}${values} ms (n=${formatNumber(samples)})` };
  });
  const checks = requests.flatMap((request) => request.checks);
  const usedBaselines = requests.flatMap(({ usedBaseline }) => usedBaseline ?? []);
  const measured = [...new Set([...requests, ...usedBaselines].map(({ text }) => text))].join(', ');
  const steps = [...new Set(evidence.periods.map(({ step }) => step))];
  const shortRun = describeShortRun(steps, secondsOf(periods, evidence));
  const unjudged = checks.filter(({ ms }) => ms === undefined);
  if (unjudged.length === checks.length) return notMeasurable(shortRun || 'too few requests succeeded', measured);

  const list = (selected: typeof checks) =>
    [...Map.groupBy(selected, ({ name }) => name)]
      .map(([name, group]) => `${name} ${group.map(({ key }) => key).join('/')}`)
      .join(', ');
  const violations = checks.filter(({ excessMs }) => excessMs > 0);
  const { verdict, reasons } = decideVerdict({
    measured,
    periods,
    problems: [violations.length > 0 && `${list(violations)} over the limit`],
    limitations: [unjudged.length > 0 && `too few samples for ${list(unjudged)}`, shortRun],
  });
  const isExplained = violations.every(({ key, excessMs }) => excessMs <= (startDelay?.[key] ?? 0));
  if (verdict === 'fail' && isExplained)
    return { measured, verdict: 'invalid', reasons: [`${reasons}, but the generator's own delay could explain it`] };
  return { measured, verdict, reasons: [...reasons, ...new Set(usedBaselines.map(({ label }) => label))] };
}
