/** Opens and checks the SQLite databases of a backup or of a stopped box. */

import { existsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { isBusyError, isCorruptionError } from '../../storage/sql/dialect/sqlite.ts';
import { quoted } from './manifest.ts';

/** How long to wait for a process that outlived its box, and is shutting down. */
const BUSY_MS_MAX = 5000;

/**
 * The name under which SQLite reads a private, closed copy without creating `-wal` and `-shm` files. It ignores an existing write-ahead log,
 * so it must never be used for a database of the data folder.
 */
export function immutable(file: string): string {
  return `${pathToFileURL(file).href}?immutable=1`;
}

/** Runs SQLite's integrity check, which also compares indexes with their tables. @returns the first problem; undefined without one */
export function damageOf(file: string): string | undefined {
  try {
    using database = new DatabaseSync(file, { readOnly: true });
    const result = String(database.prepare('PRAGMA integrity_check(1)').get()?.['integrity_check']);
    return result === 'ok' ? undefined : quoted(result.replace(/^\*\*\*.*\n/, ''));
  } catch (error) {
    if (isCorruptionError(error)) return quoted((error as Error).message);
    throw new Error(`${file} cannot be read`, { cause: error });
  }
}

/** Whether a database exists and is undamaged. @throws Error when that cannot be determined */
export function isSound(file: string): boolean {
  return existsSync(file) && damageOf(file) === undefined;
}

/** Whether a database has these tables, and no view: reading a crafted view might never end. */
export function hasTables(file: string, names: readonly string[]): boolean {
  using database = new DatabaseSync(file, { readOnly: true });
  const found = database.prepare("SELECT type, name FROM sqlite_schema WHERE type IN ('table', 'view')").all();
  return found.every(({ type }) => type === 'table') && names.every((one) => found.some(({ name }) => name === one));
}

/**
 * Recovers a database after any kind of stop: closing the only connection moves the write-ahead log into the file.
 * @throws Error while another process has it open, such as a backup, or a storage service whose box was killed
 */
export function recoverDatabase(file: string): void {
  if (!existsSync(file)) return;
  try {
    using database = new DatabaseSync(file, { timeout: BUSY_MS_MAX });
    database.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = FULL; BEGIN EXCLUSIVE; COMMIT');
  } catch (cause) {
    if (isBusyError(cause)) throw new Error(`another process has ${file} open: stop it first`, { cause });
    if (!isCorruptionError(cause)) throw new Error(`${file} cannot be opened for writing`, { cause });
  }
}
