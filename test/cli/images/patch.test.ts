/** Tests `picl-idp release patch`, and the bakes that it makes necessary. */

import { existsSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { mock } from 'node:test';
import { beforeEach, expect, jest, test } from '@jest/globals';
import { currentContentHashes } from '../../../cli/images/current-images.ts';
import { neededBakes } from '../../../cli/images/needed.ts';
import { recordImages } from '../../../cli/images/record.ts';
import { releaseCommand } from '../../../cli/release-command/command.ts';
import { imagesOf } from '../../../lib/model/image/machine-image.ts';
import { readImagePatch } from '../../../regions/image-patch.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { tempDir } from '../../support/temp-dir.ts';

const root = tempDir();
const FILE = join(root, 'regions/image-patch.json');
for (const part of ['app', 'cli', 'package.json', 'package-lock.json']) symlinkSync(resolve(part), join(root, part));
// The command takes the temporary folder for the project.
jest.doMock('../../../cli/project/root.ts', () => ({
  requireProjectRoot: () => undefined,
  findDependentProject: () => root,
}));
beforeEach(() => rmSync(join(root, 'regions'), { recursive: true, force: true }));

/** @returns the command's output. */
async function patch(...options: string[]): Promise<string> {
  const program = releaseCommand()
    .exitOverride()
    .configureOutput({ writeErr: () => undefined });
  using write = jest.spyOn(process.stdout, 'write').mockReturnValue(true);
  await program.parseAsync(['patch', ...options], { from: 'user' });
  return write.mock.calls.join('');
}

test('an environment whose image is current needs one bake after a patch', async () => {
  const box = { ...fixtureEnvironment('dev'), images: 'recorded' } as const;
  const record = (ami: string) => recordImages(root, [box], { service: { 'us-east-1': ami }, ring: {} });
  record('ami-0a000001');
  expect(neededBakes(root, box, [box])).toEqual([]);
  await patch();
  expect(neededBakes(root, box, [box])).toMatchObject([{ region: 'us-east-1', kinds: ['service'] }]);
  record('ami-0a000002');
  expect(neededBakes(root, box, [box])).toEqual([]);
});

test('a patch after a reverted one reuses neither of its images', async () => {
  using timers = mock.timers;
  timers.enable({ apis: ['Date'] });
  await patch();
  const reverted = currentContentHashes(root);
  rmSync(FILE);
  timers.tick(1);
  await patch();
  const { service, ring } = currentContentHashes(root);
  expect(service).not.toBe(reverted.service);
  expect(ring).not.toBe(reverted.ring);
});

test('--ubuntu-date sets the parent image, also for later patches', async () => {
  await patch('--ubuntu-date', '20270115.1');
  expect(JSON.parse(await patch('--json'))).toEqual({
    file: 'regions/image-patch.json',
    requestedAt: expect.any(String),
    ubuntuDate: '20270115.1',
  });
  expect(imagesOf({ folder: '', contentHash: '', imagePatch: readImagePatch(root) }).ring.baseImage).toBe(
    'ssm:/aws/service/canonical/ubuntu/server/24.04/stable/20270115.1/arm64/hvm/ebs-gp3/ami-id',
  );
});

test.each(['current', '2027-01-15', '20271501'])('--ubuntu-date %s is rejected', async (date) => {
  await expect(patch('--ubuntu-date', date)).rejects.toThrow(`'${date}' is invalid. It must be the build date`);
  expect(existsSync(FILE)).toBe(false);
});

test.each([
  ['{', 'regions/image-patch.json is not valid JSON'],
  ['{ "requestedAt": "today" }', 'image-patch.requestedAt: got "today", must be a time in UTC'],
])('the damaged file %s stops a bake', async (text, message) => {
  await patch();
  writeFileSync(FILE, text);
  expect(() => currentContentHashes(root)).toThrow(message);
});
