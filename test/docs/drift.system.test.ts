/** Runs the script of `drift.yml`, unchanged, with the real CDK CLI. Only the responses about drift are scripted. */

import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { App, CfnResource, Stack } from 'aws-cdk-lib';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../tools/moto/moto.ts';
import type { Operations } from '../../tools/rehearse/aws/api-proxy.ts';
import { AwsApiError } from '../../tools/rehearse/aws/response.ts';
import { sandboxEnvironment } from '../../tools/rehearse/sandbox-environment.ts';
import { type AwsApi, startAwsApi } from '../support/aws-api.ts';
import { tempDir } from '../support/temp-dir.ts';
import { scriptOf } from '../support/workflow-script.ts';

const ACCOUNT = '333333333333';
const TIMEOUT_MS = 240_000;
const QUEUE = { LogicalResourceId: 'Queue', ResourceType: 'AWS::SQS::Queue' };
const CHANGE = { PropertyPath: '/DelaySeconds', ExpectedValue: '0', ActualValue: '5' };
const addedRule = (index: number, port: number) => ({
  PropertyPath: `/SecurityGroupIngress/${index}`,
  ExpectedValue: 'null',
  ActualValue: `{"FromPort":${port},"Description":"from  webheads"}`,
});
const modified = (...member: object[]) => ({ StackResourceDriftStatus: 'MODIFIED', PropertyDifferences: { member } });
/** The result for each stack's queue. Without one, the detection fails. */
const DRIFTS: Readonly<Record<string, object>> = {
  'good-same': { StackResourceDriftStatus: 'IN_SYNC' },
  'denied-box': { StackResourceDriftStatus: 'UNKNOWN', DriftStatusReason: 'Access denied' },
  'denied-stack': { StackResourceDriftStatus: 'IN_SYNC' },
  'bad-modified': modified(CHANGE),
  'known-rules': modified(addedRule(3, 9042), { ...CHANGE, ActualValue: 'two\n\nlines' }),
  'known-deleted': { StackResourceDriftStatus: 'DELETED' },
  'mixed-opened': modified(addedRule(0, 9042), addedRule(1, 22)),
  'mixed-unread': modified(CHANGE),
  'mixed-vague': modified(CHANGE),
};
/** The result for some stacks' second resource. */
const OTHER_DRIFTS: Readonly<Record<string, object>> = {
  'known-deleted': modified(CHANGE),
  'mixed-unread': { StackResourceDriftStatus: 'UNKNOWN' },
  'mixed-vague': modified(),
};
const OPERATIONS: Operations = {
  // The CLI tries the bootstrap's lookup role first, which `docs/drift-policy.json` denies.
  'sts:AssumeRole': () => {
    throw new AwsApiError('AccessDenied', 'explicit deny in an identity-based policy');
  },
  'cloudformation:DetectStackDrift': ({ parameters }) => ({ StackDriftDetectionId: String(parameters['StackName']) }),
  'cloudformation:DescribeStackDriftDetectionStatus': ({ parameters }) => {
    const stack = String(parameters['StackDriftDetectionId']);
    if (stack === 'denied-stack') return { DetectionStatus: 'DETECTION_COMPLETE', StackDriftStatus: 'UNKNOWN' };
    if (stack in DRIFTS) return { DetectionStatus: 'DETECTION_COMPLETE' };
    return { DetectionStatus: 'DETECTION_FAILED', DetectionStatusReason: 'Rate exceeded' };
  },
  'cloudformation:DescribeStackResourceDrifts': ({ parameters }) => {
    const stack = String(parameters['StackName']);
    const member = [{ ...QUEUE, ...DRIFTS[stack] }];
    if (stack in OTHER_DRIFTS)
      member.push({ LogicalResourceId: 'Other', ResourceType: 'AWS::SNS::Topic', ...OTHER_DRIFTS[stack] });
    return { StackResourceDrifts: { member } };
  },
};

const project = tempDir();
let moto: Moto;
let api: AwsApi;

beforeAll(async () => {
  moto = await startMoto({ accountId: ACCOUNT });
  api = await startAwsApi(moto, OPERATIONS);
  symlinkSync(resolve('node_modules'), join(project, 'node_modules'));
  writeFileSync(join(project, 'package.json'), '{}');
  mkdirSync(join(project, 'regions'));
  const app = new App({ outdir: join(project, 'cdk.out') });
  for (const name of [...Object.keys(DRIFTS), 'bad-failing', 'good-secrets', 'only-secrets']) {
    const stack = new Stack(app, name, { env: { account: ACCOUNT, region: 'us-east-1' } });
    new CfnResource(stack, 'Queue', { type: 'AWS::SQS::Queue' });
    new CfnResource(stack, 'Other', {
      type: /-(secrets|box)$/.test(name) ? 'AWS::SecretsManager::Secret' : 'AWS::SNS::Topic',
    });
  }
  app.synth();
}, MOTO_START_TIMEOUT_MS);

afterAll(async () => {
  api?.stop();
  await moto?.stop();
});

