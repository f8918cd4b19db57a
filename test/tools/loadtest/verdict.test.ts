/** The verdict on made-up runs of 5 minutes: what generators would report goes through the real merging and judging. */

import { describe, expect, test } from '@jest/globals';
import { createRecorder, type Recorder } from '../../../app/loadtest/recorder.ts';
import { createMeasurements, splitIntoPeriods } from '../../../tools/loadtest/measurements.ts';
import { type LoadOptions, planSteps } from '../../../tools/loadtest/profiles.ts';
import type { Evidence } from '../../../tools/loadtest/verdict/evidence.ts';
import { judgeRun } from '../../../tools/loadtest/verdict/judge.ts';

const HEALTHY_MS = { poll: 2, certificate: 5, login: 250, 'sign-up': 350, 'sync-token.returning': 5 };
const FAILED = { kind: 'failed', text: 'status 503' } as const;
const COST = { dollarsAMonth: 3000, budgetDollarsAMonth: 3500, requestsPerSecond: 900, groups: [] };
const lagOf = (ms: (at: number) => object) =>
  Array.from({ length: 300 }, (_, at) => [
    { at, from: 'east', to: 'west', ms: 50, ...ms(at) },
    { at, from: 'west', to: 'east', ms: 50 },
  ]).flat();

type Also = (recorder: Recorder) => void;
type Changes = Partial<Evidence> & { also?: Also | undefined; load?: Partial<LoadOptions> };

/** One request of each kind a second, and what `also` records. The warm-up ends at 75 s. */
function judge({ also, load, ...changes }: Changes = {}) {
  const { steps, sliceSeconds } = planSteps({ profile: 'sustained', scale: 0.01, seconds: 300, ...load });
  const measurements = createMeasurements(sliceSeconds);
  const [first, second] = [createRecorder(sliceSeconds), createRecorder(sliceSeconds)];
  for (let at = 0; at < 300_000; at += 1000) {
    first.started(at, 1);
    for (const [name, ms] of Object.entries(HEALTHY_MS)) first.succeeded(at, name, ms);
  }
  first.succeeded(300_000, 'audit', 2);
  also?.(second);
  for (const line of [...first.take(), ...second.take()]) measurements.add(line);
  const faults = changes.faults ?? [];
  const result = judgeRun({
    ...{ scale: 0.01, isSoak: false, skipped: [], seededAccounts: 20_000, lag: lagOf(() => ({})), cost: COST },
    ...{ topology: { regions: 2, hasWitness: false }, measurements, faults },
    periods: splitIntoPeriods(measurements, steps, faults),
    ...changes,
  });
  return { ...result, of: (id: number) => result.criteria.find((criterion) => criterion.id === id) };
}

const times = (count: number, record: Also) => (recorder: Recorder) => {
  for (let n = 0; n < count; n += 1) record(recorder);
};

describe('without faults', () => {
  test('a scaled run passes at its scale, and says what it left out', () => {
    const run = judge();
    expect(run.summary).toBe('pass at scale 0.01: 10 passed, 9 not measurable here');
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
    const run = judge({ also: times(5, (recorder) => recorder.succeeded(100_000, 'poll', 500)) });
    expect(run.of(7)).toMatchObject({ verdict: 'fail', reason: 'poll p99 over the limit' });
    expect(run.verdict).toBe('fail');
  });

  test("a latency miss that the generator's lateness explains is invalid, not a failure", () => {
    const slow = (recorder: Recorder) => {
      recorder.started(100_000, 40);
      recorder.succeeded(100_000, 'poll', 100);
    };
    expect(judge({ also: times(5, slow) }).of(7)?.verdict).toBe('invalid');
  });

  test.each([
    ['dropped a scenario', (recorder: Recorder) => recorder.dropped(100_000)],
    ['was late', times(5, (recorder) => recorder.started(100_000, 200))],
  ])('a step in which the generator %s is invalid', (_name, also) => {
    const run = judge({ also });
    expect(run.verdict).toBe('invalid');
    expect([3, 4, 5, 6, 7, 8, 9, 19].map((id) => run.of(id)?.verdict)).toEqual(Array(8).fill('invalid'));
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

  test('failures fail the rate of their kind and the error criterion', () => {
    const run = judge({ also: times(2, (recorder) => recorder.failed(100_000, 'email', FAILED)) });
    expect([3, 4, 8].map((id) => run.of(id)?.verdict)).toEqual(['fail', 'pass', 'fail']);
  });

  test('a mix that sends less than a criterion asks does not pass it', () => {
    const run = judge({ load: { mix: { poll: 2500, login: 1 } } });
    expect([4, 6].map((id) => run.of(id)?.verdict)).toEqual(['not-measurable', 'pass']);
  });

  test('latency and errors that pass under a lighter mix say so, even at scale 1', () => {
    const run = judge({ scale: 1, load: { scale: 1, mix: { poll: 1, certificate: 1, login: 1, 'sign-up': 1 } } });
    expect([7, 8].map((id) => run.of(id)?.reason)).toEqual(Array(2).fill("with less traffic than the criteria's mix"));
    expect(judge({ scale: 1, load: { scale: 1 } }).of(7)).toMatchObject({ verdict: 'pass', reason: '' });
  });

  test('a lag probe that ended early limits the pass', () => {
    const lag = lagOf(() => ({})).filter(({ at, to }) => to === 'east' || at < 100);
    expect(judge({ lag }).of(9)?.reason).toBe('at scale 0.01; probed for 25 s of 3.8 min');
  });

  test('stored accounts and cost alone do not pass a run', () => {
    const run = judge({ faults: [{ name: 'cut', startsAt: 0, endsAt: null }] });
    expect(run.summary).toBe('invalid at scale 0.01: 2 passed, 17 not measurable here');
  });

  test('a fault in the warm-up says so, and is invalid if the generator was the limit', () => {
    const faults = [{ name: 'deploy', startsAt: 10, endsAt: 20 }];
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

  test('a partition is judged once it has healed and every write has arrived', () => {
    const healed = { faults: [{ name: 'cut', startsAt: 150, endsAt: 200 }] };
    const late = (arrived: boolean) =>
      lagOf((at) => (at >= 150 && at <= 200 ? { ms: 1000 * (230 - at), arrived } : {}));
    expect(during('cut').of(12)?.verdict).toBe('not-measurable');
    expect(judge({ ...healed, lag: late(false) }).of(12)?.verdict).toBe('not-measurable');
    expect(judge({ ...healed, lag: late(true) }).of(12)).toMatchObject({
      measured: 'caught up in 30 s, 0 of 1 new accounts lost',
      reason: 'at scale 0.01; cut for 50 s',
    });
  });

  test('a deploy may cause no more errors than the error criterion allows', () => {
    expect(during('deploy').of(14)?.verdict).toBe('pass');
    expect(during('deploy', failAt([200])).of(14)?.verdict).toBe('fail');
  });
});
