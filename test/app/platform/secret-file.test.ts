/** Secret files: the modes that are accepted, and the errors that name a cause. */

import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { readSecret } from '../../../app/platform/settings/secrets.ts';
import { tempDir } from '../../support/temp-dir.ts';

let folder: string;
let path: string;
beforeEach(() => {
  folder = tempDir();
  path = join(folder, 'secret.json');
});

function readWithMode(mode: string): Promise<string> {
  writeFileSync(path, '\uFEFFhush');
  chmodSync(path, mode);
  return readSecret(`file:${path}`);
}

test.each(['600', '400', '440', '444', '640', '660'])('mode %s is accepted', async (mode) => {
  expect(await readWithMode(mode)).toBe('hush');
});

test.each(['644', '604', '666'])('mode %s is rejected, with the fix', async (mode) => {
  await expect(readWithMode(mode)).rejects.toThrow(new RegExp(`has mode ${mode}, .*run chmod 600`));
});

test.each([
  ['it does not exist', () => undefined],
  ['it is a folder', () => mkdirSync(path)],
  ['it is a symbolic link whose target is missing', () => symlinkSync(join(folder, 'gone'), path)],
])('the error says that %s', async (cause, prepare) => {
  prepare();
  await expect(readSecret(`file:${path}`)).rejects.toThrow(`secret file ${path} cannot be read: ${cause}`);
});
