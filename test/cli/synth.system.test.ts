/**
 * Tests that synthesis is reproducible, works offline and has no validation findings. It is slow because it bundles the
 * release.
 */

import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { buildRelease } from '../../cli/release/build.ts';
import { readAssembly, stacksOf } from '../../cli/topology/assembly.ts';
import { loadEnvironments } from '../../regions/environments.ts';
import { bytesOf, checkout, type RunResult, runIn, temporaryFolder } from '../support/stacks/checkout.ts';

const TEST_TIMEOUT_MS = 180_000;
const SYNTH = ['cli/picl-idp.ts', 'synth', '--output', 'assembly'];
const REPORT = 'validation-report.json';
/** A command that runs a program in an empty network namespace, if the host permits one. CI must permit it. */
const WITHOUT_NETWORK = [
  ['unshare', '--net'],
  ['unshare', '--map-root-user', '--net'],
].find(([command = '', ...parameters]) => spawnSync(command, [...parameters, 'true']).status === 0);
if (WITHOUT_NETWORK === undefined)
  process.stderr.write(
    'NOT PROVEN: synth ran with network access, because this host does not permit network namespaces\n',
  );
const ELSEWHERE = {
  CDK_VALIDATION: 'false',
  NODE_OPTIONS: `--require=${join(process.cwd(), 'test/support/stacks/elsewhere.cjs')}`,
};

const folder = temporaryFolder();
const cdkEnvironment = (root: string) => ({
  PATH: `${root}/node_modules/.bin:${process.env['PATH']}`,
  HOME: folder.path,
  NODE_COMPILE_CACHE: join(root, '.build/compile-cache'),
});
let here: string;
let elsewhere: string;
let first: RunResult;
beforeAll(() => {
  here = checkout(join(folder.path, 'here'));
  // Reuse the release that other tests also build. The second checkout builds it from scratch.
  const release = buildRelease({ root: process.cwd(), releases: join(process.cwd(), 'dist') }).folder;
  cpSync(release, join(here, 'dist', basename(release)), { recursive: true });
  elsewhere = checkout(join(folder.path, 'else/where/deeper'));
  first = runIn(here, SYNTH, { before: WITHOUT_NETWORK ?? [] });
}, TEST_TIMEOUT_MS);
afterAll(() => folder.remove());

/** Lists the files that differ from the first assembly, ignoring the validation report. */
function differences(root: string, output: string): readonly string[] {
  const one = bytesOf(join(here, 'assembly'));
  const other = bytesOf(join(root, output));
  return [...new Set([...one.keys(), ...other.keys()])].filter((path) => {
    const mine = one.get(path);
    const theirs = other.get(path);
    return path !== REPORT && (mine === undefined || theirs === undefined || !mine.equals(theirs));
  });
}

test('synth succeeds without environment variables or a network, and prints only the list of stacks', () => {
  if (process.env['CI'] === 'true') expect(WITHOUT_NETWORK).toBeDefined();
  expect(first).toMatchObject({ code: 0, stderr: '' });
  const stacks = readAssembly(join(here, 'assembly'));
  for (const { name } of loadEnvironments().environments) {
    const { length } = stacksOf(stacks, name);
    const heading = `${name}: ${length} ${length === 1 ? 'stack' : 'stacks'}`;
    expect(first.stdout).toMatch(new RegExp(`^${heading} +\\d+\n( {2}${name}-\\S+ +\\d+\n){${length}}\\S`, 'm'));
  }
  const names = stacks.map(({ name }) => name);
  const listed = [...first.stdout.matchAll(/^ {2}(\S+) +\d+$/gm)].map(([, name]) => name);
  expect(listed.sort()).toEqual([...names].sort());
  const resources = stacks.reduce((sum, { template }) => sum + Object.keys(template.Resources).length, 0);
  expect(first.stdout).toMatch(new RegExp(`^all: ${stacks.length} stacks +${resources}$`, 'm'));
});

test('the validation report has no violations of any severity', () => {
  const { pluginReports } = JSON.parse(readFileSync(join(here, 'assembly', REPORT), 'utf8'));
  // cdk-nag reports only when it has findings. The tests with a broken template below show that it runs.
  expect(pluginReports).toMatchObject([
    { pluginName: 'CloudFormation Validate', conclusion: 'success', violations: [] },
  ]);
});

