/** Tests which smoke test results count against a release. */

import { expect, jest, test } from '@jest/globals';
import { alarmsToWatch, SERVICE_HEALTH_ALARM } from '../../../cli/deploy/alarms.ts';
import { BadRelease, type Context, DeployRefused } from '../../../cli/deploy/context.ts';
import { readHealth, verifyRegion } from '../../../cli/deploy/health.ts';
import { isStalled } from '../../../cli/deploy/instance-refreshes.ts';
import { WATCH_MINUTES } from '../../../cli/project/options.ts';
import type { SmokeCheck } from '../../../cli/smoke-test/smoke-test.ts';
import { objectsIn, resourcesOf } from '../../../cli/topology/assembly.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';

/** @param verdicts those of `create account` and `sign in`. */
const checksOf = (verdicts: string) =>
  verdicts
    .split(' ')
    .map((verdict, index) => ({ name: ['create account', 'sign in'][index], verdict, detail: verdict }) as SmokeCheck);

/** The last attempt repeats. */
function contextWith(...attempts: string[]) {
  const runSmokeTest = async () => ({ checks: checksOf(String(attempts.length > 1 ? attempts.shift() : attempts[0])) });
  const services = { runSmokeTest, clock: { now: () => 0, sleep: async () => undefined } };
  return {
    environment: fixtureEnvironment('prod'),
    services,
    reporter: { log: () => undefined },
  } as unknown as Context;
}

const verify = (before: string, ...attempts: string[]) =>
  verifyRegion(contextWith(...attempts), 'us-east-1', { checks: checksOf(before), quietAlarms: [] });

test.each([
  ['a check that used to pass fails', 'passed failed', ['failed skipped']],
  ['the previous release was too old for the check', 'skipped skipped', ['passed failed']],
  ['accounts can no longer be invited', 'passed passed', ['skipped skipped']],
  ['a rate limit follows the failure', 'passed passed', ['passed failed', 'inconclusive skipped']],
])('the release is bad if %s', (_, before, attempts) =>
  expect(verify(before, ...attempts)).rejects.toThrow(BadRelease),
);

test('a failure that goes away does not count', () =>
  expect(verify('passed passed', 'passed failed', 'passed passed')).resolves.toEqual([]));

test.each([
  ['sign-in page', 7],
  ['sign in', 61],
] as const)('on a box that boots during four attempts, "%s" must fail until attempt %i', async (name, expected) => {
  let attempts = 0;
  let now = 0;
  const runSmokeTest = async () => ({
    checks: [
      { name: 'accounts heartbeat', verdict: ++attempts > 4 ? 'passed' : 'failed' },
      { name, verdict: 'failed' },
    ],
  });
  const clock = { now: () => now, sleep: async (ms: number) => (now += ms) };
  const context = { ...contextWith(), environment: fixtureEnvironment('dev'), services: { runSmokeTest, clock } };
  const verified = verifyRegion(context as unknown as Context, 'us-east-1', { checks: [], quietAlarms: [] });
  await expect(verified).rejects.toThrow(`the smoke test failed in us-east-1: ${name}`);
  expect(attempts).toBe(expected);
});

test('a box on which users can sign in is tested once a minute, to stay within the rate limits', async () => {
  const pauses: number[] = [];
  const checks = [...checksOf('passed passed'), { name: 'Sync uploads', verdict: 'failed' }];
  const clock = { now: () => pauses.reduce((sum, ms) => sum + ms, 0), sleep: async (ms: number) => pauses.push(ms) };
  const services = { runSmokeTest: async () => ({ checks }), clock };
  const context = { ...contextWith(), environment: fixtureEnvironment('dev'), services };
  await verifyRegion(context as unknown as Context, 'us-east-1');
  expect(pauses).toEqual([10_000, 10_000, ...Array(10).fill(60_000)]);
});

test('a rejected password is not tried again', async () => {
  const context = contextWith();
  const runSmokeTest = jest.spyOn(context.services, 'runSmokeTest');
  runSmokeTest.mockResolvedValue({ release: '', checks: [{ name: 'sign in', verdict: 'failed', isFinal: true }] });
  await expect(verifyRegion(context, 'us-east-1', { checks: [], quietAlarms: [] })).rejects.toThrow(BadRelease);
  expect(runSmokeTest).toHaveBeenCalledTimes(1);
});

test('a partial fix is reported, and not rolled back', () =>
  expect(verify('failed skipped', 'passed failed')).resolves.toEqual(['us-east-1: sign in: failed']));

test('a check that has recovered does not turn an inconclusive result into a rollback', () =>
  expect(verify('passed passed', 'failed skipped', 'passed inconclusive')).rejects.toThrow('could not finish'));

test.each([
  ['Sync record', ['AlarmsWebheadsFail']],
  ['sign in', []],
  ['sign-in page', ['AlarmsWebheadsFail', 'AlarmsSyncstorageserversFail']],
] as const)('if "%s" already failed, the watched alarms are %j', (name, watched) => {
  const quietAlarms = ['AlarmsWebheadsFail', 'AlarmsSyncstorageserversFail'];
  expect(alarmsToWatch({ checks: [{ name, verdict: 'failed' }], quietAlarms })).toEqual(watched);
});

test('a deploy that could not be checked does not start', () =>
  expect(readHealth(contextWith('inconclusive skipped'), 'us-east-1')).rejects.toThrow(DeployRefused));

test('the watch lasts as long as the slowest watched alarm needs, with the delay of its metric', () => {
  const watched = resourcesOf(sharedStacks(), 'AWS::CloudWatch::Alarm').filter(({ id }) =>
    SERVICE_HEALTH_ALARM.test(id),
  );
  const minutes = watched.map(({ resource: { Properties = {} } }) => {
    const period = Math.max(...objectsIn(Properties).map((part) => Number(part['Period'] ?? 0)));
    // Our own metrics also wait up to a minute in the service, and another in the log router.
    const delay = JSON.stringify(Properties).includes('"AWS/') ? 1 : 3;
    return (Number(Properties['DatapointsToAlarm'] ?? Properties['EvaluationPeriods']) * period) / 60 + delay;
  });
  expect(watched.map(({ id }) => id)).toContainEqual(expect.stringMatching(/^AlarmsProcessesEnd/));
  expect(Math.max(...minutes)).toBe(WATCH_MINUTES);
});

test('a refresh is stalled 15 minutes after its percentage last grew', () => {
  const at = (minute: number, PercentageComplete: number) =>
    isStalled({ InstanceRefreshId: 'id', StartTime: new Date(0), PercentageComplete }, minute * 60_000);
  expect([at(14, 0), at(20, 34), at(30, 0), at(34, 34), at(35, 34)]).toEqual([false, false, false, false, true]);
});
