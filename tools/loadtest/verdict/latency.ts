/** Evaluates the latency criterion of a load test. */

import type { Requirement } from '../../../regions/criteria.ts';
import { type Period, percentilesOf } from '../measurements.ts';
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
/** The requests that hash a password once. */
const HASHING_REQUESTS = ['login', 'sign-up'];
/** The time that the limits of those requests allow for scrypt. The rest is what the service may add. */
const SCRYPT_ALLOWANCE_MS = 200;

const isRelativeToScrypt = (name: string, { host }: Evidence) => host !== undefined && HASHING_REQUESTS.includes(name);

export function describeLatencyLimits({ limits }: LatencyCriterion, evidence: Evidence): string {
  const descriptions = Object.entries(limits).map(([name, limit]) => {
    const [prefix, allowanceMs] = isRelativeToScrypt(name, evidence) ? ['scrypt + ', SCRYPT_ALLOWANCE_MS] : ['', 0];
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
  const scrypt = referenceScrypt(evidence, periods);
  const requests = Object.entries(limits).map(([name, limit]) => {
    const histogram = totals.requests.get(name)?.latency;
    const samples = histogram?.totalCount ?? 0;
    const latency = histogram && percentilesOf(histogram);
    const isRelative = isRelativeToScrypt(name, evidence);
    const [baselineMs, allowanceMs] = isRelative ? [scrypt?.ms, SCRYPT_ALLOWANCE_MS] : [0, 0];
    const checks = PERCENTILES.map(([key, percentile]) => {
      const isJudged = latency && baselineMs !== undefined && samples >= samplesNeeded(percentile);
      // Hash times vary, so a login can appear faster than the reference hash.
      const ms = isJudged ? Math.max(0, latency[key] - baselineMs) : undefined;
      return { name, key, ms, excessMs: ms === undefined ? 0 : ms - (limit[key] - allowanceMs) };
    });
    const isJudged = checks.some(({ ms }) => ms !== undefined);
    const values = checks.map(({ ms }) => (ms === undefined ? '–' : formatNumber(ms))).join('/');
    const hasScrypt = isRelative && isJudged;
    const text = `${name} ${hasScrypt ? 'scrypt + ' : ''}${values} ms (n=${formatNumber(samples)})`;
    return { checks, hasScrypt, text };
  });
  const checks = requests.flatMap((request) => request.checks);
  const hasScrypt = scrypt !== undefined && requests.some((request) => request.hasScrypt);
  const scryptText = hasScrypt ? [`scrypt ${formatNumber(scrypt.ms)} ms (mean of ${scrypt.count})`] : [];
  const measured = [...requests.map(({ text }) => text), ...scryptText].join(', ');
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
  const label = hasScrypt ? ['login and sign-up are judged by what they add to one scrypt on this host'] : [];
  return { measured, verdict, reasons: [...reasons, ...label] };
}

/** Returns the mean duration of the reference hashes in these periods, or undefined if there were none. */
function referenceScrypt({ host, measurements, topology }: Evidence, periods: readonly Period[]) {
  const slices = new Set(slicesOf(periods));
  const hashes = host?.hashes.filter(({ at }) => slices.has(Math.floor(at / measurements.sliceSeconds))) ?? [];
  if (hashes.length === 0) return undefined;
  // A rehearsal's instances have priority over this command, so its hashes wait longer than the service's do.
  const time = topology === undefined ? 'elapsedMs' : 'cpuMs';
  return { ms: hashes.reduce((sum, hash) => sum + hash[time], 0) / hashes.length, count: hashes.length };
}
