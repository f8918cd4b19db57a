/** Saves the data of a connection whose files were deleted or replaced, and tells the operator how to go on. */

import { existsSync, realpathSync, renameSync, rmSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { describeFileError } from '../platform/file-errors.ts';
import { chownFromRoot, ownerOfFolder } from '../platform/file-owner.ts';

/** A copy must leave room for the writes of the other database. */
const SPARE_BYTES = 16_777_216;

export interface Rescue {
  /** The copy, unless it could not be saved. */
  readonly path?: string;
  readonly advice: string;
}

/**
 * Writes a self-contained copy beside `file`, which is valid whatever files have taken the place of the open ones.
 * Blocks the event loop meanwhile, and leaves the connection read-only.
 */
export function saveCopy(database: DatabaseSync, file: string): Rescue {
  try {
    // SQLite keeps the log beside the target of a symbolic link.
    const target = existsSync(file) ? realpathSync(file) : join(realpathSync(dirname(file)), basename(file));
    // The name is unique, because the copy of an earlier run may be the only one with its data.
    const path = `${target}.rescued-${Date.now()}`;
    checkRoom(database, dirname(target));
    vacuumInto(database, path);
    return {
      path,
      advice: `A complete copy is saved. Stop the server, rename ${path} to ${target}, delete ${target}-wal and ${target}-shm, and only then restart the server`,
    };
  } catch (error) {
    return {
      advice: `No copy could be saved in ${dirname(file)}: ${describeFileError(error, file)}. Fix that, then stop the server, which tries again. If that fails too, run \`picl-idp restore BACKUP\``,
    };
  }
}

function checkRoom(database: DatabaseSync, folder: string): void {
  const size = database.prepare('SELECT page_count * page_size AS bytes FROM pragma_page_count, pragma_page_size');
  const neededBytes = Number(size.get()?.['bytes']) + SPARE_BYTES;
  const { blocks, bavail, bsize } = statfsSync(folder);
  // Some FUSE file systems report no sizes.
  if (blocks > 0 && bavail * bsize < neededBytes)
    throw new Error(`its disk needs ${Math.ceil(neededBytes / 2 ** 20)} MiB free`);
}

function vacuumInto(database: DatabaseSync, path: string): void {
  const partial = `${path}.partial`;
  writeFileSync(partial, '', { flag: 'wx', mode: 0o600 });
  try {
    chownFromRoot(partial, ownerOfFolder(dirname(path)));
    database.exec('PRAGMA query_only = false');
    database.prepare('VACUUM INTO ?').run(partial);
    renameSync(partial, path);
  } finally {
    database.exec('PRAGMA query_only = true');
    rmSync(partial, { force: true });
  }
}

/** Moves all of the open log into the database. @returns false if another program or a disk error prevents that */
export function checkpoint(database: DatabaseSync): boolean {
  try {
    return database.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get()?.['busy'] === 0;
  } catch {
    return false;
  }
}

/** After a crash, a stale log would corrupt the checkpointed database, and a stale index would make the start fail. */
export function clearPath(path: string): void {
  const hasFrames = path.endsWith('-wal') && (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 0;
  if (hasFrames) renameSync(path, `${path}.replaced`);
  else rmSync(path, { force: true });
}
