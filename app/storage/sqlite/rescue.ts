/** Saves the data of a connection whose files were deleted or replaced, and tells the operator how to go on. */

import { renameSync, rmSync, statfsSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { flushToDiskSync } from '../../platform/files/atomic-file.ts';
import { describeFileError } from '../../platform/files/file-errors.ts';
import { chownFromRoot, ownerOfFolder } from '../../platform/files/file-owner.ts';
import { INCOMPLETE_SUFFIX, newCopyPath } from './rescued-copies.ts';

/** A copy must leave room for the writes of the other database. */
const SPARE_BYTES = 16_777_216;
const OVERWRITTEN_ADVICE =
  'Another program has overwritten its write-ahead log, so no complete copy can be saved. Let that program finish, and then restart the server, which prints how to go on';

export interface Rescue {
  /** The copy, or the file that records a failed attempt for backups and the next start. */
  readonly path?: string | undefined;
  /** Whether all users' data is safe without the open files. */
  readonly isSafe: boolean;
  readonly advice: string;
}

/**
 * Writes a self-contained copy beside `file`, which is valid whatever files have taken the place of the open ones.
 * Blocks the event loop meanwhile, and leaves the connection read-only.
 * @param isLogOwn asked after the copy. One that was read through another log may mix two databases, so it stays incomplete.
 */
export function saveCopy(database: DatabaseSync, file: string, isLogOwn: () => boolean): Rescue {
  let partial: string | undefined;
  try {
    // A server that started before its disk was mounted is empty, and must not put a copy beside the real data.
    if (isLogOwn() && !hasUsers(database))
      return { isSafe: true, advice: 'The open database has no users, so no copy is saved: restart the server' };
    const path = newCopyPath(file);
    partial = createEmptyFile(path + INCOMPLETE_SUFFIX);
    checkRoom(database, dirname(path));
    vacuumInto(database, partial);
    if (!isLogOwn()) return { path: partial, isSafe: false, advice: OVERWRITTEN_ADVICE };
    renameSync(partial, path);
    flushToDiskSync(dirname(path));
    return {
      path,
      isSafe: true,
      advice: `A complete copy is saved as ${path}. Let any program that copies files finish, and then restart the server, which prints how to restore that copy or set it aside`,
    };
  } catch (error) {
    if (!isLogOwn()) return { path: partial, isSafe: false, advice: OVERWRITTEN_ADVICE };
    return {
      path: partial,
      isSafe: false,
      advice: `No copy could be saved in ${dirname(file)}: ${describeFileError(error, file)}. Fix that, then stop the server, which tries again. If that fails too, run \`picl-idp restore BACKUP\``,
    };
  }
}

/** Both databases have `users`. Deleted accounts count too, because an older database would bring them back. */
function hasUsers(database: DatabaseSync): boolean {
  const tables = database.prepare("SELECT name FROM sqlite_schema WHERE name IN ('accounts', 'users')").all();
  return tables.some(({ name }) => database.prepare(`SELECT 1 FROM ${name} LIMIT 1`).get() !== undefined);
}

function createEmptyFile(path: string): string {
  writeFileSync(path, '', { flag: 'wx', mode: 0o600 });
  chownFromRoot(path, ownerOfFolder(dirname(path)));
  return path;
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
  try {
    database.exec('PRAGMA query_only = false');
    database.prepare('VACUUM INTO ?').run(path);
    flushToDiskSync(path);
  } catch (error) {
    truncateSync(path);
    throw error;
  } finally {
    database.exec('PRAGMA query_only = true');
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
