/** The verdict on made-up runs of 5 minutes: what generators would report goes through the real merging and judging. */

import { describe, expect, test } from '@jest/globals';
import { createRecorder, type Recorder } from '../../../app/loadtest/recorder.ts';
import { createMeasurements, splitIntoPeriods, summarizePeriod } from '../../../tools/loadtest/measurements.ts';
import { type LoadOptions, planSteps } from '../../../tools/loadtest/profiles.ts';
import { resultLines } from '../../../tools/loadtest/terminal.ts';
import type { Evidence } from '../../../tools/loadtest/verdict/evidence.ts';
import { judgeRun } from '../../../tools/loadtest/verdict/judge.ts';
import { describeShortRun } from '../../../tools/loadtest/verdict/samples.ts';

const HEALTHY_MS = { poll: 2, certificate: 5, login: 250, 'sign-up': 350, 'sync-token.returning': 5 };
const CONNECTIONS = { sessions: 10, pollSeconds: 5, idle: 100, idleSeconds: 45 };
const FAILED = { kind: 'failed', text: 'status 503' } as const;
const COST = { dollarsAMonth: 3000, budgetDollarsAMonth: 3500, requestsPerSecond: 900, groups: [] };
const lagOf = (ms: (at: number) => object) =>
  Array.from({ length: 300 }, (_, at) => [
    { at, from: 'east', to: 'west', ms: 50, ...ms(at) },
    { at, from: 'west', to: 'east', ms: 50 },
  ]).flat();

type Also = (recorder: Recorder) => void;
type Changes = Partial<Evidence> & {
  also?: Also | undefined;
  load?: Partial<LoadOptions>;
  /** Overrides the latency of requests. Null sends none. */
  ms?: Record<string, number | null>;
};

/** One request of each kind a second, and what `also` records. The warm-up ends at 75 s. */
function judge({ also, load, ms, ...changes }: Changes = {}) {
  const { steps, sliceSeconds } = planSteps({ profile: 'sustained', scale: 0.01, seconds: 300, ...load });
  const measurements = createMeasurements(sliceSeconds);
  const first = createRecorder(sliceSeconds);
  const second = createRecorder(sliceSeconds);
  for (let at = 0; at < 300_000; at += 1000) {
    first.started(at, 1);
    const latencies = { ...HEALTHY_MS, 'active-session': 2, 'idle-connection': 1, ...ms };
    for (const [name, latency] of Object.entries(latencies)) if (latency !== null) first.succeeded(at, name, latency);
  }
  first.succeeded(300_000, 'audit', 2);
  first.succeeded(300_000, 'audit.seeded', 2);
  also?.(second);
  for (const line of [...first.take(), ...second.take()]) measurements.add(line);
  const faults = changes.faults ?? [];
  const periods = splitIntoPeriods(measurements, steps, faults, changes.host?.busyPercents);
  const result = judgeRun({
    scale: 0.01,
    isSoak: false,
    skipped: [],
    seededAccounts: 20_000,
    lag: lagOf(() => ({})),
    cost: COST,
    topology: { regions: 2, hasWitness: false },
    measurements,
    faults,
    periods,
    connections: CONNECTIONS,
    host: undefined,
    ...changes,
  });
  return {
    ...result,
    steps: periods.map((period) => summarizePeriod(measurements, period)),
    of: (id: number) => result.criteria.find((criterion) => criterion.id === id),
  };
}

const times = (count: number, record: Also) => (recorder: Recorder) => {
  for (let n = 0; n < count; n += 1) record(recorder);
};

