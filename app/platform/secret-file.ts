/** Checks the permissions of secret files and writes them atomically. */

import { randomBytes } from 'node:crypto';
import { type FileHandle, link, lstat, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isRoot, ownerOfFolder } from './file-owner.ts';

/**
 * Whether a mode is acceptable for a secret file. Either only the owner and group have access, or the file is
 * read-only. The second case is allowed because container platforms mount secrets that way.
 */
export function isSecretMode(mode: number): boolean {
  return (mode & 0o007) === 0 || (mode & 0o222) === 0;
}

/**
 * Atomically and durably writes a file with mode 0600. When run as root, preserves the service user's access.
 * @param options with `replace: false`, an existing file is left unchanged and the call fails with EEXIST.
 */
export async function writeSecretFile(path: string, text: string, { replace }: { replace: boolean }): Promise<void> {
  const temporary = `${path}.${randomBytes(6).toString('hex')}.new`;
  const file = await open(temporary, 'wx', 0o600);
  try {
    try {
      if (isRoot()) await preserveAccess(file, path);
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    if (replace) await rename(temporary, path);
    else await link(temporary, path);
  } catch (error) {
    // Add the path, which file handle errors such as ENOSPC lack.
    throw Object.assign(error as Error, { path });
  } finally {
    await rm(temporary, { force: true });
  }
  await flushFolder(dirname(path));
}

/** Makes the folder's new and renamed entries survive a crash of the host. */
export async function flushFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  await folder.sync().finally(() => folder.close());
}

/**
 * Keeps a file written by root accessible to the service. The file gets the owner and mode of the file that it
 * replaces, or otherwise the owner of its folder.
 */
async function preserveAccess(file: FileHandle, path: string): Promise<void> {
  const oldStats = await lstat(path).catch(() => undefined);
  const isReadableByOthers =
    oldStats?.isFile() === true && (oldStats.mode & 0o044) !== 0 && isSecretMode(oldStats.mode);
  const owner =
    oldStats?.isFile() === true && (oldStats.uid !== 0 || isReadableByOthers) ? oldStats : ownerOfFolder(dirname(path));
  if (owner !== undefined) await file.chown(owner.uid, owner.gid);
  if (isReadableByOthers) await file.chmod(oldStats.mode & 0o777);
}
