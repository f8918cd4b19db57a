/** `.ci/run` in a scratch repository, with stand-ins for npm and the installation of system packages. */

import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { DEFAULT_PARTS, FULL_PARTS } from '../../../tools/ci/parts.cjs';
import { tempDir } from '../../support/temp-dir.ts';

/**
 * Records each call, and fails if its last argument is $FAILING. With `interrupted PART`, it terminates `.ci/run` instead.
 * If both `system` and `container` are selected, each waits for the other, so they pass only if they overlap, and
 * `system` is recorded first.
 */
const NPM = `#!/usr/bin/env bash
  for last; do :; done
  wait_for() {
    # The installation is called with the selected parts.
    grep '^packages' calls | grep -qE " $1( |$)" || return 0
    timeout 20 sh -c "until grep -q -- '-- $1$' calls; do sleep 0.05; done" || exit 1
  }
  echo "output of $last"
  [ "$last" != container ] || wait_for system
  echo "$*" >> calls
  [ "$last" != system ] || wait_for container
  [ "interrupted $last" != "$FAILING" ] || kill "$PPID"
  [ "$last" != "$FAILING" ] || { echo "a test of $last" >> "\${TEST_FAILURES_FILE:-/dev/null}"; exit 1; }`;

let folder: string;

function write(path: string, text = 'text\n') {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text, { mode: 0o755 });
}

function git(...args: readonly string[]) {
  const identity = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org'];
  execFileSync('git', [...identity, ...args], { cwd: folder, env: { PATH: process.env['PATH'] }, stdio: 'pipe' });
}

function commit() {
  git('add', '--all');
  git('commit', '--allow-empty', '--message', 'Change');
}

function run(parameters: readonly string[], failing = '') {
  write('calls', '');
  const env = { PATH: `${folder}/stubs:${process.env['PATH']}`, FAILING: failing };
  const { status, stdout, stderr } = spawnSync('bash', [join(folder, '.ci/run'), ...parameters], {
    env,
    encoding: 'utf8',
  });
  const calls = readFileSync(join(folder, 'calls'), 'utf8').split('\n').filter(Boolean);
  const parts = calls.filter((call) => call.startsWith('run ')).map((call) => call.split(' ').at(-1));
  return { status, stdout, stderr, calls, parts };
}

beforeEach(() => {
  folder = tempDir();
  for (const path of ['.ci', 'tools/ci']) cpSync(path, join(folder, path), { recursive: true });
  write('tools/install-test-packages.sh', 'echo "packages $*" >> calls; [ "$FAILING" != packages ]\n');
  write('tools/test-servers.ts', '');
  write('tools/ci/as-user.sh', 'echo "as user: $*" >> calls; exec "$@"\n');
  write('stubs/npm', NPM);
  write('.gitignore', 'calls\n');
  write('test/example.test.ts');
  write('Dockerfile');
});

