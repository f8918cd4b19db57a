/** Locks the data folder of a box, so that no box runs on it during a restore. */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { PLAIN_FOLDERS } from '../../box/archive/manifest.ts';
import { ACCOUNTS_FILE, DATABASES, isLink, LOCKS, realPathOf, refuseBrokenLink } from '../../box/data-folder/layout.ts';
import { findServiceOwner, makeFolder, setOwner } from '../../box/data-folder/ownership.ts';
import { LockHeld, lockForWriting, readClosedNotice } from '../../storage/sql/dialect/sqlite.ts';

/** Creates the data folder if it is missing, and holds its locks while `step` runs. */
export async function withLockedFolder<Value>(folder: string, step: () => Promise<Value>): Promise<Value> {
  refuseMissingVolumes(folder);
  makeFolder(folder, findServiceOwner(folder));
  const unlock = lockFolder(folder);
  return step().finally(unlock);
}

/**
 * Fails if a symlink points into a missing folder, which usually means an unmounted volume. If only the target file is
 * missing, the restore recreates it.
 */
function refuseMissingVolumes(folder: string): void {
  const subfolders = PLAIN_FOLDERS.map((name) => join(folder, name));
  for (const path of [folder, ...subfolders]) refuseBrokenLink(path);
  for (const path of DATABASES.map((name) => join(folder, name))) {
    const pointsIntoMissingFolder = isLink(path) && !existsSync(dirname(realPathOf(path)));
    if (pointsIntoMissingFolder) refuseBrokenLink(path);
  }
}

/**
 * Takes the locks that a running box holds: one for the folder, named `box`, and one for the accounts database.
 * @returns a function that releases them
 * @throws Error if a box or a dbwriter holds one
 */
function lockFolder(folder: string): () => void {
  // When `picl-idp store move` moves the accounts out of SQLite, it closes that database by replacing its lock file
  // with a notice. A closed database cannot be locked.
  const isAccountsDatabaseClosed = readClosedNotice(join(folder, ACCOUNTS_FILE)) !== undefined;
  const lockNames = isAccountsDatabaseClosed ? ['box'] : LOCKS;
  const owner = findServiceOwner(folder);
  const unlocks: (() => void)[] = [];
  const unlock = () => {
    for (const release of unlocks) release();
  };
  try {
    for (const name of lockNames) {
      const path = join(folder, name);
      const lockFile = `${path}.writer`;
      const isNewLockFile = !existsSync(lockFile);
      unlocks.push(lockForWriting(path));
      // Under sudo, a new lock file must still belong to the service's user.
      if (isNewLockFile) setOwner(owner, lockFile);
    }
  } catch (cause) {
    unlock();
    if (cause instanceof LockHeld) throw new Error(`a box is running on ${folder}: stop it first`, { cause });
    throw new Error(`${folder} cannot be locked: run this as the service's user or with sudo`, { cause });
  }
  return unlock;
}
