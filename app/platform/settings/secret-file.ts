/** Checks the permissions of secret files and writes them atomically. */

import { type FileHandle, lstat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { isRoot, ownerOfFolder } from '../files/file-owner.ts';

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
  const setAccess = async (file: FileHandle) => {
    if (isRoot()) await preserveAccess(file, path);
  };
  try {
    await writeFileAtomically(path, text, { mode: 0o600, setAccess, replace });
  } catch (error) {
    const fileError = error as NodeJS.ErrnoException;
    // Add the path, which file handle errors such as ENOSPC lack. An error of `open` names what it could not open.
    if (fileError.syscall !== 'open') fileError.path = path;
    throw fileError;
  }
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
