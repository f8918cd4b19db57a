/** Checks the disk that holds an archive or its unpacked copy: its free space, and who can read it. */

import { stat, statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { formatSize } from '../../../platform/text/format.ts';

/** SQLite's result code for a full disk. */
const SQLITE_FULL = 13;

/** @returns a warning if the file system has ignored an archive's private mode, and its folder admits others */
export async function describeExposure(file: string): Promise<string | undefined> {
  const folder = dirname(file);
  const { mode } = await stat(file);
  const isReadableByOthers = (mode & 0o044) !== 0 && ((await stat(folder)).mode & 0o011) !== 0;
  if (!isReadableByOthers) return undefined;
  return `Others may be able to read the backups in ${folder}, whose file system gives them mode ${(mode & 0o777).toString(8)}. They hold the keys to all accounts, so restrict the share or its mount options.`;
}

/** In bytes. Some FUSE file systems report no size at all, which counts as unlimited. */
export async function measureFreeSpace(folder: string): Promise<number> {
  const { blocks, bavail, bsize } = await statfs(folder);
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
}

/** @throws Error if the folder's disk has less than `bytes` free */
export async function checkFreeSpace(folder: string, bytes: number): Promise<void> {
  const free = await measureFreeSpace(folder);
  if (free < bytes)
    throw new Error(
      `the disk of ${folder} has ${formatSize(free)} free, and this needs more than ${formatSize(bytes)}${tmpdirHint(folder)}`,
    );
}

export function isFullDiskError(error: unknown): boolean {
  const { code, errcode, message } = Object(error) as Readonly<Record<string, unknown>>;
  return code === 'ENOSPC' || errcode === SQLITE_FULL || /No space left|disk is full/.test(String(message));
}

/** Wraps a disk-full error in a clearer message. Returns other errors unchanged. */
export function explainFullDisk(error: unknown, folder: string): unknown {
  return isFullDiskError(error)
    ? new Error(`the disk of ${folder} is full; partial files were removed${tmpdirHint(folder)}`, { cause: error })
    : error;
}

function tmpdirHint(folder: string): string {
  const isTemporary = folder === tmpdir() || folder.startsWith(join(tmpdir(), '.picl-idp-'));
  return isTemporary ? ': set TMPDIR to a folder on a larger disk' : '';
}
