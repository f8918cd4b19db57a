/** Keeps files that root creates, for example under sudo, usable by the user that the service runs as. */

import { lchownSync, lstatSync, readdirSync, type Stats, statSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = 0;
const STICKY_BIT = 0o1000;
/** Every start of a box leaves this lock file in its data folder. */
const BOX_LOCK_FILE = 'box.writer';

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export function isRoot(): boolean {
  return process.geteuid?.() === ROOT;
}

/**
 * The user who should own new files in a folder: the folder's owner or, on a volume that belongs to root, the user who ran the box there.
 * @returns undefined if this process is not root, or the folder is root's own.
 */
export function ownerOfFolder(folder: string): Owner | undefined {
  const stats = isRoot() ? statSync(folder, { throwIfNoEntry: false }) : undefined;
  // In a shared folder such as /tmp, any user could plant a lock file to be given root's files.
  if (stats === undefined || !stats.isDirectory() || (stats.mode & STICKY_BIT) !== 0) return undefined;
  const owner = stats.uid === ROOT ? lstatSync(join(folder, BOX_LOCK_FILE), { throwIfNoEntry: false }) : stats;
  return owner === undefined || owner.uid === ROOT ? undefined : { uid: owner.uid, gid: owner.gid };
}

/** Changes the owner of a file or folder of root's. Links are skipped, since they may lead to a system file. */
export function handOver(path: string, owner: Owner | undefined): void {
  if (owner === undefined) return;
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats?.uid === ROOT && isUnlinked(stats)) lchownSync(path, owner.uid, owner.gid);
}

function isUnlinked(stats: Stats): boolean {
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
  const existing = new Set(pathsBelow(folder));
  return () => {
    for (const path of pathsBelow(folder)) if (!existing.has(path)) handOver(path, owner);
  };
}

function* pathsBelow(folder: string): Generator<string> {
  for (const entry of entriesOf(folder)) {
    const path = join(folder, entry.name);
    yield path;
    if (entry.isDirectory()) yield* pathsBelow(path);
  }
}

function entriesOf(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    // A running process has removed the folder meanwhile.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
