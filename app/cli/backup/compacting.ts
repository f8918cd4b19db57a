/** Removes erased password versions and other deleted data from a backup's copy of the Sync database. */

import { existsSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { measureFreeSpace } from '../../box/archive/disk.ts';
import { RECORDS_FILE } from '../../box/data-folder/layout.ts';
import { immutableUri } from './databases.ts';

/** The copy may share its disk with the running server. */
const RESERVE_BYTES = 64 * 2 ** 20;
/** The cleaner has not yet removed these. */
const ERASED_VERSIONS = 'passwordVersions WHERE history IN (SELECT number FROM passwordHistories WHERE uid IS NULL)';

/**
 * Rebuilds the copy, because SQLite leaves the bytes of deleted rows in its pages. Check the copy first: a rebuild
 * would hide a damaged index.
 * @returns false, without changing anything, if the disk has no room for a second copy
 */
export async function compactRecords(copyFolder: string): Promise<boolean> {
  const file = join(copyFolder, RECORDS_FILE);
  if (!existsSync(file)) return true;
  if ((await measureFreeSpace(copyFolder)) < statSync(file).size + RESERVE_BYTES) return false;
  rebuild(file);
  // Only a rebuilt file can be changed without locks, because it is not in WAL mode.
  if (deleteErasedVersions(file)) rebuild(file);
  return true;
}

/** The copy is private, and SQLite's locks fail on many SMB and NFS mounts. */
function unlockedUri(file: string): string {
  return `${pathToFileURL(file).href}?nolock=1`;
}

function rebuild(file: string): void {
  const rebuilt = `${file}.new`;
  {
    using database = new DatabaseSync(immutableUri(file), { readOnly: true });
    database.exec('PRAGMA synchronous = OFF');
    database.prepare('VACUUM INTO ?').run(unlockedUri(rebuilt));
  }
  renameSync(rebuilt, file);
}

/** @returns whether there were any */
function deleteErasedVersions(file: string): boolean {
  using database = new DatabaseSync(unlockedUri(file));
  // A database of version 0.7.0 or earlier has no history.
  if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'passwordVersions'").get() === undefined) return false;
  database.exec('PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF');
  return database.prepare(`DELETE FROM ${ERASED_VERSIONS}`).run().changes > 0;
}
