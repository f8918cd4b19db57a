/** Turns file system errors into messages that give the cause and the fix. */

import { lstatSync, type Stats, statSync } from 'node:fs';
import { dirname } from 'node:path';

/** Codes of errors that can go away without a change of configuration. */
const TEMPORARY_ERROR_CODES = new Set(['ENOSPC', 'EDQUOT', 'EIO', 'EMFILE', 'ENFILE', 'ESTALE']);

/** Whether an error came from a system call on a path. */
export function isFileError(error: unknown): error is NodeJS.ErrnoException & { readonly path: string } {
  const { code, path } = (error ?? {}) as NodeJS.ErrnoException;
  return typeof code === 'string' && typeof path === 'string';
}

/** Rethrows every error but ENOENT. */
export function ignoreMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  return undefined;
}

export function isTemporaryFileError(error: unknown): boolean {
  return TEMPORARY_ERROR_CODES.has((error as NodeJS.ErrnoException | undefined)?.code ?? '');
}

/** @returns the cause and the fix, for example `the disk is full (ENOSPC); free some space` */
export function describeFileError(error: unknown, path: string): string {
  const { code, message } = error as NodeJS.ErrnoException;
  switch (code) {
    case 'EACCES':
    case 'EPERM':
      return `permission denied (${code}); ${describeOwnership(path)}`;
    case 'ENOENT':
      return tryStat(path, lstatSync)?.isSymbolicLink() === true
        ? 'it is a symbolic link whose target is missing (ENOENT); mount or restore the target'
        : 'it does not exist (ENOENT); check the path';
    case 'EROFS':
      return 'the file system is read-only (EROFS); mount it writable, or choose another path';
    case 'EBUSY':
      return 'it is a mount point and cannot be replaced (EBUSY); mount its folder writable instead';
    case 'ENOSPC':
    case 'EDQUOT':
      return `the disk is full (${code}); free some space`;
    case 'EISDIR':
      return 'it is a folder, not a file (EISDIR); Docker creates one when the source of a mount is missing';
    case 'ENOTDIR':
    case 'EEXIST':
      return `a file is in the place of a folder (${code}); check the path`;
    default:
      return message;
  }
}

/**
 * Describes the owner and mode of the path. If the path is missing or inaccessible, describes its nearest accessible
 * parent.
 */
function describeOwnership(path: string): string {
  const stats = tryStat(path, statSync);
  if (stats === undefined && dirname(path) !== path) return describeOwnership(dirname(path));
  const mode = ((stats?.mode ?? 0) & 0o7777).toString(8);
  const uid = process.geteuid?.();
  const fix = stats?.uid === uid ? `chmod u+rwX ${path}` : `chown it to uid ${uid}, or run as its owner`;
  return `${path} has owner ${stats?.uid}:${stats?.gid} and mode ${mode}, and this process runs as uid ${uid}: ${fix}`;
}

function tryStat(path: string, read: (path: string) => Stats): Stats | undefined {
  try {
    return read(path);
  } catch {
    return undefined;
  }
}