describe('without faults', () => {
  test('a scaled run passes at its scale, and says what it left out', () => {
    const run = judge();
    expect(run.summary).toBe('pass at scale 0.01: 11 passed, 8 not measurable here');
    expect(run.of(4)).toEqual({
      id: 4,
      name: 'logins',
      measured: '1/s',
      target: '20/s for 30 min, 60/s for 5 min',
      verdict: 'pass',
      reason: 'at scale 0.01; sustained for 3.8 min of 30 min; without the burst',
    });
    expect(run.criteria.filter(({ verdict, reason }) => verdict === 'not-measurable' && reason === '')).toEqual([]);
  });

  test('percentiles come from the merged histograms: one slow generator fails the run', () => {
    const run = judge({ also: times(75, (recorder) => recorder.succeeded(100_000, 'poll', 500)) });
    expect(run.of(7)).toMatchObject({ verdict: 'fail', reason: 'poll p95/p99 over the limit' });
    expect(run.verdict).toBe('fail');
  });

  test("a latency miss that the generator's lateness explains is invalid, not a failure", () => {
    const slow = (recorder: Recorder) => {
      recorder.started(100_000, 40);
      recorder.succeeded(100_000, 'poll', 60);
    };
    expect(judge({ also: times(20, slow) }).of(7)?.verdict).toBe('invalid');
  });

  test.each([
    ['dropped a scenario', (recorder: Recorder) => recorder.dropped(100_000)],
    ['was late', times(5, (recorder) => recorder.started(100_000, 200))],
  ])('a step in which the generator %s is invalid', (_name, also) => {
    const run = judge({ also });
    expect(run.verdict).toBe('invalid');
    expect([2, 3, 4, 5, 6, 7, 8, 9, 19].map((id) => run.of(id)?.verdict)).toEqual(Array(9).fill('invalid'));
  });

  test('failures and lateness in the warm-up do not count, but a wrong response does', () => {
    const cold = (recorder: Recorder) => {
      recorder.dropped(1000);
      recorder.failed(1000, 'poll', FAILED);
    };
    expect(judge({ also: times(50, cold) }).verdict).toBe('pass');
    const wrong = (recorder: Recorder) => recorder.failed(1000, 'keys', { kind: 'wrong', text: 'wrong kB' });
    expect(judge({ also: wrong }).of(8)).toMatchObject({ verdict: 'fail', reason: '1 wrong responses' });
  });

  test.each([
    ['email', [3, 8]],
    ['login', [4, 8]],
    ['certificate', [5, 8]],
    ['poll', [6, 8]],
    ['sync-token.returning', [8, 19]],
    ['active-session', [2]],
    ['idle-connection', [2]],
  ])('failures of %s fail the criteria %j', (name, ids) => {
    const { criteria } = judge({ also: times(2, (recorder) => recorder.failed(100_000, name, FAILED)) });
    expect(criteria.filter(({ verdict }) => verdict === 'fail').map(({ id }) => id)).toEqual(ids);
  });

  test('the check of the connections after the load counts, and connections that were not checked do not pass', () => {
    const closed = (recorder: Recorder) => recorder.failed(300_500, 'idle-connection', FAILED);
    expect(judge({ also: closed }).of(2)).toMatchObject({
      verdict: 'fail',
      measured: '10 active sessions (0 of 225 checks failed), 100 idle connections (1 of 226 checks failed)',
    });
    expect(judge({ ms: { 'idle-connection': null } }).of(2)?.verdict).toBe('not-measurable');
  });

  test('a seeded account that is gone fails the stored accounts', () => {
    const gone = (recorder: Recorder) =>
      recorder.failed(300_000, 'audit.seeded', { kind: 'wrong', text: 'status 401' });
    expect(judge({ also: gone }).of(1)).toMatchObject({
      verdict: 'fail',
      measured: '20,000 seeded, 1 of 2 sampled accounts lost',
    });
  });

  test.each([
    [29, 'pass', 'login –/–/– ms (n=29)'],
    [30, 'fail', 'login 1,285/–/– ms (n=30)'],
    [60, 'fail', 'login 1,285/1,285/– ms (n=60)'],
    [300, 'fail', 'login 1,285/1,285/1,285 ms (n=300)'],
  ])('%d slow logins are a %s: %s', (count, verdict, measured) => {
    const also = times(count, (recorder) => recorder.succeeded(100_000, 'login', 1285));
    expect(judge({ ms: { login: null }, also }).of(7)).toMatchObject({
      verdict,
      measured: expect.stringContaining(measured),
    });
  });

  test('a run that is too short for a median says how long it must be', () => {
    const advice = (seconds: number) => describeShortRun(planSteps({ profile: 'smoke', scale: 0.04, seconds }).steps);
    expect(advice(30)).toBe('30 samples for each median need 45 s of sustained load (--for 53s)');
    expect([advice(53), advice(60)]).toEqual([false, false]);
    expect(judge({ load: { scale: 0.001 } }).of(7)?.reason).toContain('need 1765 s of sustained load (--for 42m)');
  });

  test('a mix that sends less than a criterion asks does not pass it', () => {
    const run = judge({ load: { mix: { poll: 2500, login: 1 } } });
    expect([4, 6].map((id) => run.of(id)?.verdict)).toEqual(['not-measurable', 'pass']);
  });

  test('latency and errors that pass under a lighter mix say so, even at scale 1', () => {
    const run = judge({ scale: 1, load: { scale: 1, mix: { poll: 1, certificate: 1, login: 1, 'sign-up': 1 } } });
    for (const id of [7, 8]) expect(run.of(id)?.reason).toContain("with less traffic than the criteria's mix");
    expect(judge({ scale: 1, load: { scale: 1 } }).of(8)).toMatchObject({ verdict: 'pass', reason: '' });
  });

  test('a lag probe that ended early limits the pass', () => {
    const endingAt = (end: number) => lagOf(() => ({})).filter(({ at, to }) => to === 'east' || at < end);
    expect(judge({ lag: endingAt(105) }).of(9)?.reason).toBe(
      'at scale 0.01; probed for 30 s of 3.8 min; too few samples: p99 needs 5 min, p99.9 needs 50 min without a fault',
    );
    expect(judge({ lag: endingAt(104) }).of(9)?.verdict).toBe('not-measurable');
  });

  test('stored accounts and cost alone do not pass a run', () => {
    const run = judge({ faults: [{ name: 'cut', startsAt: 0, endsAt: null }] });
    expect(run.summary).toBe('invalid at scale 0.01: 2 passed, 17 not measurable here');
  });

  test('a fault in the warm-up says so, and is invalid if the generator was the limit', () => {
    const faults = [{ name: 'deploy', startsAt: 10, endsAt: 250 }];
    expect(judge({ faults }).of(14)?.reason).toContain('injected before the full load, in the step "warm-up 50 %"');
    expect(judge({ faults, also: (recorder) => recorder.dropped(12_000) }).of(14)?.verdict).toBe('invalid');
  });

  test('replication lag fails if one direction is slow, and is not measurable with one direction', () => {
    expect(judge({ lag: lagOf(() => ({ ms: 400 })) }).of(9)).toMatchObject({ reason: 'too slow to west' });
    const oneWay = lagOf(() => ({})).filter(({ to }) => to === 'west');
    expect(judge({ lag: oneWay }).of(9)?.verdict).toBe('not-measurable');
  });

  test('a price over the budget fails an environment, and says nothing about a box', () => {
    const cost = { ...COST, dollarsAMonth: 5200 };
    expect(judge({ cost }).of(17)).toMatchObject({ verdict: 'fail', measured: '$5,200 a month' });
    expect(judge({ cost, topology: undefined }).of(17)?.verdict).toBe('not-measurable');
  });

  test('a run that judges nothing is invalid', () => {
    const faults = [{ name: 'cut', startsAt: 0, endsAt: null }];
    expect(judge({ faults, seededAccounts: 0, cost: 'no price' }).summary).toBe(
      'invalid at scale 0.01: 19 not measurable here',
    );
  });
});

