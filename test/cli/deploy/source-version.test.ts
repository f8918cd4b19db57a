/** Tests how a release is named, and which checkouts count as older, with real git repositories. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import {
  describeVersion,
  findDowngrade,
  readSourceVersion,
  type SourceVersion,
} from '../../../cli/deploy/source-version.ts';
import { git } from '../../../cli/project/git.ts';
import { tempDir } from '../../support/temp-dir.ts';

let root: string;
let deployed: SourceVersion;
const inGit = (...args: string[]) => git(root, '-c', 'user.name=x', '-c', 'user.email=x@localhost', ...args);
const commit = (file: string, text: string) => {
  writeFileSync(join(root, file), text);
  inGit('add', '--all');
  inGit('commit', '--message', text);
};
const verdict = (folder = root) => findDowngrade(deployed, readSourceVersion(folder), folder)?.verdict;

beforeEach(() => {
  root = tempDir();
  inGit('init', '--initial-branch=main');
  mkdirSync(join(root, 'regions'));
  commit('regions/recorded-images.json', '{}');
  commit('dev.ts', 'closed');
  deployed = readSourceVersion(root);
});

test('the deployed commit and its descendants are not older', () => {
  expect(verdict()).toBeUndefined();
  commit('dev.ts', 'open again');
  expect(verdict()).toBeUndefined();
});

test('an ancestor is older, also with commits of its own', () => {
  inGit('checkout', 'HEAD^');
  expect(verdict()).toBe('older');
  commit('other.ts', 'unrelated');
  expect(verdict()).toBe('older');
});

test('a checkout that has not fetched the deployed commit is older', () => {
  deployed = { ...deployed, commit: 'a'.repeat(40) };
  expect(verdict()).toBe('older');
});

test('a squashed or rebased commit is not older', () => {
  inGit('checkout', 'HEAD^');
  commit('other.ts', 'unrelated');
  commit('dev.ts', 'closed');
  expect(verdict()).toBeUndefined();
});

test('a checkout without the uncommitted changes that were deployed is older, and a later commit may be', () => {
  writeFileSync(join(root, 'dev.ts'), 'larger');
  deployed = readSourceVersion(root);
  inGit('stash');
  expect(verdict()).toBe('older');
  commit('dev.ts', 'larger');
  expect(verdict()).toBe('unknown');
});

test('an untracked environment is an uncommitted change', () => {
  writeFileSync(join(root, 'regions/prod.ts'), '');
  expect(readSourceVersion(root).hasUncommittedChanges).toBe(true);
});

test("a bake's files are no uncommitted changes", () => {
  writeFileSync(join(root, 'regions/recorded-images.json'), '{ "service": [] }');
  expect(readSourceVersion(root).hasUncommittedChanges).toBe(false);
});

test('a shallow clone, or a folder without git, cannot be compared', () => {
  commit('dev.ts', 'newer');
  const shallow = join(tempDir(), 'clone');
  inGit('clone', '--depth=1', `file://${root}`, shallow);
  expect([verdict(shallow), verdict(tempDir())]).toEqual(['unknown', 'unknown']);
});

test.each([
  ['0.10.0', '0.9.0', 'older'],
  ['0.9.0', '0.10.0', undefined],
  ['0.9.0-rc.1', '0.9.0', undefined],
])('after version %s, version %s is %s', (before, after, expected) =>
  expect(findDowngrade({ version: before }, { version: after }, root)?.verdict).toBe(expected),
);

test.each([
  [
    { version: '0.5.0', commit: 'a'.repeat(40), hasUncommittedChanges: true },
    'version 0.5.0, from commit aaaaaaaaaaaa, with uncommitted changes',
  ],
  [{ commit: 'a'.repeat(40) }, 'an unknown version, from commit aaaaaaaaaaaa, possibly with uncommitted changes'],
  [{}, 'an unknown version, from an unknown commit'],
])('%j is described', (version, text) => expect(describeVersion(version)).toBe(text));
