/** The guard and the review never guess their base commit. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { parseAddedLines } from '../../../cli/guard/accepted.ts';
import { findBase, findEarlierBases, readBaseSnapshots, requireUpToDate } from '../../../cli/guard/base.ts';
import { SNAPSHOTS } from '../../../cli/project/paths.ts';
import { commit, git } from '../../support/repository.ts';
import { runIn, temporaryFolder } from '../../support/stacks/checkout.ts';

const folder = temporaryFolder();
afterAll(() => folder.remove());

function repository(name: string, branch = 'main'): string {
  git(folder.path, 'init', '--quiet', `--initial-branch=${branch}`, name);
  return join(folder.path, name);
}

describe('the base commit', () => {
  const origin = repository('origin');
  const first = commit(origin);
  commit(origin);
  const clone = (name: string, ...options: readonly string[]) => {
    git(folder.path, 'clone', '--quiet', ...options, `file://${origin}`, name);
    return join(folder.path, name);
  };

  test('is the parent in a full clone that has only main', () => {
    expect(findBase(undefined, clone('full', '--single-branch'))).toBe(first);
  });

  test('is unknown in a shallow clone, unless it is named and was fetched', () => {
    const shallow = clone('shallow', '--depth', '1');
    expect(() => findBase(undefined, shallow)).toThrow(/shallow.*git fetch --unshallow.*fetch-depth: 0/);
    expect(() => findBase(first, shallow)).toThrow(/allowed: a commit of this repository.*git fetch --unshallow/);
    expect(findBase(first, clone('deeper', '--depth', '2'))).toBe(first);
  });

  test('is unknown when the main branch has another name', () => {
    const root = repository('trunk', 'trunk');
    commit(root);
    commit(root);
    expect(() => findBase(undefined, root)).toThrow('git merge-base HEAD origin/BRANCH');
  });

  test('is never the unchanged first commit itself', () => {
    const root = repository('single');
    commit(root);
    expect(() => findBase(undefined, root)).toThrow('HEAD is the first commit');
  });

  test('is unknown outside a repository', () => {
    expect(() => findBase(undefined, folder.path)).toThrow('Run this in a git clone');
  });

  test('is unknown without git, and the guard exits with 2', () => {
    const { code, stderr } = runIn('.', ['cli/picl-idp.ts', 'guard'], { environment: { PATH: folder.path } });
    expect(stderr).toBe('guard: git is needed to read the base commit, and is not on the PATH. Install it.\n');
    expect(code).toBe(2);
  });
});

describe('when main and origin/main differ', () => {
  const snapshot = `${SNAPSHOTS}/qa/eu-west-1-data.json`;

  test('the base is the newest commit, and earlier unpushed templates are compared too', () => {
    const root = repository('ahead');
    const [pushed, first, second] = ['200', '400', '300'].map((text) => commit(root, { [snapshot]: text }));
    git(root, 'update-ref', 'refs/remotes/origin/main', 'HEAD~2');
    const last = commit(root);
    expect(findBase(undefined, root)).toBe(second);
    writeFileSync(join(root, snapshot), '500');
    expect(findBase(undefined, root)).toBe(last);
    git(root, 'switch', '--create', 'work');
    commit(root);
    expect(findBase(undefined, root)).toBe(last);
    expect(findEarlierBases(last, root)).toEqual([first, pushed]);
    expect(() => requireUpToDate(root)).not.toThrow();
  });

  test('the base is outdated only if HEAD lacks template changes', () => {
    const root = repository('behind');
    const first = commit(root, { [snapshot]: '200' });
    const unrelated = commit(root);
    const larger = commit(root, { [snapshot]: '400' });
    git(root, 'reset', '--hard', first);
    git(root, 'update-ref', 'refs/remotes/origin/main', unrelated);
    expect(() => requireUpToDate(root)).not.toThrow();
    git(root, 'update-ref', 'refs/remotes/origin/main', larger);
    expect(() => requireUpToDate(root)).toThrow('Run `git merge origin/main`');
  });
});

test.each([
  ['missing', {}, 'has no snapshots'],
  ['not JSON', { [`${SNAPSHOTS}/qa/eu-west-1-data.json`]: '<<<<<<< HEAD' }, 'qa/eu-west-1-data.json is not JSON'],
  ['not templates', { [`${SNAPSHOTS}/qa/eu-west-1-data.json`]: '{}' }, 'qa/eu-west-1-data.json is not a template'],
])('snapshots that are %s are refused', (name, files, message) => {
  const root = repository(name);
  expect(() => readBaseSnapshots(commit(root, files), root)).toThrow(message);
});

describe('regions/accepted-changes.txt', () => {
  test('accepts only what was added since the base commit', () => {
    const before = 'never-deployed qa\naccept qa-eu-west-1-data/Old\n';
    expect(parseAddedLines(before, `${before}# A comment.\naccept a/One b # unused\n`)).toEqual({
      resources: ['a/One', 'b'],
      neverDeployed: [],
    });
  });

  test('accepts a line again when it is added again, but not when its comment changes', () => {
    expect(parseAddedLines('never-deployed qa', 'never-deployed qa\nnever-deployed qa').neverDeployed).toEqual(['qa']);
    expect(parseAddedLines('never-deployed qa', 'never-deployed  qa # at that time').neverDeployed).toEqual([]);
  });

  test.each(['allow qa', 'accept'])('refuses the line "%s"', (line) => {
    expect(() => parseAddedLines('', line)).toThrow(`got "${line}", allowed: "accept NAME..."`);
  });
});
