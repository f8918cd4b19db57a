/** Tests what the review reads about images from the base commit. */

import { expect, jest, test } from '@jest/globals';
import { kindsWithSameHash, newlyRecordedKinds } from '../../../cli/review/sources.ts';
import { commit, git, writeFiles } from '../../support/repository.ts';
import { tempDir } from '../../support/temp-dir.ts';

function repositoryWith(files: Record<string, string>): string {
  const root = tempDir();
  git(root, 'init', '--quiet', '--initial-branch=main');
  commit(root, files);
  return root;
}

function recordOf(serviceAmi: string, ringAmi: string): Record<string, string> {
  const images = (id: string) => [{ contentHash: 'a'.repeat(64), owner: '333333333333', amis: { 'us-east-1': id } }];
  return { 'regions/recorded-images.json': JSON.stringify({ service: images(serviceAmi), ring: images(ringAmi) }) };
}

test('only the kind of image with a new AMI counts as newly recorded', () => {
  const root = repositoryWith(recordOf('ami-0a000001', 'ami-0b000001'));
  expect(newlyRecordedKinds('HEAD', root)).toEqual([]);
  writeFiles(root, recordOf('ami-0a000001', 'ami-0b000002'));
  expect(newlyRecordedKinds('HEAD', root)).toEqual(['ring']);
});

test('a base with another CDK version gives a warning, and no image is said to keep its hash', () => {
  const lockfile = (version: string) => ({
    'package-lock.json': JSON.stringify({ packages: { 'node_modules/aws-cdk-lib': { version } } }),
  });
  const root = repositoryWith(lockfile('2.1.0'));
  writeFiles(root, lockfile('2.2.0'));
  const warn = jest.spyOn(console, 'error').mockImplementation(() => undefined);
  expect(kindsWithSameHash('HEAD', root)).toEqual([]);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('assumes that a changed image recipe is baked'));
  warn.mockRestore();
});