describe('.ci/run', () => {
  test.each([
    [[], DEFAULT_PARTS],
    [['full'], FULL_PARTS],
    [
      ['default', 'container', 'damage'],
      [...DEFAULT_PARTS, 'damage'],
    ],
    [
      ['system', 'check', 'drills'],
      ['system', 'check', 'drills'],
    ],
    [
      ['full', 'drills', 'proofs'],
      ['drills', 'proofs'],
    ],
  ])('with the arguments %j runs %j', (parameters, parts) => {
    expect(run(parameters)).toMatchObject({ status: 0, parts });
  });

  test('runs only the quick tests as an ordinary user', () => {
    const asUser = run([]).calls.filter((call) => call.startsWith('as user'));
    expect(asUser).toEqual(['as user: npm run --silent test:part -- plain']);
  });

  test('runs each part once even after a failure, prints their times and failed tests, and fails', () => {
    const { status, stdout, parts } = run([], 'plain');
    expect({ status, parts }).toEqual({ status: 1, parts: DEFAULT_PARTS });
    expect(stdout).toMatch(/=== summary\n.*\n.*\nplain: FAILED in \d+ s\nslow: passed in \d+ s\n/);
    expect(stdout).toContain('=== failed tests\na test of plain\n=== summary');
  });

  test.each([
    ['system', 'container'],
    ['container', 'system'],
  ])('runs system and container at the same time, keeps their output apart, and fails if %s does', (failing, other) => {
    const { status, stdout, parts } = run([failing, other], failing);
    expect({ status, parts }).toEqual({ status: 1, parts: ['system', 'container'] });
    expect(stdout).toMatch(/=== system\noutput of system\nsystem: .*\n=== container\noutput of container\n/);
    const [, summary] = stdout.split('=== summary');
    expect(summary).toContain(`${failing}: FAILED`);
    expect(summary).toContain(`${other}: passed`);
  });

  test('prints the output of container if it is interrupted during system', () => {
    const { status, stdout } = run(['system', 'container'], 'interrupted system');
    expect(status).toBeNull();
    expect(stdout).toContain('=== container\noutput of container\n');
  });

  test.each(['ci', 'packages'])('runs no part if the installation of %s fails', (failing) => {
    expect(run([], failing)).toMatchObject({
      status: 1,
      parts: [],
      stderr: expect.stringContaining('installation failed'),
    });
  });

  test.each([
    [['full', 'cassandra', 'ring'], 'unknown part "ring"'],
    [['full', ''], 'unknown part ""'],
    [['drill'], 'unknown part "drill"'],
  ])('rejects the arguments %j before it installs anything', (parameters, message) => {
    const { status, stderr, calls } = run(parameters);
    expect({ status, calls }).toEqual({ status: 2, calls: [] });
    expect(stderr).toContain(message);
    expect(stderr).toContain(FULL_PARTS.join(' '));
  });

  test.each([
    [['--lst'], 'unknown option "--lst", allowed: --list --json --help'],
    [['changed'], 'changed: got 0 arguments, allowed: one BASE'],
    [['changed', 'main', 'plain'], 'changed: got 2 arguments, allowed: one BASE'],
    [['changed', 'main'], 'not a git repository'],
  ])('rejects %j with "%s"', (parameters, message) => {
    expect(run(parameters)).toMatchObject({ status: 2, calls: [], stderr: expect.stringContaining(message) });
  });

  test.each([
    [['--list', 'mysql', 'check'], 'mysql\ncheck\n'],
    [['check', '--json'], '[{"part":"check","timeoutMinutes":20}]\n'],
    [['--help'], expect.stringContaining('changed BASE')],
  ])('with %j prints, and neither installs nor runs anything', (parameters, stdout) => {
    expect(run(parameters)).toMatchObject({ status: 0, calls: [], stdout });
  });
});

describe('.ci/run changed', () => {
  const listed = () => run(['changed', 'main', '--list']).stdout.split('\n').filter(Boolean);

  beforeEach(() => {
    git('init', '--initial-branch=main');
    commit();
    git('switch', '--create', 'topic');
  });

  test('installs for the needed parts, and runs them', () => {
    write('Dockerfile', 'changed');
    commit();
    const { status, calls, parts } = run(['changed', 'main']);
    expect({ status, parts }).toEqual({ status: 0, parts: ['check', 'plain', 'container', 'docker'] });
    expect(calls).toContain('packages check plain container docker');
  });

  test.each([
    ['an unstaged edit', () => write('Dockerfile', 'changed')],
    ['an untracked file with an unusual name', () => write('compose.ü "1".yaml')],
    ['a deletion', () => rmSync(join(folder, 'Dockerfile'))],
    ['the old name of a renamed file', () => git('mv', 'Dockerfile', 'notes.txt')],
  ])('counts %s', (_name, change) => {
    change();
    expect(listed()).toEqual(['check', 'plain', 'container', 'docker']);
    commit();
    expect(listed()).toEqual(['check', 'plain', 'container', 'docker']);
  });

  test('ignores what changed on BASE after the branch left it', () => {
    git('switch', 'main');
    write('Dockerfile', 'changed');
    commit();
    git('switch', 'topic');
    write('notes.txt');
    expect(listed()).toEqual(['check', 'plain']);
  });

  test('passes without installing if nothing has changed', () => {
    const stderr = '.ci/run: nothing has changed, so no part is needed\n';
    expect(run(['changed', 'main'])).toMatchObject({ status: 0, calls: [], stdout: '', stderr });
    expect(run(['changed', 'main', '--json']).stdout).toBe('[]\n');
  });

  test.each(['mian', ''])('rejects the unknown BASE %j', (base) => {
    const stderr = `.ci/run: unknown BASE "${base}", allowed: a branch, tag or commit of this clone\n`;
    expect(run(['changed', base])).toMatchObject({ status: 2, calls: [], stderr });
  });

  test.each([
    ['HEAD^', 'unknown BASE'],
    ['origin/main', 'shares no commit with HEAD'],
  ])('says how to fetch the history that a shallow clone lacks for %s', (base, message) => {
    commit();
    const clone = tempDir();
    git('clone', '--depth=1', '--no-single-branch', `file://${folder}`, clone);
    folder = clone;
    const { status, stderr } = run(['changed', base]);
    expect(status).toBe(2);
    expect(stderr).toContain(message);
    expect(stderr).toContain('git fetch --unshallow');
  });
});
