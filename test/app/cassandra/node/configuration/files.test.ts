/** Tests the atomicity, mode and ownership of configuration file writes. */

import { chmod, chown, lstat, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { readFileIfExists, writeConfiguration } from '../../../../../app/cassandra/node/configuration/files.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

let folder: string;
beforeEach(() => {
  folder = tempDir();
});

test('limits access to owner and group, regardless of the old mode and the umask', async () => {
  await writeFile(join(folder, 'one'), 'before', { mode: 0o666 });
  const umask = process.umask(0o077);
  try {
    await writeConfiguration(folder, [
      { name: 'one', text: 'first' },
      { name: 'two', text: 'second' },
    ]);
  } finally {
    process.umask(umask);
  }
  expect((await readdir(folder)).sort()).toEqual(['one', 'two']);
  expect(await readFile(join(folder, 'one'), 'utf8')).toBe('first');
  for (const name of ['one', 'two']) expect((await lstat(join(folder, name))).mode & 0o777).toBe(0o640);
});

test("gives files written by root the directory's owner", async () => {
  // Only root can change a directory's owner. For other users, the owners match anyway.
  const uid = process.getuid?.() === 0 ? 1234 : (process.getuid?.() ?? 0);
  const gid = process.getuid?.() === 0 ? 4321 : (process.getgid?.() ?? 0);
  await chown(folder, uid, gid);
  await writeConfiguration(folder, [{ name: 'one', text: 'first' }]);
  expect(await lstat(join(folder, 'one'))).toMatchObject({ uid, gid });
});

test('replaces a symlink instead of following it', async () => {
  await mkdir(join(folder, 'elsewhere'));
  await writeFile(join(folder, 'elsewhere/kept'), 'kept');
  await chmod(folder, 0o750);
  const { symlink } = await import('node:fs/promises');
  await symlink(join(folder, 'elsewhere/kept'), join(folder, 'one'));
  await writeConfiguration(folder, [{ name: 'one', text: 'first' }]);
  expect(await readFile(join(folder, 'elsewhere/kept'), 'utf8')).toBe('kept');
  expect((await lstat(join(folder, 'one'))).isSymbolicLink()).toBe(false);
});

test('leaves the old content and no partial file after a failed write', async () => {
  await mkdir(join(folder, 'one'));
  await expect(writeConfiguration(folder, [{ name: 'one', text: 'first' }])).rejects.toMatchObject({ code: 'EISDIR' });
  expect(await readdir(folder)).toEqual(['one']);
});

test('does not create a missing directory', async () => {
  await expect(writeConfiguration(join(folder, 'absent'), [])).rejects.toMatchObject({ code: 'ENOENT' });
});

test('returns undefined for a missing file, and throws for an unreadable one', async () => {
  expect(await readFileIfExists(join(folder, 'absent'))).toBeUndefined();
  await expect(readFileIfExists(folder)).rejects.toMatchObject({ code: 'EISDIR' });
});
