/**
 * Evaluates the background requests that one region's clients sent during an injected fault. Each finding in the report
 * has a description (`what`), an observed value (`found`) and a pass flag (`holds`).
 */

import type { Finding } from '../scenario.ts';
import { failureRuns, type Load, MAX_FAILED_SHARE, summarizeLoad } from '../services/load.ts';

/**
 * The number of failed requests that is always tolerated. In a small sample, a single failure would exceed the allowed
 * rate.
 */
const TOLERATED_FAILURES = 3;

interface Interval {
  readonly from: number;
  readonly to: number;
}

interface Scope {
  /** The clients' home region. */
  readonly region: string;
  /** The name of the fault. */
  readonly when: string;
}

/**
 * Checks that some requests succeeded and none was rejected. The load uses only valid credentials, so a request may
 * time out but must never be rejected.
 */
export function checkNoRejections(load: Pick<Load, 'results'>, interval: Interval, scope: Scope): Finding {
  const results = resultsIn(load, interval, scope);
  const served = results.filter(({ outcome }) => outcome === 'served').length;
  const rejected = results.filter(({ outcome }) => outcome === 'refused').length;
  return {
    kind: 'safety',
    what: `valid requests of clients of ${scope.region} during "${scope.when}"`,
    found: `${served} served, ${rejected} rejected`,
    holds: served > 0 && rejected === 0,
  };
}

/** Checks that no kind of request kept failing. This counts requests, so it holds on a slow host too. */
export function checkNoOutage(load: Pick<Load, 'results' | 'maxInFlight'>, interval: Interval, scope: Scope): Finding {
  const runs = failureRuns(resultsIn(load, interval, scope), load.maxInFlight);
  return {
    kind: 'safety',
    what: `consecutive failures of clients of ${scope.region} during "${scope.when}"`,
    found: runs.map(({ kind, length, limit }) => `${kind} ${length} (at most ${limit})`).join(', '),
    holds: runs.every(({ length, limit }) => length <= limit),
  };
}

function resultsIn({ results }: Pick<Load, 'results'>, { from, to }: Interval, { region }: Scope): Load['results'] {
  return results.filter(({ home, sentAt }) => home === region && sentAt >= from && sentAt < to);
}

/** Checks that there was no rejection and no outage, and that the share of failed requests is within the threshold. */
export function checkLoad(load: Load, interval: Interval, { region, when }: Scope): readonly Finding[] {
  const {
    asked: requestCount,
    failed,
    endings: failuresByOutcome,
    msMax: slowestMs,
  } = summarizeLoad(load, interval, region);
  const failureDescriptions = Object.entries(failuresByOutcome).map(([outcome, count]) => `${count} ${outcome}`);
  return [
    checkNoRejections(load, interval, { region, when }),
    checkNoOutage(load, interval, { region, when }),
    {
      kind: 'performance',
      what: `polls, logins and signs in ${region} that failed during "${when}"`,
      found: [`${failed} of ${requestCount}, slowest ${slowestMs} ms`, ...failureDescriptions].join('; '),
      holds: failed <= Math.max(TOLERATED_FAILURES, requestCount * MAX_FAILED_SHARE),
    },
  ];
}
