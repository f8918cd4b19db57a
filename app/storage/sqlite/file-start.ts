/**
 * Reads the header of a file that SQLite may have open in this process. Closing any descriptor of a file releases all
 * of the process's POSIX locks on it, after which another process could delete the write-ahead log that is in use.
 */

import { type FileHandle, open, stat } from 'node:fs/promises';
import { ignoreMissing } from '../../platform/files/file-errors.ts';

/** The files that have been read, by device and inode. Each stays open until it is deleted. */
const handles = new Map<string, Promise<FileHandle>>();

/** Fills `target` with a file's first bytes, as far as they exist. */
export async function readFileStart<Target extends Buffer | Uint32Array>(
  file: string,
  target: Target,
): Promise<Target> {
  const handle = await openOnce(file).catch(ignoreMissing);
  await handle?.read(target, 0, target.byteLength, 0);
  return target;
}

async function openOnce(file: string): Promise<FileHandle> {
  const { dev, ino } = await stat(file, { bigint: true });
  const key = `${dev} ${ino}`;
  const known = handles.get(key);
  if (known !== undefined) return known;
  const opening = closeDeletedFiles([...handles]).then(() => open(file, 'r'));
  handles.set(key, opening);
  opening.catch(() => handles.delete(key));
  return opening;
}

/** Frees their descriptors and disk space. No other process can open a deleted file, so its locks do not matter. */
async function closeDeletedFiles(entries: readonly (readonly [string, Promise<FileHandle>])[]): Promise<void> {
  for (const [key, opening] of entries) {
    const handle = await opening.catch(() => undefined);
    const stats = await handle?.stat().catch(() => undefined);
    if (stats?.nlink === 0 && handles.delete(key)) await handle?.close();
  }
}
