/** Checks free disk space and explains disk-full errors for `picl-idp backup` and `restore`. */

import { statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** SQLite's result code for a full disk. */
const SQLITE_FULL = 13;

/** @throws Error if the folder's disk has less than `bytes` free */
export async function checkFreeSpace(folder: string, bytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(folder);
  const free = bavail * bsize;
  if (free < bytes)
    throw new Error(
      `the disk of ${folder} has ${formatByteSize(free)} free, and this needs more than ${formatByteSize(bytes)}${tmpdirHint(folder)}`,
    );
}

/** Wraps a disk-full error in a clearer message. Returns other errors unchanged. */
export function explainFullDisk(error: unknown, folder: string): unknown {
  if (!(error instanceof Error)) return error;
  const { code, errcode } = error as { code?: unknown; errcode?: unknown };
  const isFull = code === 'ENOSPC' || errcode === SQLITE_FULL || /No space left|disk is full/.test(error.message);
  return isFull
    ? new Error(`the disk of ${folder} is full; partial files were removed${tmpdirHint(folder)}`, { cause: error })
    : error;
}

function tmpdirHint(folder: string): string {
  const isTemporary = folder === tmpdir() || folder.startsWith(join(tmpdir(), '.picl-idp-'));
  return isTemporary ? ': set TMPDIR to a folder on a larger disk' : '';
}

export function formatByteSize(bytes: number): string {
  const unit = Math.min(3, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${(bytes / 1000 ** unit).toFixed(unit === 0 ? 0 : 1)} ${['B', 'kB', 'MB', 'GB'][unit]}`;
}
