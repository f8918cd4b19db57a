/** Tests that `deploy` and `destroy` act on what is in the account, with a box that `init` wrote. The tests run in order. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync, gzipSync } from 'node:zlib';
import { S3 } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { git } from '../../../cli/project/git.ts';
import manifest from '../../../package.json' with { type: 'json' };
import { AwsApiError } from '../../../tools/rehearse/aws/response.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { DEPLOYED, LOCK_WRITES, openProject, type Project, smokeResult, UNCHANGED } from './support/project.ts';

jest.setTimeout(600_000);

const BOX = 'dev-us-east-1-box';
const LOCK = { Name: '/picl-idp/dev/deploy-lock' };
const AS_INIT_WRITES =
  "keepsData: true, security: { recordSessions: true, permissionsBoundary: true, trail: 'create' },";
let project: Project;

beforeAll(async () => {
  project = await openProject(fixtureEnvironment('dev'));
  change('keepsData: false,', AS_INIT_WRITES);
  project.commit();
});
afterAll(() => project.close());

const change = (from: string, to: string) => project.edit('regions/dev.ts', (source) => source.replaceAll(from, to));
const stack = () =>
  project.account.stacks.stacks.findLast(({ name }) => name === BOX) as NonNullable<
    Project['account']['stacks']['stacks'][0]
  >;
const destroy = (...options: string[]) =>
  new Promise<{ code: unknown; output: string }>((resolve) => {
    const command = ['bin/picl-idp.cjs', 'destroy', 'dev', '--yes', ...options];
    execFile(process.execPath, command, { cwd: project.root, env: project.env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    );
  });
const refusal = (text: RegExp) => ({ code: 1, output: expect.stringMatching(text) });

test('the tags of cdk.json and a denied region cause warnings, and the stack keeps its tags', async () => {
  const { operations } = project.account;
  const describeStacks = operations['cloudformation:DescribeStacks'];
  operations['cloudformation:DescribeStacks'] = (call, caller) => {
    if (call.region === 'sa-east-1') throw new AwsApiError('AccessDenied', 'denied by a service control policy', 403);
    return describeStacks?.(call, caller);
  };
  project.edit('cdk.json', (text) => JSON.stringify({ ...JSON.parse(text), tags: [{ Key: 'Team', Value: '42' }] }));
  const { result, plan } = await project.deploy(['--yes']);
  expect(result).toEqual(DEPLOYED);
  expect(plan.warnings.slice(0, 2)).toEqual([
    'Could not check whether dev already runs in sa-east-1: denied by a service control policy',
    expect.stringContaining('The tags in cdk.json are not applied'),
  ]);
  expect(stack().assembled.tags).toEqual({ 'picl-idp:environment': 'dev', 'picl-idp:layer': 'box' });
});

test('an environment that is up to date is smoke-tested, and no other region is searched', async () => {
  const earlierCalls = project.account.calls.length;
  expect(await project.deploy([])).toMatchObject({
    result: UNCHANGED,
    summary: expect.stringMatching(/templates of these sources.*passed the smoke test in us-east-1$/),
  });
  expect(new Set(project.account.calls.slice(earlierCalls).map(({ region }) => region))).toEqual(
    new Set(['us-east-1']),
  );
  const { result } = await project.deploy([], { runSmokeTest: () => smokeResult('failed') });
  expect(result).toEqual({ code: 1, outcome: 'unchanged', cause: expect.stringContaining('us-east-1: sign in') });
});

test('going back to an older commit needs --allow-older', async () => {
  const older = git(project.root, 'rev-parse', 'HEAD');
  change("signUpAllow: ['example.org']", "signUpAllow: ['example.com']");
  project.commit();
  const newer = git(project.root, 'rev-parse', 'HEAD');
  const { result, plan } = await project.deploy(['--yes']);
  expect(result).toEqual(DEPLOYED);
  // The first deploy had an edited cdk.json.
  expect(plan.releases).toEqual({
    deployed: { version: manifest.version, commit: older, hasUncommittedChanges: true },
    next: { version: manifest.version, commit: newer, hasUncommittedChanges: false },
  });

  git(project.root, 'checkout', older);
  const refused = await project.deploy(['--yes']);
  expect(refused.result.cause).toMatch(
    `lacks the deployed commit ${newer.slice(0, 12)}. Update the checkout, or pass --allow-older`,
  );
  expect(refused).toMatchObject({ writes: LOCK_WRITES, plan: { releases: { deployed: { commit: newer } } } });
  expect((await project.deploy(['--plan', '--allow-older'])).result).toEqual({ code: 0, outcome: 'planned' });
  git(project.root, 'checkout', '-');
});

test('an old version stops a deploy and a rollback before any change, and an unknown one causes a warning', async () => {
  const credentials = { accessKeyId: String(project.env.AWS_ACCESS_KEY_ID), secretAccessKey: 'x' };
  const s3 = new S3({ region: 'us-east-1', endpoint: project.env.AWS_ENDPOINT_URL, credentials });
  const object = { Bucket: 'cdk-piclidp-assets-111111111111-us-east-1', Key: 'picl-idp.deploys/dev.json.gz' };
  const record = JSON.parse(
    String(gunzipSync((await (await s3.getObject(object)).Body?.transformToByteArray()) ?? '')),
  );
  // Version 0.10.0 needs this field to accept a release with two storage nodes.
  expect(record.current.supportsTwoNodes).toBe(true);
  const store = (changes: object) =>
    s3.putObject({ ...object, Body: gzipSync(JSON.stringify({ ...record, ...changes })) });
  const expectRefusal = async (options: readonly string[], cause: RegExp) =>
    expect(await project.deploy(['--yes', ...options])).toMatchObject({
      result: { code: 1, outcome: 'refused', cause: expect.stringMatching(cause) },
      writes: LOCK_WRITES,
    });

  await store({ current: { ...record.current, version: '0.9.0' } });
  await expectRefusal(['--allow-irreversible', '--allow-older'], /runs version 0.9.0.*fb0b2c97/);
  await store({ previous: { ...record.previous, version: '0.9.0' } });
  await expectRefusal(['--rollback'], /previous release is version 0.9.0.*fb0b2c97/);
  await store({ current: undefined, previous: undefined });
  const { result, plan } = await project.deploy(['--plan']);
  expect(result).toEqual({ code: 0, outcome: 'planned' });
  expect(plan.warnings).toContainEqual(expect.stringMatching(/No deploy record.*fb0b2c97/));
  await store({});
  s3.destroy();
});

test('a stack that has lost its tags stops a deploy and a rollback', async () => {
  const { assembled } = stack();
  stack().assembled = { ...assembled, tags: { Team: '42' } };
  for (const options of [['--yes'], ['--yes', '--rollback']]) {
    const { result, writes } = await project.deploy(options);
    expect(result.cause).toMatch(/has lost its tags.*update-stack .* --tags Key=picl-idp:environment,Value=dev/);
    expect(writes).toEqual(LOCK_WRITES);
  }
  stack().assembled = assembled;
});

test('the steps of the guide make the environment deletable', async () => {
  expect(await destroy()).toEqual(refusal(/termination protection.*Remove an environment/));
  change(
    AS_INIT_WRITES,
    AS_INIT_WRITES.replace('keepsData: true', 'keepsData: false').replace("'create'", "'existing'"),
  );
  project.commit();
  expect(await destroy()).toEqual(refusal(/termination protection/));
  const { cause } = (await project.deploy(['--yes'])).result;
  const { result } = await project.deploy([
    '--yes',
    '--allow-irreversible',
    '--accept',
    ...cause.match(/(?<=--accept )\S+/g),
  ]);
  expect(result).toEqual(DEPLOYED);
});

test('after a change of region, deploy and destroy both stop', async () => {
  change('us-east-1', 'eu-west-1');
  change('use1-az1', 'euw1-az1');
  const message = /it has stacks in us-east-1, which these sources do not name: dev-us-east-1-box/;
  expect((await project.deploy(['--plan'])).result.cause).toMatch(message);
  expect(await destroy()).toEqual(refusal(message));
  git(project.root, 'checkout', 'regions');
});

test("destroy spares another app's stack of the same name", async () => {
  const { assembled } = stack();
  stack().assembled = { ...assembled, tags: {}, body: '{"Resources":{}}' };
  expect(await destroy()).toEqual(refusal(/dev-us-east-1-box belongs to another app/));
  stack().assembled = assembled;
  expect(stack().status).toBe('UPDATE_COMPLETE');
});

test.each(['deploy', 'destroy'])(
  '%s stops and unlocks if it is interrupted while it takes the lock',
  async (command) => {
    const { operations, call, calls } = project.account;
    const earlierCallCount = calls.length;
    const child = spawn(process.execPath, ['bin/picl-idp.cjs', command, 'dev', '--yes'], {
      cwd: project.root,
      env: project.env,
      stdio: 'ignore',
    });
    operations['ssm:PutParameter'] = async ({ parameters }) => {
      delete operations['ssm:PutParameter'];
      await call('us-east-1', 'ssm:PutParameter', parameters);
      child.kill('SIGTERM');
      await sleep(500);
      return { Version: 1 };
    };
    // A slow release gives the command time to go on by mistake.
    operations['ssm:DeleteParameter'] = () => sleep(3000, undefined);
    expect(await once(child, 'exit')).toEqual([1, null]);
    delete operations['ssm:DeleteParameter'];
    const called = calls.slice(earlierCallCount).map(({ operation }) => operation);
    const writes = called.filter((operation) => !/^(Get|Describe|List|Head)/.test(operation));
    expect(new Set(writes)).toEqual(new Set(['PutParameter', 'DeleteParameter']));
    await expect(call('us-east-1', 'ssm:GetParameter', LOCK)).rejects.toThrow('not found');
  },
);

test('destroy respects the lock, needs no assembly, and leaves neither a stack nor the lock', async () => {
  await project.account.call('us-east-1', 'ssm:PutParameter', { ...LOCK, Value: 'a colleague', Type: 'String' });
  expect(await destroy()).toEqual(refusal(/cannot delete dev: it is locked by a colleague/));
  expect(await destroy('--unlock')).toEqual({ code: 0, output: expect.stringContaining('dev is deleted') });
  expect(stack().status).toBe('DELETE_COMPLETE');
  await expect(project.account.call('us-east-1', 'ssm:GetParameter', LOCK)).rejects.toThrow('not found');
});
