/**
 * Changes the owner of files that root creates, for example under sudo, so that the service's user can still use them.
 */

import { lchownSync, lstatSync, readdirSync, type Stats, statSync } from 'node:fs';
import { join } from 'node:path';

const ROOT_UID = 0;
const STICKY_BIT = 0o1000;
/**
 * The lock file that a box (the single-host deployment) leaves in its data folder. Its owner is the user who ran the
 * box.
 */
const BOX_LOCK_FILE = 'box.writer';

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export function isRoot(): boolean {
  return process.geteuid?.() === ROOT_UID;
}

/**
 * Returns the user who should own new files in a folder. This is the folder's owner or, if root owns the folder, the
 * owner of the lock file.
 * @returns undefined if this process is not root, or if no owner other than root is found.
 */
export function ownerOfFolder(folder: string): Owner | undefined {
  const stats = isRoot() ? statSync(folder, { throwIfNoEntry: false }) : undefined;
  // Ignore shared folders such as /tmp, where any user could plant a lock file and become the owner of root's new
  // files.
  if (stats === undefined || !stats.isDirectory() || (stats.mode & STICKY_BIT) !== 0) return undefined;
  const owner = stats.uid === ROOT_UID ? lstatSync(join(folder, BOX_LOCK_FILE), { throwIfNoEntry: false }) : stats;
  return owner === undefined || owner.uid === ROOT_UID ? undefined : { uid: owner.uid, gid: owner.gid };
}

/**
 * Changes the owner of a root-owned file or folder. Symlinks and hard links are skipped, because they may point to a
 * system file.
 */
export function chownFromRoot(path: string, owner: Owner | undefined): void {
  if (owner === undefined) return;
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats?.uid === ROOT_UID && isPlainFileOrFolder(stats)) lchownSync(path, owner.uid, owner.gid);
}

function isPlainFileOrFolder(stats: Stats): boolean {
  return stats.isDirectory() || (stats.isFile() && stats.nlink === 1);
}

/**
 * Takes a snapshot of a folder's entries.
 * @returns a function that chowns everything created since to the folder's owner. It does nothing unless this process
 * is root.
 */
export function trackNewFiles(folder: string): () => void {
  const owner = ownerOfFolder(folder);
  if (owner === undefined) return () => undefined;
  const existing = new Set(walkFolder(folder));
  return () => {
    for (const path of walkFolder(folder)) if (!existing.has(path)) chownFromRoot(path, owner);
  };
}

function* walkFolder(folder: string): Generator<string> {
  for (const entry of readEntries(folder)) {
    const path = join(folder, entry.name);
    yield path;
    if (entry.isDirectory()) yield* walkFolder(path);
  }
}

function readEntries(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    // Another process removed the folder during the scan.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
