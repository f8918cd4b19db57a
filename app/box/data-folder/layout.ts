/**
 * Resolves the real location of the data folder's files for backup and restore. Any of them may be a symlink, a mount
 * point or read-only.
 */

import { accessSync, constants, existsSync, lstatSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { ignoreMissing } from '../../platform/files/file-errors.ts';

export const ACCOUNTS_FILE = 'accounts.sqlite';
export const RECORDS_FILE = 'records.sqlite';
export const DATABASES: readonly string[] = [ACCOUNTS_FILE, RECORDS_FILE];
/** What a running box locks. `lockForWriting` adds the `.writer` suffix. */
export const LOCKS: readonly string[] = ['box', ACCOUNTS_FILE];
/**
 * Suffixes of SQLite's auxiliary files. These files can hold committed data, and would corrupt a different database
 * that took the original's place.
 */
export const SIDE_FILE_SUFFIXES = ['-wal', '-shm', '-journal'] as const;

export function isLink(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

/**
 * Resolves all symlinks in a path. Unlike `realpath`, this also works if the path or a link's target does not exist
 * yet.
 */
export function realPathOf(path: string): string {
  try {
    return realpathSync.native(path);
  } catch (error) {
    ignoreMissing(error);
  }
  const parent = realPathOf(dirname(path));
  return isLink(path) ? realPathOf(resolve(parent, readlinkSync(path))) : join(parent, basename(path));
}

/** @throws Error for a link whose target is missing, which usually means that a volume is not mounted */
export function refuseBrokenLink(path: string): void {
  if (isLink(path) && !existsSync(path))
    throw new Error(`${path} is a link to ${realPathOf(path)}, which does not exist: mount it, or remove the link`);
}

/** How a file can be replaced. A mount point cannot be renamed, so it is overwritten in place. */
export function replacementMethod(path: string): 'rename' | 'overwrite' | 'read-only' {
  const realPath = realPathOf(path);
  let parent = dirname(realPath);
  while (!existsSync(parent)) parent = dirname(parent);
  if (isWritable(parent) && !isMountPoint(realPath)) return 'rename';
  return isWritable(realPath) ? 'overwrite' : 'read-only';
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Looks the path up in Linux's mount table; only Linux can mount single files. Comparing device numbers would not work,
 * because a bind mount can have the same device as its parent.
 */
export function isMountPoint(realPath: string): boolean {
  const mountTable = '/proc/self/mountinfo';
  if (!existsSync(mountTable)) return false;
  const escaped = realPath.replace(
    /[ \t\n\\]/g,
    (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`,
  );
  return readFileSync(mountTable, 'utf8')
    .split('\n')
    .some((line) => line.split(' ')[4] === escaped);
}
