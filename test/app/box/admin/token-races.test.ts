/** Tests a reset of the admin token between a request's first check and its lock. */

import { beforeEach, expect, jest, test } from '@jest/globals';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { tempDir } from '../../../support/temp-dir.ts';

type FileLock = typeof import('../../../../app/box/data-folder/file-lock.ts');

const beforeLock = jest.fn<() => Promise<unknown>>();
jest.mock('../../../../app/box/data-folder/file-lock.ts', () => ({
  withFileLock: async (...parameters: Parameters<FileLock['withFileLock']>) => {
    await beforeLock();
    return jest.requireActual<FileLock>('../../../../app/box/data-folder/file-lock.ts').withFileLock(...parameters);
  },
}));
const { acceptToken, resetToken, revealToken } = jest.requireActual<
  typeof import('../../../../app/box/admin/token-file.ts')
>('../../../../app/box/admin/token-file.ts');

const NOW = 1_700_000_000_000;

let folder: string;
beforeEach(() => {
  folder = tempDir(memoryTmpdir());
});

async function newCode(): Promise<string> {
  const { url } = await resetToken(folder, { publicUrl: 'https://sync.example', now: NOW });
  return url.replace(/.*#code=/, '');
}
const newToken = async () => (await revealToken(folder, await newCode(), NOW)) ?? '';

test('a link that is replaced meanwhile reveals no token', async () => {
  const code = await newCode();
  beforeLock.mockImplementationOnce(newCode);
  expect(await revealToken(folder, code, NOW)).toBeUndefined();
});

test('a token that is replaced during its first sign-in is rejected', async () => {
  expect(await acceptToken(folder, await newToken())).toBe(true);
  const token = await newToken();
  beforeLock.mockImplementationOnce(newToken);
  expect(await acceptToken(folder, token)).toBe(false);
});
