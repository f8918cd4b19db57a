/** Evaluates the load test criteria for the number of users: stored accounts, and concurrent users. */

import { IDLE_REQUEST, SEEDED_AUDIT_REQUEST, SESSION_REQUEST } from '../../../app/loadtest/plan.ts';
import { countRequests } from '../measurements.ts';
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

/** After the load, the generators read a random sample of the seeded accounts. A wrong response is a lost account. */
export function judgeAccounts(count: number, { seededAccounts, scale, measurements }: Evidence): Judgment {
  if (seededAccounts === 0) return notMeasurable('this target is not seeded');
  const { ok, wrong } = countRequests(measurements.totals(), [SEEDED_AUDIT_REQUEST]);
  const measured = `${formatNumber(seededAccounts)} seeded, ${wrong} of ${ok + wrong} sampled accounts lost`;
  if (wrong > 0) return { measured, verdict: 'fail', reasons: ['seeded accounts were lost'] };
  const needed = Math.round(count * Math.min(1, scale));
  if (seededAccounts < needed) return notMeasurable(`this scale needs --accounts ${needed}`, measured);
  if (ok === 0) return notMeasurable('no seeded account could be read after the load', measured);
  return { measured, verdict: 'pass', reasons: [] };
}

/** A check of a held connection fails if its request fails, or if it needs a new connection. */
export function judgeConcurrency(evidence: Evidence): Judgment {
  const { connections, measurements } = evidence;
  if (connections === undefined) return notMeasurable('only the default mix holds connections');
  const periods = faultFreePeriods(evidence, 'sustained', 'burst');
  if (periods.length === 0) return notMeasurable(NO_FAULT_FREE_PERIOD);
  const runSlices = slicesOf(evidence.periods).length;
  // Each connection is checked once more after the last step.
  const finalSlices = evidence.periods.at(-1)?.isFaultFree ? measurements.slicesFrom(runSlices) : [];
  const totals = measurements.totals([...slicesOf(periods), ...finalSlices]);
  const kinds = [
    { label: 'active sessions', held: connections.sessions, ...countRequests(totals, [SESSION_REQUEST]) },
    { label: 'idle connections', held: connections.idle, ...countRequests(totals, [IDLE_REQUEST]) },
  ];
  const measured = kinds
    .map(({ label, held, errors, count }) => `${formatNumber(held)} ${label} (${errors} of ${count} checks failed)`)
    .join(', ');
  if (kinds.some(({ held, count }) => count < held))
    return notMeasurable('not every connection was checked under the full load without a fault', measured);
  const seconds = secondsOf(periods, evidence);
  return decideVerdict({
    measured,
    periods,
    problems: kinds.map(({ label, errorPercent }) => errorPercent > FAILED_PERCENT_MAX && `${label} failed`),
    limitations: [seconds < connections.idleSeconds && `idle for ${seconds} s of ${connections.idleSeconds} s`],
  });
}
