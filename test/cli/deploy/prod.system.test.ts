/** Takes an empty account through prod's first deploy and its releases, with the real CDK CLI. The tests run in order. */

import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { BAKE } from '../../support/stand-in-account.ts';
import { DEPLOYED, LOCK_WRITES, openProject, type Project, smokeResult, UNCHANGED } from './support/project.ts';

jest.setTimeout(900_000);

const EAST = 'prod-us-east-1-services';
const WEST = 'prod-us-west-2-services';
const LOGIN_FAILS = 'the smoke test failed in us-east-1: sign in: POST /v1/account/login returned 500';
let project: Project;

beforeAll(async () => {
  project = await openProject(fixtureEnvironment('prod'));
});
afterAll(() => project.close());

const exits = (outcome: string, cause: RegExp) => ({ code: 1, outcome, cause: expect.stringMatching(cause) });

describe('the first deploy', () => {
  test('lists what a person must do, and changes nothing without DNS delegation or an administrator', async () => {
    project.account.setAdministrator(false);
    const { result, plan, writes } = await project.deploy(['--yes'], { resolveNs: () => [] });
    project.account.setAdministrator(true);
    expect(result).toEqual(exits('refused', /set NS records[\s\S]*only an administrator can create the deploy policy/));
    expect(plan.tasks).toEqual([expect.stringContaining('set NS records'), expect.stringContaining('subscriptions')]);
    expect(writes).toEqual(LOCK_WRITES);
  });

  test('that is killed during the bake leaves a lock that names it', async () => {
    const build = project.account.holdNext(BAKE);
    await project.start(['--yes']).killAt(build.reached);
    const { result } = await project.deploy(['--yes']);
    build.release();
    expect(result).toEqual(exits('refused', /locked by arn:\S+ \(process \d+ on .*--unlock$/));
  });

  test('bakes each image once, and names the files to commit even if a stack fails', async () => {
    project.account.setAdministrator(false);
    project.account.failNext('prod-us-west-2-data');
    const { result, filesToCommit } = await project.deploy(['--yes', '--unlock']);
    expect(result).toEqual(exits('failed', /injected failure/));
    expect(project.account.statusOf('prod-us-west-2-data')).toBe('ROLLBACK_FAILED');
    expect(project.account.builds).toHaveLength(5);
    expect(filesToCommit).toContain('regions/recorded-images.json');
    expect(filesToCommit).toContain('test/stacks/snapshots/prod/us-east-1-services.json');
    project.commit();
  });

  test('creates the failed stack again, and releases the lock when it is interrupted', async () => {
    const reached = Promise.withResolvers();
    const runCli = (command: string) => command === 'cluster init prod' && new Promise(reached.resolve);
    const run = project.start(['--yes', ...project.assembly('first')], { runCli });
    const { result, steps } = await run.killAt(reached.promise, 'SIGINT');
    expect(result).toEqual(exits('failed', /stopped by SIGINT/));
    expect(steps).toContain('clear prod-us-west-2-data');
  });

  test('is finished by the next run, after which a run changes nothing', async () => {
    const { result, commands, steps } = await project.deploy(['--yes', '--assembly', 'first']);
    expect(result).toEqual(DEPLOYED);
    expect(commands).toEqual(['logs init prod', 'cluster init prod', 'sync init prod']);
    expect(steps.slice(-2)).toEqual(['smoke-test us-east-1', 'smoke-test us-west-2']);
    expect(await project.deploy(['--assembly', 'first'])).toMatchObject({ result: UNCHANGED, writes: LOCK_WRITES });
  });
});

describe('a release', () => {
  const release = (name: string) => [
    '--yes',
    ...project.assembly(name, (template) =>
      template.replace('WEBHEAD_PROCESSES=', `RELEASE=${name}\\nWEBHEAD_PROCESSES=`),
    ),
  ];
  const releaseOf = (stack: string) => /\bRELEASE=(\w+)/.exec(project.templateOf(stack))?.[1];
  const running = () => [EAST, WEST].map(releaseOf);
  const setAlarm = (region: string, StateValue: string) =>
    project.account.call(region, 'cloudwatch:SetAlarmState', {
      AlarmName: `prod ${region} / Webhead 5xx rate is high`,
      StateValue,
      StateReason: 'test',
    });
  const failsIfBad = (region: string) =>
    smokeResult(releaseOf(`prod-${region}-services`) === 'bad' ? 'failed' : 'passed');

  test('of changed code bakes only service images, migrates first, and ignores an alarm that already fired', async () => {
    project.edit('app/mail/texts.ts', (source) => `${source}// changed\n`);
    await setAlarm('us-east-1', 'ALARM');
    const readSchema = () => ({ store: 'cassandra' as const, applied: 7, required: 2 });
    const { result, plan, steps } = await project.deploy(['--yes'], { readSchema });
    await setAlarm('us-east-1', 'OK');
    const planned = plan?.steps.map(({ title }: { title: string }) => title);
    expect(result).toEqual(DEPLOYED);
    expect(planned).toEqual([
      'bake images in us-east-1, us-west-2',
      'check the account',
      'migrate the Cassandra schema',
      'migrate the Sync schema',
      'deploy logs, services, sync in us-east-1',
      'smoke-test us-east-1, and watch its alarms',
      'deploy logs, services in us-west-2',
      'smoke-test us-west-2, and watch its alarms',
    ]);
    expect(steps.filter((title) => planned.includes(title))).toEqual(planned);
    expect(project.account.builds).toHaveLength(7);
  });

  test('is not rolled back to one that the schema excludes', async () => {
    const readSchema = () => ({ store: 'cassandra' as const, applied: 99, required: 99 });
    const readSyncSchema = () => ({ store: 'sync' as const, applied: 98, required: 98 });
    const { result, writes } = await project.deploy(['--rollback', '--yes'], { readSchema, readSyncSchema });
    expect(result).toEqual(exits('refused', /version 99 of the cassandra schema\n.*version 98 of the sync schema/));
    expect(writes).toEqual(LOCK_WRITES);
  });

  test('is undone by --rollback, even with broken sources and an unreachable database', async () => {
    project.edit('lib/stacks/topology.ts', () => 'broken');
    const readSchema = () => {
      throw new Error('no tunnel');
    };
    const { result } = await project.deploy(['--rollback', '--yes'], { readSchema });
    expect(result).toEqual({ code: 0, outcome: 'rolled-back' });
    expect((await project.deploy(['--assembly', 'first'])).result).toEqual(UNCHANGED);
  });

  test('whose logins fail is rolled back and never reaches the second region, even if it is killed twice', async () => {
    const westEvents = () => project.account.stacks.stacks.findLast(({ name }) => name === WEST)?.events.length;
    const eventsBefore = westEvents();
    const options = [...release('bad'), '--unlock'];
    for (const _phase of ['update', 'rollback']) {
      const update = project.account.holdNext(EAST);
      await project.start(options, { runSmokeTest: failsIfBad }).killAt(update.reached).finally(update.release);
    }
    const { result } = await project.deploy(options, { runSmokeTest: failsIfBad });
    expect(result).toEqual({ code: 1, outcome: 'rolled-back', cause: LOGIN_FAILS });
    expect(running()).toEqual([undefined, undefined]);
    expect(westEvents()).toBe(eventsBefore);
    expect((await project.deploy(options)).result).toEqual(exits('refused', /was rolled back, because .*500.*--retry/));
  });

  test('that sets off an alarm in the second region is rolled back in both', async () => {
    const runSmokeTest = async () => {
      await setAlarm('us-west-2', releaseOf(WEST) === 'slow' ? 'ALARM' : 'OK');
      return smokeResult('passed');
    };
    const { result, steps } = await project.deploy(release('slow'), { runSmokeTest });
    expect(result).toEqual(exits('rolled-back', /^an alarm fired: prod us-west-2 \/ Webhead 5xx rate is high$/));
    expect(steps.filter((title) => title.startsWith('restore '))).toEqual([`restore ${WEST}`, `restore ${EAST}`]);
    expect(running()).toEqual([undefined, undefined]);
  });

  test('whose log routers do not start is rolled back before the second region', async () => {
    const { operations } = project.account;
    const unhealthy = { TargetHealthDescriptions: { member: [{ TargetHealth: { State: 'unhealthy' } }] } };
    operations['elasticloadbalancing:DescribeTargetHealth'] = () =>
      releaseOf(EAST) === 'mute' ? unhealthy : undefined;
    const { result, steps } = await project.deploy(release('mute'));
    expect(result).toEqual(exits('rolled-back', /^2 log routers are not healthy in us-east-1$/));
    expect(steps.filter((title) => title.startsWith('restore '))).toEqual([`restore ${EAST}`]);
  });

  test('is neither blocked nor rolled back by a failure that existed before', async () => {
    const runSmokeTest = (region: string) => smokeResult(region === 'us-east-1' ? 'failed' : 'passed');
    const { result } = await project.deploy(release('fix'), { runSmokeTest });
    expect(result).toEqual(exits('failed', /nothing is rolled back:\n {2}us-east-1: sign in/));
    expect(running()).toEqual(['fix', 'fix']);
  });

  test.each([
    ['shrinks a deployed volume', '"Size": 200', '"Size": 100', /the guard rejects[\s\S]*shrinks from 200 to 100 GiB/],
    [
      'resizes Cassandra nodes',
      'm7g.xlarge',
      'r7g.xlarge',
      /deploy prod --defer-restarts\n {2}npx picl-idp ring roll prod/,
    ],
  ])('that %s stops before any change', async (_, from, to, cause) => {
    const options = project.assembly('refused', (template) => template.replaceAll(from, to));
    const { result, writes } = await project.deploy(['--yes', ...options]);
    expect(result).toEqual(exits('refused', cause));
    expect(writes).toEqual(LOCK_WRITES);
  });
});
