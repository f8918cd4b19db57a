/** Classifies SQLite's errors. It imports nothing, so that the storage service need not load the query builder. */

const SQLITE_BUSY = 5;
/** `SQLITE_CORRUPT` and `SQLITE_NOTADB`. Other errors, such as a missing permission, say nothing about the data. */
const CORRUPTION_CODES = [11, 26];
/** The file ends before a page that it should have. */
const SQLITE_IOERR_SHORT_READ = 522;
/** The primary result code is the low byte of the extended one. */
const PRIMARY_CODE_MASK = 0xff;

/** Whether another connection holds a lock on the database. */
export function isBusyError(error: unknown): boolean {
  return (extendedCodeOf(error) & PRIMARY_CODE_MASK) === SQLITE_BUSY;
}

export function isCorruptionError(error: unknown): boolean {
  const code = extendedCodeOf(error);
  return CORRUPTION_CODES.includes(code & PRIMARY_CODE_MASK) || code === SQLITE_IOERR_SHORT_READ;
}

function extendedCodeOf(error: unknown): number {
  return Number((error as { errcode?: unknown } | undefined)?.errcode);
}
