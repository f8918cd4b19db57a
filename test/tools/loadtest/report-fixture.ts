/** Made-up load test results for the report's tests. */

import type { JudgedCriterion, LoadTestResult, Verdict } from '../../../tools/loadtest/result.ts';

/** Name, requests a second, and median latency in ms. */
const REQUESTS = [
  ['status poll', 25, 4],
  ['certificate sign', 2.5, 9],
  ['sync token (returning)', 2.2, 6],
  ['oauth token', 0.8, 11],
  ['login', 0.2, 240],
  ['account keys', 0.2, 18],
  ['sign-up', 0.17, 330],
  ['verify email', 0.17, 35],
  ['sync token (new)', 0.15, 48],
  ['password change', 0.02, 470],
  ['bad assertion (expired)', 0.02, 3],
] as const;

const CRITERIA: readonly (readonly [string, string | null, string, Verdict, string])[] = [
  ['Stored accounts', '20,000', '20,000', 'pass', 'at scale 0.01'],
  ['Idle connections', null, '10,000', 'not-measurable', 'idle connections end at the load balancer'],
  ['Sign-ups', '0.17/s', '0.17/s', 'pass', 'at scale 0.01'],
  ['Logins', '0.2/s', '0.2/s', 'pass', 'at scale 0.01'],
  ['Certificate signing', '2.5/s', '2.5/s', 'pass', 'at scale 0.01'],
  ['Status polls', '25/s', '25/s', 'pass', 'at scale 0.01'],
  ['Latency', 'login 240/410/620 ms', 'login 300/600/1,000 ms', 'pass', 'at scale 0.01'],
  ['Errors', '0.02 %, 0 wrong', 'at most 0.1 %, 0 wrong', 'pass', 'at scale 0.01'],
  ['Replication lag', 'p50 71 ms, p99 180 ms', 'p50 150 ms, p99 1 s', 'pass', 'at scale 0.01'],
  ['Lost zone', 'errors for 20 s, 1.3 %', 'at most 60 s, 1 %', 'fail', '1.3 % of requests failed'],
  ['Lost region', null, 'traffic moves in 120 s', 'not-measurable', 'no region was lost in this run'],
  ['Partition', null, 'hints drain in 15 min', 'not-measurable', 'the regions were not cut in this run'],
];

/** A six-minute run that loses a zone after three minutes. `slowdown` multiplies the latencies. */
export function lostZoneResult({ slowdown = 1, points = 36 } = {}): LoadTestResult {
  const at = Array.from({ length: points }, (_, i) => (i * 360) / points);
  const ramp = (t: number) => Math.min(1, (t + 10) / 60);
  const failing = (t: number) => (t >= 180 && t < 200 ? 0.22 : 0);
  const latency = (ms: number) => ({ p50: ms, p95: ms * 1.7, p99: ms * 2.6, max: ms * 9 });
  const step = (name: string, startsAt: number, seconds: number) => ({
    name,
    startsAt,
    seconds,
    invalidReason: null,
    requests: REQUESTS.map(([name, perSecond, ms]) => ({
      name,
      perSecond,
      count: Math.round(perSecond * seconds),
      wrong: 0,
      latency: latency(ms * slowdown),
      failed: startsAt === 0 ? 0 : Math.round(perSecond * 4.4),
    })),
  });
  return {
    format: 1,
    verdict: 'fail',
    summary: 'fail at scale 0.01: 8 passed, 1 failed, 3 not measurable here',
    scale: 0.01,
    criteria: CRITERIA.map(
      ([name, measured, target, verdict, reason], i): JudgedCriterion => ({
        id: i + 1,
        name,
        measured,
        target,
        verdict,
        reason,
      }),
    ),
    target: 'rehearsal',
    profile: 'sustained',
    startedAt: '2026-03-02T10:15:00.000Z',
    commit: '0123456789abcdef0123456789abcdef01234567',
    seededAccounts: 20_000,
    instances: [
      { role: 'webhead', type: 'c7g.large', count: 3 },
      { role: 'keysigner', type: 'c7g.medium', count: 3 },
    ],
    generators: [{ name: 'i-0abc', cpu: 'AMD EPYC 7R13', scryptMs: 212, rsaSignaturesPerSecond: 1380 }],
    steps: [step('warm-up', 0, 60), step('sustained', 60, 300)],
    timeline: {
      at,
      duePerSecond: at.map((t) => 31 * ramp(t)),
      completedPerSecond: at.map((t) => 31 * ramp(t) * (1 - failing(t))),
      latenessP99: at.map((t) => 1.2 + Math.sin(t)),
      requests: REQUESTS.map(([name, rate, ms], n) => {
        const series = (factor: number) =>
          at.map((t, i) =>
            rate < 0.1 && i % 5 !== 0
              ? null
              : ms * slowdown * factor * (1 + Math.sin(t * (n + 1)) / 8) + failing(t) * 4000 * (factor - 1),
          );
        const perSecond = at.map((t) => rate * ramp(t));
        const errorsPerSecond = at.map((t) => rate * failing(t));
        return { name, perSecond, errorsPerSecond, p50: series(1), p95: series(1.7), p99: series(2.6) };
      }),
    },
    errors: [
      { request: 'status poll', error: '503 errno 201: Service unavailable', count: 110 },
      { request: 'certificate sign', error: 'timeout', count: 11 },
    ],
    faults: [{ name: 'lose-zone us-east-1b', startsAt: 180, endsAt: 300 }],
    cpu: [
      {
        role: 'webhead',
        cores: 0.142,
        needed: { cores: 14.2, instanceType: 'c7g.large', instances: 11, configuredMin: 3, configuredMax: 9 },
      },
      {
        role: 'keysigner',
        cores: 0.007,
        needed: { cores: 0.7, instanceType: 'c7g.medium', instances: 3, configuredMin: 3, configuredMax: 6 },
      },
      { role: 'mail sink', cores: 0.002, needed: null },
    ],
    replicationLag: [
      { from: 'us-east-1', to: 'us-west-2', samples: 300, ...latency(71) },
      { from: 'us-west-2', to: 'us-east-1', samples: 300, ...latency(68) },
    ],
    hop: { via: 'HAProxy', samples: 750, ...latency(0.8) },
    cost: {
      dollarsAMonth: 4480,
      budgetDollarsAMonth: 3500,
      requestsPerSecond: 900,
      groups: [
        { group: 'Instances', dollarsAMonth: 2100 },
        { group: 'Firewall', dollarsAMonth: 1430 },
        { group: 'Network', dollarsAMonth: 950 },
      ],
    },
  };
}

/** A run that ended before it measured anything. */
export function emptyResult(): LoadTestResult {
  return {
    ...lostZoneResult(),
    verdict: 'invalid',
    summary: 'nothing was judged',
    commit: null,
    hop: null,
    cost: null,
    criteria: [],
    instances: [],
    generators: [],
    steps: [],
    errors: [],
    faults: [],
    cpu: [],
    replicationLag: [],
    timeline: { at: [], duePerSecond: [], completedPerSecond: [], latenessP99: [], requests: [] },
  };
}

export const MARKUP = `"'></script><!--<script><injected onclick="x">&amp;`;

/** The same result with `MARKUP` appended to every string. */
export function withMarkup(result: LoadTestResult): LoadTestResult {
  return JSON.parse(JSON.stringify(result), (_, value) => (typeof value === 'string' ? value + MARKUP : value));
}