describe('on a local target', () => {
  /** The samples of the warm-up are not part of the baselines. One signature was preempted. */
  const hostWith = (scryptMs: number, busyPercent = 50, signatureMs = 1) => ({
    busyPercents: Array(60).fill(busyPercent),
    hashes: [1, 100, 200].map((at) => ({ at, cpuMs: at === 1 ? 2000 : scryptMs, elapsedMs: scryptMs + 100 })),
    signatures: [1, 100, 150, 200].map((at) => {
      const ms = at <= 100 ? 50 : signatureMs;
      return { at, cpuMs: ms, elapsedMs: ms };
    }),
  });

  test('a login that is slow only because scrypt is slow passes, although it would fail on AWS', () => {
    const ms = { login: 640, 'sign-up': 640 };
    expect(judge({ ms }).of(7)?.verdict).toBe('fail');
    expect(judge({ ms, host: hostWith(600) }).of(7)).toMatchObject({
      verdict: 'pass',
      measured: expect.stringMatching(/login scrypt \+ 4\d(\.\d)?\/.* scrypt 600 ms \(mean of 2\)$/),
      target: expect.stringContaining('login scrypt + 100/400/800, sign-up scrypt + 250/600/1,000 ms'),
      reason: expect.stringContaining('judged by what they add to one scrypt on this host'),
    });
  });

  test('a box is compared with the elapsed time of a hash, and a rehearsal with its CPU time', () => {
    const run = { ms: { login: 350 }, host: hostWith(200) };
    expect([judge({ ...run, topology: undefined }).of(7)?.verdict, judge(run).of(7)?.verdict]).toEqual([
      'pass',
      'fail',
    ]);
  });

  test('a fast scrypt does not hide what the service adds', () => {
    const ms = { login: 250, 'sign-up': 400 };
    expect(judge({ ms }).of(7)?.verdict).toBe('pass');
    expect(judge({ ms, host: hostWith(100) }).of(7)).toMatchObject({
      verdict: 'fail',
      reason: expect.stringContaining('login p50, sign-up p50 over the limit'),
    });
  });

  test('a certificate that is slow only because RSA is slow passes, although it would fail on AWS', () => {
    const ms = { certificate: 12 };
    expect(judge({ ms }).of(7)?.verdict).toBe('fail');
    expect(judge({ ms, host: hostWith(200, 50, 4) }).of(7)).toMatchObject({
      verdict: 'pass',
      measured: expect.stringMatching(/certificate signature \+ 8(\.\d+)?\/.* signature 4 ms \(median of 3\), scrypt/),
      target: expect.stringContaining('certificate signature + 9/39/99,'),
      reason: expect.stringContaining('judged by what it adds to one RSA signature on this host'),
    });
  });

  test('a slow signature does not hide what the service adds', () => {
    expect(judge({ ms: { certificate: 15 }, host: hostWith(200, 50, 4) }).of(7)).toMatchObject({
      verdict: 'fail',
      reason: expect.stringContaining('certificate p50 over the limit'),
    });
  });

  test('a saturated host makes a step invalid, but a fault is still judged by its errors', () => {
    expect(judge({ host: hostWith(200, 89) }).verdict).toBe('pass');
    const run = judge({ host: hostWith(200, 90), faults: [{ name: 'deploy', startsAt: 100, endsAt: 299 }] });
    expect([run.verdict, run.of(6)?.verdict, run.of(14)?.verdict]).toEqual(['invalid', 'invalid', 'pass']);
    expect(run.of(6)?.reason).toBe('sustained: the host was saturated: its CPUs were 90 % busy, allowed: below 90 %');
  });
});

