/** Classifies SQLite's errors. The storage service uses it too, so it must not import the query builder. */

import { StoreUnavailable } from '../errors.ts';

const SQLITE_ERROR = 1;
/** The message for an invalid schema format number in the header, which has no result code of its own. */
const DAMAGED_FORMAT_NUMBER = 'unsupported file format';
const SQLITE_BUSY = 5;
/** `SQLITE_CORRUPT` and `SQLITE_NOTADB`. Other errors, such as a missing permission, say nothing about the data. */
const CORRUPTION_CODES = [11, 26];
/** The file ends before a page that it should have. */
const SQLITE_IOERR_SHORT_READ = 522;
/** The file system cannot map the write-ahead log's index into memory. */
const SQLITE_IOERR_SHMMAP = 5386;
/** `SQLITE_READONLY`, `SQLITE_IOERR` and `SQLITE_FULL`. A quota or a file size limit causes the second. */
const DISK_CODES = [8, 10, 13];
/** The primary result code is the low byte of the extended one. */
const PRIMARY_CODE_MASK = 0xff;

/** A database cannot be written, for a reason that the operator can fix. The message names the file and the fix. */
export class DatabaseUnwritable extends StoreUnavailable {}

/** Converts the error of a lock or of the disk to {@link DatabaseUnwritable}. Returns any other error unchanged. */
export function explainWriteError(cause: unknown, file: string): unknown {
  if (isBusyError(cause))
    return new DatabaseUnwritable(`${file} is locked by another program, such as sqlite3; close that program`, {
      cause,
    });
  if (isCorruptionError(cause) || !DISK_CODES.includes(extendedCodeOf(cause) & PRIMARY_CODE_MASK)) return cause;
  const fix =
    findMappingFix(cause) ??
    'check that its disk works and is not full or read-only, and that no quota or file size limit is reached';
  return new DatabaseUnwritable(`${file} cannot be written; ${fix}`, { cause });
}

/** SQLite's message for this error is only "disk I/O error". @returns undefined for any other error */
export function findMappingFix(error: unknown): string | undefined {
  if (extendedCodeOf(error) !== SQLITE_IOERR_SHMMAP) return undefined;
  return 'its file system refuses shared memory maps (mmap), which SQLite needs. Use a folder directly on a disk, or mount mergerfs with cache.files=partial';
}

/** Returns the first of an error and its causes that SQLite has thrown. */
export function findSqliteError(error: unknown): unknown {
  if (typeof error !== 'object' || error === null) return undefined;
  return 'errcode' in error ? error : findSqliteError((error as Error).cause);
}

/** Whether another connection holds a lock on the database. */
export function isBusyError(error: unknown): boolean {
  return (extendedCodeOf(error) & PRIMARY_CODE_MASK) === SQLITE_BUSY;
}

export function isCorruptionError(error: unknown): boolean {
  const code = extendedCodeOf(error);
  if (code === SQLITE_ERROR) return (error as Error).message === DAMAGED_FORMAT_NUMBER;
  return CORRUPTION_CODES.includes(code & PRIMARY_CODE_MASK) || code === SQLITE_IOERR_SHORT_READ;
}

function extendedCodeOf(error: unknown): number {
  return Number((error as { errcode?: unknown } | undefined)?.errcode);
}
