/**
 * Evaluates the background requests that one region's clients sent during an injected fault. Each finding in the report
 * has a description (`what`), an observed value (`found`) and a pass flag (`holds`).
 */

import type { Finding } from '../scenario.ts';
import { FAILED_SHARE_MAX, type Load, summarizeLoad } from '../services/load.ts';

/**
 * The number of failed requests that is always tolerated. In a small sample, a single failure would exceed the allowed
 * rate.
 */
const FAILED_MAX = 3;

interface Interval {
  readonly from: number;
  readonly to: number;
}

interface Subject {
  /** The clients' home region. */
  readonly region: string;
  /** The name of the fault. */
  readonly when: string;
}

/**
 * Checks that some requests succeeded and none was rejected. The load uses only valid credentials, so a request may
 * time out but must never be rejected.
 */
export function loadSafety({ results }: Pick<Load, 'results'>, time: Interval, { region, when }: Subject): Finding {
  const own = results.filter(({ home, sentAt }) => home === region && sentAt >= time.from && sentAt < time.to);
  const served = own.filter(({ outcome }) => outcome === 'served').length;
  const rejected = own.filter(({ outcome }) => outcome === 'refused').length;
  return {
    kind: 'safety',
    what: `valid requests of clients of ${region} during "${when}"`,
    found: `${served} served, ${rejected} rejected`,
    holds: served > 0 && rejected === 0,
  };
}

/** Checks that no request was rejected, and that the share of failed requests is within the threshold. */
export function loadFindings(load: Load, time: Interval, { region, when }: Subject): readonly Finding[] {
  const { asked, failed, endings, msMax } = summarizeLoad(load, time, region);
  const list = Object.entries(endings).map(([outcome, count]) => `${count} ${outcome}`);
  return [
    loadSafety(load, time, { region, when }),
    {
      kind: 'performance',
      what: `polls, logins and signs in ${region} that failed during "${when}"`,
      found: [`${failed} of ${asked}, slowest ${msMax} ms`, ...list].join('; '),
      holds: failed <= Math.max(FAILED_MAX, asked * FAILED_SHARE_MAX),
    },
  ];
}