test('an output directory with unrelated files is rejected and left unchanged', () => {
  const { code, stderr } = runIn(here, ['cli/picl-idp.ts', 'synth', '--output', 'lib']);
  expect(stderr).toContain("option '--output <folder>' argument 'lib' is invalid. Allowed: a folder that is new");
  expect(code).toBe(1);
  expect(bytesOf(join(here, 'lib')).size).toBeGreaterThan(10);
});

describe('a run that lists the acknowledged findings, without validation', () => {
  let second: RunResult;
  beforeAll(() => {
    second = runIn(elsewhere, [...SYNTH, '--acknowledged'], { environment: ELSEWHERE });
  }, TEST_TIMEOUT_MS);

  test('produces identical output in another directory, on another date and without a network', () => {
    expect(second).toMatchObject({ code: 0, stderr: '' });
    expect(differences(elsewhere, 'assembly')).toEqual([]);
  });

  test('prints each rule with its reason as a sentence, and its locations', () => {
    const lines = second.stdout.trimEnd().split('\n');
    const reasons = lines.filter((line) => !line.startsWith('  '));
    const hasTwoRegions = loadEnvironments().environments.some(({ kind }) => kind === 'cluster');
    expect(reasons.length).toBeGreaterThan(hasTwoRegions ? 10 : 0);
    expect(reasons.filter((line) => !/^(AwsSolutions-[A-Z]+\d+|[FW]\d+): [A-Z].+ .+\.$/.test(line))).toEqual([]);
    expect(lines.filter((line) => line.startsWith('  ') && !/^ {2}\d+ x [a-z]+\/\S+$/.test(line))).toEqual([]);
  });
});

test("the assembly does not contain the checkout's path", () => {
  const leaking = [...bytesOf(join(here, 'assembly'))].filter(([, bytes]) => bytes.includes(folder.path));
  expect(leaking.map(([path]) => path)).toEqual([]);
});

test(
  'the CDK CLI produces identical output',
  () => {
    const run = runIn(here, ['node_modules/aws-cdk/bin/cdk', 'synth', '--quiet', '--output', 'by-cdk'], {
      environment: { ...cdkEnvironment(here), CDK_VALIDATION: 'false' },
    });
    expect(run.code).toBe(0);
    expect(differences(here, 'by-cdk')).toEqual([]);
  },
  TEST_TIMEOUT_MS,
);

describe('a template with a cdk-nag finding and a validation finding', () => {
  let broken: string;
  beforeAll(() => {
    broken = checkout(join(folder.path, 'broken'));
    // The sources are the same, so reuse the release.
    cpSync(join(here, 'dist'), join(broken, 'dist'), { recursive: true });
    writeFileSync(
      join(broken, 'bin/idp.ts'),
      `import { Stack } from 'aws-cdk-lib';
       import { CfnBucket } from 'aws-cdk-lib/aws-s3';
       import { CfnSubnet, CfnVPC } from 'aws-cdk-lib/aws-ec2';
       import { synthesize } from './synthesize.ts';
       void synthesize((app) => {
         const stack = new Stack(app, 'broken', { env: { account: '111111111111', region: 'us-east-1' } });
         new CfnBucket(stack, 'Bucket');
         const vpc = new CfnVPC(stack, 'Network', { cidrBlock: '10.0.0.0/16' });
         new CfnSubnet(stack, 'Outside', { vpcId: vpc.ref, cidrBlock: '10.1.0.0/24' });
       });`,
    );
  });
  const findings = [/AwsSolutions-S1\b/, /Outside/];

  test(
    'fails npm run synth with both',
    () => {
      const { code, stdout, stderr } = runIn(broken, SYNTH);
      expect(code).toBe(1);
      expect(stdout).toBe('');
      for (const finding of findings) expect(stderr).toMatch(finding);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'fails cdk synth with both',
    () => {
      const { code, stdout, stderr } = runIn(broken, ['node_modules/aws-cdk/bin/cdk', 'synth', '--quiet'], {
        environment: cdkEnvironment(broken),
      });
      expect(code).toBe(1);
      for (const finding of findings) expect(`${stdout}${stderr}`).toMatch(finding);
    },
    TEST_TIMEOUT_MS,
  );
});
