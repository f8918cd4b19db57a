/** Locks the data folder of a box, so that no box runs on it during a restore. */

import { accessSync, constants, existsSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { LockHeld, lockForWriting, readClosedNotice } from '../../../storage/sql/dialect/sqlite.ts';
import { ACCOUNTS_FILE, DATABASES, isLink, LOCKS, realPathOf, refuseBrokenLink } from '../../data-folder/layout.ts';
import { findServiceOwner, makeFolder, setOwner } from '../../data-folder/ownership.ts';
import { completeRestore, discardStaging, isRestoreInterrupted } from '../../data-folder/replacing.ts';
import { explainFullDisk } from '../archive/disk.ts';
import { PLAIN_FOLDERS } from '../archive/manifest.ts';
import { checkpointDatabase, hasLog } from '../contents/databases.ts';
import { withCleanup } from '../contents/work-folders.ts';

interface LockOptions {
  readonly folder: string;
  readonly dryRun?: boolean | undefined;
}

/**
 * Creates the data folder if it is missing, and holds its locks while `step` runs. An earlier restore that was interrupted
 * after its commit is completed first, and `step` gets the folders that hold the files which that one replaced.
 * A dry run fails at such a restore instead, and removes a data folder that it has created.
 */
export async function withLockedFolder<Value>(
  { folder, dryRun }: LockOptions,
  step: (replacedEarlier: readonly string[]) => Promise<Value>,
): Promise<Value> {
  refuseMissingVolumes(folder);
  const newFolders = listMissingFolders(folder);
  makeFolder(folder, findServiceOwner(folder));
  const unlock = lockFolder(folder);
  try {
    if (!dryRun) return await step(completeRestore(folder));
    if (isRestoreInterrupted(folder))
      throw new Error(
        `${folder} has an interrupted restore, which a dry run does not complete: start the server, which does, and stop it again`,
      );
    discardStaging(folder);
    return await step([]);
  } finally {
    if (dryRun) await removeEmptyLog(join(folder, ACCOUNTS_FILE));
    const isTemporary = dryRun === true && newFolders.length > 0;
    if (isTemporary) for (const name of LOCKS) rmSync(join(folder, `${name}.writer`), { force: true });
    unlock();
    if (isTemporary) for (const path of newFolders) rmdirSync(path);
  }
}

/** Runs a step that stages files under the lock, and then removes whatever it has not installed. */
export function withLockedStaging<Value>(options: LockOptions, step: () => Promise<Value>): Promise<Value> {
  const { folder } = options;
  return withLockedFolder(options, () => withCleanup(() => discardStaging(folder), step)).catch((error: unknown) =>
    Promise.reject(explainFullDisk(error, folder)),
  );
}

/** A read-only connection leaves an empty write-ahead log and its index behind. Both are harmless if they must stay. */
async function removeEmptyLog(file: string): Promise<void> {
  if (!hasLog(file)) await checkpointDatabase(file).catch(() => undefined);
}

/** @returns the folder and its parents, as far as they are missing */
function listMissingFolders(path: string): readonly string[] {
  return existsSync(path) ? [] : [path, ...listMissingFolders(dirname(path))];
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
    // SQLite reports a file that it cannot create in the same way, whatever the reason.
    const paths = [folder, ...lockNames.map((name) => join(folder, `${name}.writer`))];
    const fix = paths.some(isDenied)
      ? "run this as the service's user or with sudo"
      : 'check that its disk is writable, is not full and supports file locks';
    throw new Error(`${folder} cannot be locked: ${fix}`, { cause });
  }
  return unlock;
}

function isDenied(path: string): boolean {
  try {
    accessSync(path, constants.R_OK | constants.W_OK);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES';
  }
}
