/** Tests how git is used to count the commits since the recorded images were baked. */

import { beforeAll, expect, test } from '@jest/globals';
import { cleanSourceCommit, commitsSince } from '../../../cli/images/commits.ts';
import { releaseLag } from '../../../cli/images/release-lag.ts';
import { RELEASE_OF_SOURCES } from '../../../lib/model/readable-settings.ts';
import type { Environment, RecordedRelease } from '../../../regions/schema.ts';
import { LOADTEST, PROD } from '../../support/construct-stack.ts';
import { commit as commitFiles, git, writeFiles } from '../../support/repository.ts';
import { tempDir } from '../../support/temp-dir.ts';

const root = tempDir();
let first: string;

const write = (file: string, text: string) => writeFiles(root, { [file]: text });
const commit = (file: string) => commitFiles(root, { [file]: `${Math.random()}` });

beforeAll(() => {
  git(root, 'init', '-q');
  first = commit('app/main.ts');
});

test('counts only commits that change the contents of an image', () => {
  expect(commitsSince(root, first)).toBe(0);
  for (const file of ['docs/page.md', 'lib/image/image-build.ts', 'test/app/a.test.ts']) commit(file);
  expect(commitsSince(root, first)).toBe(0);
  for (const file of ['app/other.ts', 'lib/image/steps/base.sh', 'package-lock.json']) commit(file);
  expect(commitsSince(root, first)).toBe(3);
});

test('returns undefined for an unknown commit or outside a repository', () => {
  expect(commitsSince(root, 'a'.repeat(40))).toBeUndefined();
  expect(commitsSince('/', first)).toBeUndefined();
  expect(cleanSourceCommit('/')).toBeUndefined();
});

test('reports HEAD unless image sources have uncommitted changes, ignoring docs', () => {
  const head = commit('app/other.ts');
  write('docs/page.md', 'changed');
  expect(cleanSourceCommit(root)).toBe(head);
  write('app/new.ts', 'changed');
  expect(cleanSourceCommit(root)).toBeUndefined();
});

test('reports release lag only for an environment that has a recorded image', () => {
  const image = {
    contentHash: 'a'.repeat(64),
    owner: PROD.account,
    amis: { 'us-east-1': 'ami-0a000001' },
    release: 'aaaaaaaaaaaa',
  };
  const recordedImages = { service: [image], ring: [] };
  const lagOf = (environment: Environment, reads: RecordedRelease) =>
    releaseLag(root, environment, { recordedImages, releases: { aaaaaaaaaaaa: reads } });
  const ahead = commitsSince(root, first);
  expect(ahead).toBeGreaterThan(0);
  expect(lagOf(PROD, { ...RELEASE_OF_SOURCES, commit: first })).toEqual({
    release: 'aaaaaaaaaaaa',
    commit: first,
    commitsAhead: ahead,
  });
  expect(lagOf(PROD, RELEASE_OF_SOURCES)).toMatchObject({ commit: undefined, commitsAhead: undefined });
  expect(lagOf(LOADTEST, RELEASE_OF_SOURCES)).toBeUndefined();
  expect(lagOf({ ...PROD, account: '123456789012' }, RELEASE_OF_SOURCES)).toBeUndefined();
});
