/** The GitHub workflows that run the parts of CI. */

import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { DEFAULT_PARTS, FULL_PARTS, LARGE_PARTS, PARTS } from '../../../tools/ci/parts.cjs';
import { partOf } from '../../../tools/ci/test-files.cjs';
import { tempDir } from '../../support/temp-dir.ts';
import { scriptOf } from '../../support/workflow-script.ts';

/** GitHub's own limit for a job. */
const TIMEOUT_MINUTES_MAX = 360;

/** Returns the text of each job, by its name. */
function jobsOf(workflow: string): Record<string, string> {
  const [, jobs = ''] = readFileSync(`.github/workflows/${workflow}`, 'utf8').split('\njobs:\n');
  return Object.fromEntries([...jobs.matchAll(/^ {2}([\w-]+):\n((?: {4}.*\n|\n)+)/gm)].map((match) => match.slice(1)));
}

/** Runs the step of `parts.yml` that computes the job matrix. */
function select(args: string, variables: Readonly<Record<string, string>> = {}) {
  const script = scriptOf(readFileSync('.github/workflows/parts.yml', 'utf8'), 'Select the parts');
  const GITHUB_OUTPUT = join(tempDir(), 'output');
  const defaults = { SIZE: 'all', LARGE_RUNNER: 'large', LONG_TESTS: '', GITHUB_EVENT_NAME: 'workflow_dispatch' };
  const env = { PATH: process.env['PATH'], ARGUMENTS: args, GITHUB_OUTPUT, ...defaults, ...variables };
  const { status, stdout } = spawnSync(process.execPath, ['--eval', script], { env, encoding: 'utf8' });
  if (status !== 0) return { status };
  return { status, stdout, jobs: JSON.parse(readFileSync(env.GITHUB_OUTPUT, 'utf8').replace(/^jobs=/, '')) };
}

test('each selected part is a job with its own timeout', () => {
  const jobs = [...DEFAULT_PARTS, ...FULL_PARTS].map((part) => ({ part, timeoutMinutes: PARTS[part].timeoutMinutes }));
  expect([...select('default').jobs, ...select('full').jobs]).toMatchObject(jobs);
  expect(jobs.filter(({ timeoutMinutes }) => timeoutMinutes > TIMEOUT_MINUTES_MAX)).toEqual([]);
  expect(jobsOf('parts.yml')['test']).toMatch(/timeout-minutes: \S+ matrix\.timeoutMinutes /);
});

test.each([
  ['all', 'large', ['check', 'drills'], false],
  ['all', '', ['check'], true],
  ['standard', 'large', ['check'], false],
  ['standard', '', ['check'], true],
  ['large', 'large', ['drills'], false],
  ['large', '', [], true],
])('size %s with LARGE_RUNNER=%s selects %j', (SIZE, LARGE_RUNNER, parts, warns) => {
  const { jobs, stdout } = select('check drills', { SIZE, LARGE_RUNNER });
  expect(jobs).toMatchObject(parts.map((part) => ({ part })));
  expect(/^::warning::.*: drills$/m.test(stdout ?? '')).toBe(warns);
});

test.each([
  ['pull_request', 'private', '', ['check']],
  ['pull_request', 'internal', 'false', ['check']],
  ['pull_request', 'private', 'true', ['check', 'damage', 'drills']],
  ['pull_request', 'public', '', ['check', 'damage', 'drills']],
  ['push', 'private', '', ['check', 'damage', 'drills']],
  ['workflow_dispatch', 'private', '', ['check', 'damage', 'drills']],
])('%s in a %s repository with LONG_TESTS=%s selects %j', (GITHUB_EVENT_NAME, VISIBILITY, LONG_TESTS, parts) => {
  const { jobs, stdout } = select('check damage drills', { GITHUB_EVENT_NAME, VISIBILITY, LONG_TESTS });
  expect(jobs).toMatchObject(parts.map((part) => ({ part })));
  expect(/^::warning::.*LONG_TESTS.*: damage drills$/m.test(stdout ?? '')).toBe(parts.length === 1);
});

test("a private repository's weekly run needs the opt-in", () => {
  const weekly = { GITHUB_EVENT_NAME: 'schedule', VISIBILITY: 'private' };
  expect(select('full', { ...weekly, LONG_TESTS: 'false' }).jobs).toEqual([]);
  expect(select('full', { ...weekly, LONG_TESTS: 'true' }).jobs).toHaveLength(FULL_PARTS.length);
  expect(select('full', { ...weekly, LONG_TESTS: 'yes' })).toEqual({ status: 1 });
});

test('the required check waits for no part that starts a rehearsal', () => {
  const rehearsing = globSync('test/**/*.{rehearsal,drill}.test.ts').map(partOf);
  expect(new Set(rehearsing)).toEqual(new Set(LARGE_PARTS));
  expect(jobsOf('ci.yml')['tests-passed']).toContain('needs: test\n');
  expect(jobsOf('ci.yml')['test']).toContain('size: standard\n');
});

test("the jobs keep /tmp on a volume, where Docker's tests can use overlay2", () =>
  expect(jobsOf('parts.yml')['test']).toMatch(/^ +options: .*--volume \/tmp\b/m));

test('a manual run of only large parts fails without a large runner', () => {
  expect(select('drills vm-box', { LARGE_RUNNER: '' })).toEqual({ status: 1 });
});

test('a failed selection fails the workflow', () => {
  expect(select('changed no-such-commit')).toEqual({ status: 2 });
});

test('a pull request runs the parts that it needs, and a push the default parts', () => {
  expect(jobsOf('ci.yml')['test']).toContain("== 'pull_request' && 'changed HEAD^1' || 'default'");
});

test('a tag publishes only after the default parts, docker and damage have passed', () => {
  const { test: tests, ...publishing } = jobsOf('image.yml');
  expect(tests).toContain('uses: ./.github/workflows/parts.yml\n    with:\n      arguments: default docker damage\n');
  const needs = Object.entries(publishing).map(([name, text]) => [name, /^ {4}needs: (.*)/m.exec(text)?.[1]]);
  expect(Object.fromEntries(needs)).toEqual({ image: 'test', archive: 'image' });
  // A condition such as always() would run a job after a failure.
  expect(Object.values(publishing).join('')).not.toMatch(/^ {4}if:/m);
});
