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

test('the bootstrap and the box fail on their first creation, without a word about the bake', async () => {
  for (const stack of ['picl-idp-bootstrap', BOX]) {
    project.account.failNext(stack, `${stack} broke: PendingVerification`);
    const { result, lines } = await project.deploy(['--yes', '--assembly', 'first']);
    expect(result.cause).toMatch(new RegExp(`${stack} broke.*After AWS's email, run this again`, 's'));
    expect(lines.join()).not.toContain('failed bake');
  }
});

test('a failed bake prints the end of its log, which outlives the rerun that finishes the job', async () => {
  const { operations, call } = project.account;
  const output = Array.from({ length: 100 }, (_, index) => ({ message: `line ${index + 1}` }));
  const pages = [output, [], [{ message: 'go: download failed\nExitCode 1\n' }]];
  let logGroupName: unknown;
  operations['logs:FilterLogEvents'] = ({ parameters }) => {
    logGroupName = parameters['logGroupName'];
    const page = Number(parameters['nextToken'] ?? 0);
    return { events: pages[page], nextToken: page < 2 ? String(page + 1) : undefined };
  };
  const failing = project.assembly('failing', (template) => template.replace('"TimeoutMinutes": 60', '"Unknown": 1'));
  const { result, lines } = await project.deploy(['--yes', ...failing]);
  expect(result).toEqual({ code: 1, outcome: 'failed', cause: expect.stringContaining('AWS::ImageBuilder::Image') });
  expect(lines.at(-61)).toContain(`aws logs tail ${logGroupName} --region us-east-1`);
  expect(lines.slice(-3)).toEqual(['  line 100', '  go: download failed', '  ExitCode 1']);

  expect((await project.deploy(['--yes', '--assembly', 'first'])).result).toEqual(DEPLOYED);
  const { logGroups } = await call('us-east-1', 'logs:DescribeLogGroups');
  expect(logGroups).toContainEqual(expect.objectContaining({ logGroupName, retentionInDays: 30 }));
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

test('an existing user is created before the release, and checked after it and after its rollback', async () => {
  const calls: string[] = [];
  const isNew = () => project.templateOf(BOX).includes('t4g.large');
  const note = (call: string) => calls.push(`${call} on ${isNew() ? 'new' : 'old'}`);
  const { result, unchecked } = await project.deploy([...larger(), '--retry'], {
    createExistingUser: () => note('create') && { user: {}, checks: [] },
    checkExistingUser: () =>
      note('check') && [
        isNew()
          ? { name: 'key', verdict: 'failed', detail: 'changed', isFinal: true }
          : { name: 'key', verdict: 'passed' },
      ],
    deleteExistingUser: () => note('delete'),
  });
  expect(result).toEqual({
    code: 1,
    outcome: 'rolled-back',
    cause: 'the smoke test failed in us-east-1: key: changed',
  });
  expect(calls).toEqual(['create on old', 'check on old', 'check on new', 'check on old', 'delete on old']);
  expect(unchecked).toBeUndefined();
});

test('a smoke test that cannot run fails the deploy without a rollback', async () => {
  const runSmokeTest = () => smokeResult(project.templateOf(BOX).includes('t4g.large') ? 'inconclusive' : 'passed');
  const { result } = await project.deploy([...larger(), '--retry'], { runSmokeTest });
  expect(result).toEqual({ code: 1, outcome: 'failed', cause: expect.stringContaining('could not finish') });
  expect(project.templateOf(BOX)).toContain('t4g.large');
});

test('the resumed deploy says that existing users were not checked, and deletes the leftover account', async () => {
  const deleteExistingUser = jest.fn();
  expect(await project.deploy(larger(), { deleteExistingUser })).toMatchObject({
    result: DEPLOYED,
    unchecked: 'Existing users were not checked: no region still ran the previous release.',
  });
  expect(deleteExistingUser).toHaveBeenCalledTimes(1);
});

test('--rollback keeps the sizes that a later deploy has set, and a failing change of sizes undoes only itself', async () => {
  const resized = (max: number) => [
    '--yes',
    ...project.assembly(`max-${max}`, (template) =>
      template.replace('t4g.small', 't4g.large').replace('"MaxSize": "1"', `"MaxSize": "${max}"`),
    ),
  ];
  const running = () =>
    project
      .templateOf(BOX)
      .match(/t4g\.\w+|"MaxSize":"\d"/g)
      ?.sort();
  expect((await project.deploy(resized(2))).result).toEqual(DEPLOYED);
  const runSmokeTest = () => smokeResult(project.templateOf(BOX).includes('"MaxSize":"3"') ? 'failed' : 'passed');
  expect((await project.deploy(resized(3), { runSmokeTest })).result).toMatchObject({ outcome: 'rolled-back' });
  expect(running()).toEqual(expect.arrayContaining(['"MaxSize":"2"', 't4g.large']));
  expect((await project.deploy(['--rollback', '--yes'])).result).toEqual({ code: 0, outcome: 'rolled-back' });
  expect(running()).toEqual(expect.arrayContaining(['"MaxSize":"2"', 't4g.small']));
  expect(running()).not.toContain('t4g.large');
  expect((await project.deploy([...larger(), '--retry'])).result).toEqual(DEPLOYED);
});

test('a release whose pages derive another key is refused', async () => {
  const before = project.templateOf(BOX);
  project.edit('app/client/onepw.ts', (source) => source.replace("'unwrapBkey'", "'unwrapbkey'"));
  const { result } = await project.deploy(['--yes', '--assembly', 'first']);
  project.edit('app/client/onepw.ts', (source) => source.replace("'unwrapbkey'", "'unwrapBkey'"));
  expect(result).toEqual({ code: 1, outcome: 'refused', cause: expect.stringContaining('derives other keys') });
  expect(project.templateOf(BOX)).toBe(before);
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
  const rerun = await project.deploy(['--yes', '--allow-irreversible']);
  expect(rerun.result).toEqual({ code: 1, outcome: 'refused', cause: expect.stringMatching(/rejected.*500.*--retry/) });
});
