/** `.github/review.sh`: the base commit for each GitHub event, and the job summary. */

import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { git } from '../../cli/project/git.ts';
import { tempDir } from '../support/temp-dir.ts';

const NO_COMMIT = '0'.repeat(40);
const IDENTITY = ['-c', 'user.name=test', '-c', 'user.email=test@example.org'];

let folder: string;
beforeEach(() => {
  folder = tempDir();
  git(folder, 'init', '--initial-branch=main');
  mkdirSync(join(folder, 'bin'));
  for (const name of ['calls', 'summary']) writeFileSync(join(folder, name), '');
  // Called as `npm run --silent SCRIPT -- ...`. Records the call, and fails if SCRIPT is $FAILING.
  const npm = '#!/usr/bin/env bash\nshift 2\necho "$*" >> calls\necho "output of $1"\n[ "$1" != "$FAILING" ]\n';
  writeFileSync(join(folder, 'bin/npm'), npm, { mode: 0o755 });
});

function commit(message = 'A change'): string {
  git(folder, ...IDENTITY, 'commit', '--allow-empty', '--message', message);
  return git(folder, 'rev-parse', 'HEAD');
}

function run(event: 'push' | 'pull_request', previousTip: string, failing = '') {
  const env = {
    PATH: `${folder}/bin:${process.env['PATH']}`,
    GITHUB_EVENT_NAME: event,
    GITHUB_STEP_SUMMARY: join(folder, 'summary'),
    RUNNER_TEMP: folder,
    PREVIOUS_TIP: previousTip,
    FAILING: failing,
  };
  const { status } = spawnSync('bash', [resolve('.github/review.sh')], { cwd: folder, env });
  const read = (name: string) => readFileSync(join(folder, name), 'utf8');
  return { status, calls: read('calls').split('\n').filter(Boolean), summary: read('summary') };
}

const callsFor = (base: string) => [`review -- ${base}`, `guard -- --base ${base}`];

test('a push is compared with the previous tip, and the review is the job summary', () => {
  const base = commit();
  commit();
  commit();
  expect(run('push', base)).toEqual({ status: 0, calls: callsFor(base), summary: 'output of review\n' });
});

test('a pull request is compared with the tip of its target branch', () => {
  commit();
  git(folder, 'switch', '--create', 'topic');
  const earlierHead = commit('On the branch');
  git(folder, 'switch', 'main');
  const base = commit('On main');
  git(folder, ...IDENTITY, 'merge', '--no-ff', '--message', 'Merge', 'topic');
  expect(run('pull_request', earlierHead).calls).toEqual(callsFor(base));
});

test('the push that creates the branch is compared with the parent commit', () => {
  const base = commit();
  commit();
  expect(run('push', NO_COMMIT).calls).toEqual(callsFor(base));
});

test('the first commit of a repository passes, and the summary says that nothing was compared', () => {
  commit();
  expect(run('push', NO_COMMIT)).toEqual({
    status: 0,
    calls: [],
    summary: expect.stringContaining('nothing was compared'),
  });
});

test('a shallow clone is not mistaken for a first commit', () => {
  commit();
  const head = commit();
  writeFileSync(join(folder, '.git/shallow'), `${head}\n`);
  expect(run('push', NO_COMMIT)).toEqual({ status: 2, calls: [], summary: expect.stringContaining('fetch-depth: 0') });
});

test('a previous tip that a force push removed fails the job', () => {
  commit();
  expect(run('push', 'a'.repeat(40))).toMatchObject({ status: 2, calls: [] });
});

test.each(['review', 'guard'])('a failing %s fails the job, and both still run', (failing) => {
  const base = commit();
  commit();
  expect(run('push', base, failing)).toMatchObject({ status: 1, calls: callsFor(base) });
});

test.each([
  ['', 'output of review\n'],
  ['guard', '# The guard failed\n\n    output of guard\n\noutput of review\n'],
  ['review', 'output of review\n\n**The review failed.** The log shows why.\n'],
])('with the failing command "%s", the summary and the comment are %j', (failing, text) => {
  commit();
  commit();
  expect(run('pull_request', '', failing).summary).toBe(text);
  expect(readFileSync(join(folder, 'review.md'), 'utf8')).toBe(text);
});