describe('with a fault at 150 s', () => {
  const during = (name: string, also?: Also, changes: Changes = {}) =>
    judge({ faults: [{ name, startsAt: 150, endsAt: null }], also, ...changes });
  const failAt =
    (seconds: number[], name = 'login') =>
    (recorder: Recorder) => {
      for (const second of seconds) recorder.failed(1000 * second, name, FAILED);
    };

  test('errors after the loss of a zone count for its own criterion only', () => {
    const run = during('lose-zone', failAt([149, 151, 158]));
    expect(run.of(10)).toMatchObject({
      verdict: 'pass',
      measured: 'errors for 10 s, 0.2 % of the run failed, 0 of 1 new accounts lost',
    });
    expect(run.verdict).toBe('pass');
  });

  test.each([
    ['the errors lasted too long', failAt([215])],
    ['too many requests failed', failAt(Array(20).fill(151))],
    [
      'accounts were lost',
      (recorder: Recorder) => recorder.failed(300_000, 'audit', { kind: 'wrong', text: 'status 401' }),
    ],
  ])('the loss of a zone fails because %s', (reason, also) =>
    expect(during('lose-zone', also).of(10)).toMatchObject({ verdict: 'fail', reason }),
  );

  test("a later fault's errors are not blamed on the lost zone, and a short loss is not judged", () => {
    const withCutAt = (startsAt: number) => ({
      faults: [
        { name: 'lose-zone', startsAt: 150, endsAt: null },
        { name: 'cut', startsAt, endsAt: null },
      ],
      also: failAt(Array(100).fill(260)),
    });
    expect(judge(withCutAt(250)).of(10)?.verdict).toBe('pass');
    expect(judge(withCutAt(180)).of(10)?.verdict).toBe('not-measurable');
  });

  test('sign-ups must survive the loss of a region only with a witness', () => {
    const also = failAt([290], 'sign-up');
    expect(during('lose-region', also).of(11)?.verdict).toBe('pass');
    expect(during('lose-region', also, { topology: { regions: 2, hasWitness: true } }).of(11)?.verdict).toBe('fail');
  });

  test('the loss of a region fails if logins do not recover, and does not pass without logins', () => {
    expect(during('lose-region', failAt([151, 260])).of(11)).toMatchObject({
      verdict: 'pass',
      measured: expect.stringContaining('errors for 115 s (2 of 622 requests'),
    });
    expect(during('lose-region', failAt([275])).of(11)?.reason).toBe('the errors lasted too long');
    expect(during('lose-region', undefined, { ms: { login: null } }).of(11)?.verdict).toBe('not-measurable');
  });

  test('on MySQL, sign-ups must survive the loss of the replica, and a partition is probed in one direction', () => {
    const topology = { regions: 2, hasWitness: false, mysqlClass: 'db.r7g.large' };
    expect(during('lose-region', failAt([290], 'sign-up'), { topology }).of(11)?.verdict).toBe('fail');
    expect(during('lose-region', undefined, { topology }).of(11)?.reason).toContain('the writer survived');
    const cut = {
      faults: [{ name: 'cut', startsAt: 150, endsAt: 200 }],
      lag: lagOf(() => ({})).filter(({ to }) => to === 'west'),
    };
    expect([judge({ ...cut, topology }).of(12)?.verdict, judge(cut).of(12)?.verdict]).toEqual([
      'pass',
      'not-measurable',
    ]);
  });

  test('a partition fails if replication does not catch up in time', () => {
    const lag = lagOf((at) => (at === 160 ? { ms: 1_000_000, arrived: false } : {}));
    expect(judge({ faults: [{ name: 'cut', startsAt: 150, endsAt: 200 }], lag }).of(12)).toMatchObject({
      verdict: 'fail',
      reason: 'replication took too long to catch up',
    });
  });

  test('a partition is judged once it has healed and every write has arrived', () => {
    const healed = { faults: [{ name: 'cut', startsAt: 150, endsAt: 200 }] };
    const late = (arrived: boolean) =>
      lagOf((at) => (at >= 150 && at <= 200 ? { ms: 1000 * (230 - at), arrived } : {}));
    expect(during('cut').of(12)?.verdict).toBe('not-measurable');
    expect(judge({ ...healed, lag: late(false) }).of(12)?.verdict).toBe('not-measurable');
    expect(judge({ ...healed, lag: late(true) }).of(12)).toMatchObject({
      measured: 'caught up in 30 s (102 probe writes), 0 of 1 new accounts lost',
      reason: 'at scale 0.01; cut for 50 s',
    });
  });

  test.each([
    [1000, 0, 50, 'pass'],
    [1000, 1, 50, 'pass'],
    [1000, 2, 50, 'fail'],
    [999, 0, 50, 'not-measurable'],
    [999, 1, 50, 'not-measurable'],
    [999, 2, 50, 'fail'],
    [1000, 0, 0, 'not-measurable'],
  ])('a deploy with %d requests and %d errors, %d percent complete: %s', (count, errors, percentComplete, verdict) => {
    const also = (recorder: Recorder) => {
      // The fault's slices already have 775 requests.
      times(count - 775 - errors, () => recorder.succeeded(200_000, 'poll', 2))(recorder);
      failAt(Array(errors).fill(200))(recorder);
    };
    const faults = [{ name: 'deploy', startsAt: 150, endsAt: null, percentComplete }];
    expect(judge({ faults, also }).of(14)).toMatchObject({
      verdict,
      measured: `${errors} of ${count.toLocaleString('en-US')} requests failed`,
    });
  });

  test('the output lists each failed request of a fault with its time', () => {
    const run = during('deploy', (recorder) => {
      recorder.failed(212_300, 'login', FAILED, 2504);
      recorder.failed(161_000, 'poll', { kind: 'failed', text: 'status 502 without JSON' }, 3);
    });
    const lines = resultLines({ ...run, startedAt: '2027-01-01T10:00:00.000Z', errors: [] } as never);
    expect(lines.filter((line) => line.startsWith('  at '))).toEqual([
      '  at 161.0 s (10:02:41.000Z), after 3 ms: 1 x poll: status 502 without JSON',
      '  at 212.3 s (10:03:32.300Z), after 2504 ms: 1 x login: status 503',
    ]);
  });
});
