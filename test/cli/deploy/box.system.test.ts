/** Deploys a box with the real CDK CLI. The tests run in order. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { AwsApiError } from '../../../tools/rehearse/aws/response.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { DEPLOYED, LOCK_WRITES, openProject, type Project, smokeResult } from './support/project.ts';

jest.setTimeout(600_000);

const BOX = 'dev-us-east-1-box';
let project: Project;

beforeAll(async () => {
  project = await openProject(fixtureEnvironment('dev'));
});
afterAll(() => project.close());

const larger = () => ['--yes', ...project.assembly('larger', (template) => template.replace('t4g.small', 't4g.large'))];

test('--plan writes nothing, and without a terminal a deploy needs --yes', async () => {
  const options = project.assembly('first');
  const { result, plan, writes } = await project.deploy(['--plan', ...options]);
  expect(result).toEqual({ code: 0, outcome: 'planned' });
  expect(plan.steps).toMatchObject([
    { title: 'create the deploy policy', minutes: 1 },
    { title: 'bootstrap us-east-1', minutes: 2 },
    { title: 'check the account', minutes: 1 },
    { title: 'deploy box in us-east-1', minutes: 40 },
    { title: 'smoke-test us-east-1', minutes: 1 },
  ]);
  expect(writes).toEqual([]);
  expect(await project.deploy(options)).toMatchObject({
    result: { code: 1, cause: 'there is no terminal to confirm the plan; pass --yes' },
    writes: LOCK_WRITES,
  });
});

test('reruns finish the job after the bootstrap and the box fail on their first creation', async () => {
  const options = ['--yes', '--assembly', 'first'];
  for (const stack of ['picl-idp-bootstrap', BOX]) {
    project.account.failNext(stack, `${stack} broke`);
    expect((await project.deploy(options)).result.cause).toContain(`${stack} broke`);
  }
  expect((await project.deploy(options)).result).toEqual(DEPLOYED);
});

test('an update that stalls is canceled', async () => {
  project.account.holdNext(BOX);
  const { result } = await project.deploy(larger(), {}, { CLOCK_AHEAD_MS: String(91 * 60_000) });
  expect(result).toEqual({
    code: 1,
    outcome: 'rolled-back',
    cause: expect.stringContaining(`the update of ${BOX} failed`),
  });
  expect(project.templateOf(BOX)).not.toContain('t4g.large');
});

test.each([
  ['is canceled', 'first', ['first']],
  ['is not confused with the one that restores the service', 'restoring', []],
])('a refresh without progress for 15 minutes ends the update, and %s', async (_, idAfterwards, expected) => {
  const { operations } = project.account;
  const original = { ...operations };
  const StartTime = new Date(Date.now() - 16 * 60_000).toISOString();
  const canceled: string[] = [];
  let activeId: string | undefined;
  void project.account.holdNext(BOX).reached.then(() => {
    activeId = 'first';
  });
  operations['cloudformation:CancelUpdateStack'] = (call, caller) => {
    activeId = idAfterwards;
    return original['cloudformation:CancelUpdateStack']?.(call, caller);
  };
  operations['autoscaling:DescribeInstanceRefreshes'] = () => ({
    InstanceRefreshes: { member: activeId ? [{ InstanceRefreshId: activeId, Status: 'InProgress', StartTime }] : [] },
  });
  operations['autoscaling:CancelInstanceRefresh'] = () => {
    canceled.push(String(activeId));
    throw new AwsApiError('LimitExceeded', 'this failure changes nothing');
  };
  const { result } = await project.deploy([...larger(), '--retry']).finally(() => Object.assign(operations, original));
  expect(result).toMatchObject({ code: 1, outcome: 'rolled-back' });
  expect(canceled).toEqual(expected);
});

test('a smoke test that cannot run fails the deploy without a rollback', async () => {
  const runSmokeTest = () => smokeResult(project.templateOf(BOX).includes('t4g.large') ? 'inconclusive' : 'passed');
  const { result } = await project.deploy([...larger(), '--retry'], { runSmokeTest });
  expect(result).toEqual({ code: 1, outcome: 'failed', cause: expect.stringContaining('could not finish') });
  expect(project.templateOf(BOX)).toContain('t4g.large');
});

test('a SQLite migration needs --allow-irreversible, and is then not rolled back', async () => {
  project.edit('app/storage/sql/migrate.ts', (source) =>
    source.replace("  '0001-accounts'", "  '9999-notes': { up: makeAccounts },\n  '0001-accounts'"),
  );
  const refused = await project.deploy(['--yes']);
  expect(refused.result.cause).toMatch(/--allow-irreversible[\s\S]*of the sqlite schema/);
  expect(refused.writes).toEqual(LOCK_WRITES);
  const before = project.templateOf(BOX);
  const runSmokeTest = () => smokeResult(project.templateOf(BOX) === before ? 'passed' : 'failed');
  const { result } = await project.deploy(['--yes', '--allow-irreversible'], { runSmokeTest });
  expect(result).toEqual({ code: 1, outcome: 'failed', cause: expect.stringMatching(/500\n.*rollback is not safe/) });
  expect(project.templateOf(BOX)).not.toBe(before);
});