/** @param accepted the lines of the operator's list. Without them, the project has no such file. */
function detectDrift(
  TARGET: string,
  accepted?: readonly string[],
  encoding: BufferEncoding = 'utf8',
): Promise<{ status: number; annotations: unknown; summary: string }> {
  const list = join(project, 'regions/accepted-drift.txt');
  if (accepted === undefined) rmSync(list, { force: true });
  else writeFileSync(list, `\uFEFF${accepted.join('\r\n')}`, encoding);
  const folder = tempDir();
  const env = {
    ...sandboxEnvironment(process.env),
    ...api.env,
    CDK_HOME: folder,
    npm_config_offline: 'true',
    CI: 'true',
    RUNNER_TEMP: folder,
    GITHUB_STEP_SUMMARY: join(folder, 'summary'),
    TARGET,
  };
  writeFileSync(env.GITHUB_STEP_SUMMARY, '');
  const script = scriptOf(readFileSync('.github/workflows/drift.yml', 'utf8'), 'Detect drift');
  return new Promise((done) =>
    execFile('bash', ['-eo', 'pipefail', '-c', script], { cwd: project, env }, (error, stdout) =>
      done({
        status: error === null ? 0 : Number(error.code),
        annotations: stdout.match(/^::\w+::\S+/gm),
        summary: readFileSync(env.GITHUB_STEP_SUMMARY, 'utf8'),
      }),
    ),
  );
}

test(
  'without drift it passes with its own role, and names what was not checked',
  async () => {
    const { summary, ...result } = await detectDrift('good');
    expect(result).toEqual({ status: 0, annotations: null });
    expect(summary.match(/^## .*/gm)).toEqual(['## good-same: passed', '## good-secrets: not checked']);
    expect(summary).toContain('    Unchecked Resources\n    [ ] AWS::SNS::Topic Other Other\n');
    expect(api.parametersOf('DetectStackDrift')).toHaveLength(1);
    expect(summary).not.toContain('assume');
  },
  TIMEOUT_MS,
);

test(
  'drift fails the job, and so does a failed detection, after which the other stacks are still checked',
  async () => {
    const { summary, ...result } = await detectDrift('bad');
    expect(result).toEqual({ status: 1, annotations: ['::error::bad-failing', '::error::bad-modified'] });
    expect(summary).toMatch(/Drift detection failed: Rate exceeded.*\[~\] AWS::SQS::Queue Queue.*\/DelaySeconds/s);
  },
  TIMEOUT_MS,
);

test(
  'an UNKNOWN status of a resource or a stack fails the job, and a secret does not exempt its stack',
  async () => {
    const { summary, ...result } = await detectDrift('denied');
    expect(result).toEqual({ status: 1, annotations: ['::error::denied-box', '::error::denied-stack'] });
    expect(summary).toMatch(/denied-box: failed.*Queue: Access denied.*denied-stack: failed.*status is UNKNOWN/s);
  },
  TIMEOUT_MS,
);

test(
  'accepted differences pass, and a line that matches nothing only warns',
  async () => {
    const { summary, ...result } = await detectDrift('known', [
      '# The rules of other stacks',
      'known-rules Queue /SecurityGroupIngress/* [-] null [+] {"FromPort":9042,"Description":"from webheads"}',
      '',
      '    known-rules Queue /DelaySeconds [-] 0 [+] two lines',
      'known-deleted Queue DELETED',
      'known-deleted Other /DelaySeconds [-] 0 [+] 5',
      'known-rules Queue DELETED',
    ]);
    expect(result).toEqual({ status: 0, annotations: ['::warning::regions/accepted-drift.txt:'] });
    expect(summary.match(/^## .*/gm)).toEqual([
      '## known-deleted: passed with accepted differences',
      '## known-rules: passed with accepted differences',
    ]);
  },
  TIMEOUT_MS,
);

test.each(['utf16le', 'latin1'] as const)('a list in %s is an error', async (encoding) =>
  expect(await detectDrift('known', ['known-deleted Queue DELETED'], encoding)).toMatchObject({
    status: 1,
    annotations: ['::error::regions/accepted-drift.txt:'],
  }),
);

test(
  'an accepted difference hides no other value, resource or UNKNOWN status, and the summary has the lines to add',
  async () => {
    const { summary, ...result } = await detectDrift('mixed', [
      'mixed-opened Queue /SecurityGroupIngress/* [-] null [+] {"FromPort":9042,"Description":"from webheads"}',
      'mixed-unread Queue /DelaySeconds [-] 0 [+] 5',
      'mixed-vague Queue /DelaySeconds [-] 0 [+] 5',
    ]);
    const annotations = ['::error::mixed-opened', '::error::mixed-unread', '::error::mixed-vague'];
    expect(result).toEqual({ status: 1, annotations });
    expect(summary.match(/(?<=^ {4})mixed-\w+ .*/gm)).toEqual([
      'mixed-opened Queue /SecurityGroupIngress/* [-] null [+] {"FromPort":22,"Description":"from webheads"}',
      'mixed-vague Other MODIFIED',
    ]);
  },
  TIMEOUT_MS,
);

test('a run that checks no stack fails', async () =>
  expect(await detectDrift('only')).toMatchObject({ status: 1, annotations: ['::error::DEPLOY_ENVIRONMENT:'] }));

test('an environment without stacks fails the job', async () =>
  expect(await detectDrift('goo')).toEqual({ status: 1, annotations: ['::error::DEPLOY_ENVIRONMENT:'], summary: '' }));
