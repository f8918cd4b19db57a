/** Checks and recovers SQLite databases for `picl-idp backup` and `restore`. */

import { chmodSync, constants, copyFileSync, existsSync, statSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { findLostLog, lockExclusively } from '../../../storage/sqlite/damage.ts';
import { isBusyError, isCorruptionError } from '../../../storage/sqlite/errors.ts';
import { realPathOf } from '../../data-folder/layout.ts';
import { quoteUntrusted } from '../archive/manifest.ts';
import { findHeaderProblem, runCheckPragma } from './records-check.ts';

/** SQLite's busy timeout. A service process that is still shutting down may hold a lock. */
const BUSY_TIMEOUT_MS = 5000;

/**
 * Returns a URI with which SQLite opens the file as immutable, without creating `-wal` and `-shm` files.
 * Use this only for a private copy that has no open connection. SQLite ignores the write-ahead log of an immutable
 * file, so it would miss commits in the data folder's databases.
 */
export function immutableUri(file: string): string {
  return `${pathToFileURL(file).href}?immutable=1`;
}

/**
 * Runs SQLite's integrity check, which also compares indexes with their tables. It is too slow for Sync records.
 * @returns the first problem, or undefined if the database is intact
 */
export function findCorruption(file: string): string | undefined {
  try {
    using database = new DatabaseSync(file, { readOnly: true });
    const problem = runCheckPragma(database, 'integrity_check(1)');
    return problem === undefined ? findHeaderProblem(file) : quoteUntrusted(problem);
  } catch (error) {
    if (isCorruptionError(error)) return quoteUntrusted((error as Error).message);
    throw new Error(`${file} cannot be read`, { cause: error });
  }
}

/**
 * Whether a database exists, has all its commits and passes the integrity check. A database that has lost its
 * write-ahead log is not opened, because that would destroy the evidence.
 * @throws Error if the file cannot be read
 */
export async function isIntact(file: string): Promise<boolean> {
  return existsSync(file) && (await findLostLog(file)) === undefined && findCorruption(file) === undefined;
}

/**
 * Whether a database has all the named tables and no views. A backup is untrusted input, and a query on a crafted view
 * could run forever.
 */
export function hasTablesAndNoViews(file: string, names: readonly string[]): boolean {
  using database = new DatabaseSync(file, { readOnly: true });
  const schemaEntries = database.prepare("SELECT type, name FROM sqlite_schema WHERE type IN ('table', 'view')").all();
  return (
    schemaEntries.every(({ type }) => type === 'table') &&
    names.every((tableName) => schemaEntries.some(({ name }) => name === tableName))
  );
}

/**
 * Checkpoints a write-ahead log left by an unclean shutdown. SQLite does this when the only connection closes.
 * Corruption errors are ignored, because a restore must be able to replace a corrupt database.
 * @throws Error if another process has the database open, such as a backup or an orphaned storage service
 */
export async function checkpointDatabase(file: string): Promise<void> {
  if (!existsSync(file) || (await findLostLog(file)) !== undefined) return;
  try {
    using database = new DatabaseSync(file, { timeout: BUSY_TIMEOUT_MS });
    lockExclusively(database);
  } catch (cause) {
    if (isBusyError(cause)) throw new Error(`another process has ${file} open: stop it first`, { cause });
    if (!isCorruptionError(cause)) throw new Error(`${file} cannot be opened for writing`, { cause });
  }
}

/** Copies a database that no process has open, and merges its write-ahead log into the copy. */
export async function copyWithLog(file: string, target: string): Promise<void> {
  const suffixes = hasLog(file) ? ['', '-wal'] : [''];
  for (const suffix of suffixes) {
    copyFileSync(realPathOf(file) + suffix, target + suffix, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE);
    chmodSync(target + suffix, 0o600);
  }
  if (suffixes.length > 1) await checkpointDatabase(target);
}

export function hasLog(file: string): boolean {
  return (statSync(`${realPathOf(file)}-wal`, { throwIfNoEntry: false })?.size ?? 0) > 0;
}
