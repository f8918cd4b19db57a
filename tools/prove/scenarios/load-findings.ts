/** Findings about the background load that clients of one region generate during a fault. */

import type { Finding } from '../scenario.ts';
import { FAILED_SHARE_MAX, type Load, summarizeLoad } from '../services/load.ts';

/** Always tolerated, because in a small sample a single failure exceeds the allowed rate. */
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

/** The load uses only valid credentials, so a request may time out but must never be rejected. */
export function loadSafety({ answers }: Pick<Load, 'answers'>, time: Interval, { region, when }: Subject): Finding {
  const own = answers.filter(({ home, askedAt }) => home === region && askedAt >= time.from && askedAt < time.to);
  const served = own.filter(({ ending }) => ending === 'served').length;
  const rejected = own.filter(({ ending }) => ending === 'refused').length;
  return {
    kind: 'safety',
    what: `valid requests of clients of ${region} during "${when}"`,
    found: `${served} served, ${rejected} rejected`,
    holds: served > 0 && rejected === 0,
  };
}

/** `loadSafety`, and the threshold for the share of failed requests. */
export function loadFindings(load: Load, time: Interval, { region, when }: Subject): readonly Finding[] {
  const { asked, failed, endings, msMax } = summarizeLoad(load, time, region);
  const list = Object.entries(endings).map(([ending, count]) => `${count} ${ending}`);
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
