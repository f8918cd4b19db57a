/** Detects damage to a SQLite database that SQLite does not report, or reports only to the request that meets it. */

import { closeSync, existsSync, openSync, readSync, realpathSync } from 'node:fs';
import { StoreUnavailable } from './errors.ts';
import { isCorruptionError } from './sqlite-errors.ts';

/** @see https://www.sqlite.org/fileformat2.html */
const DATABASE_MAGIC = Buffer.from('SQLite format 3\0');
/** The fourth byte of a write-ahead log's magic number depends on the byte order. */
const LOG_MAGIC = Buffer.of(0x37, 0x7f, 0x06);
/** The header of the `-shm` file, as 32-bit words in the host's byte order. @see https://www.sqlite.org/walformat.html */
const LOG_INDEX = { words: 25, version: 0, committedFrames: 4, checkpointedFrames: 24 };
const LOG_INDEX_VERSION = 3_007_000;

export const DAMAGE_FIX = 'Stop the server, and copy the file back or run `picl-idp restore BACKUP`';

/**
 * Checks the headers of an existing database's files. SQLite would silently ignore a lost write-ahead log, and with it
 * the latest commits.
 * The calling process must not have the database open, because closing a file releases the process's locks on it.
 * @returns the problem and its fix, or undefined if the files look intact
 */
export function findFileDamage(file: string): string | undefined {
  if (!readStart(file, DATABASE_MAGIC.length).equals(DATABASE_MAGIC))
    return `${file} is empty or damaged. ${DAMAGE_FIX}`;
  return findLostLog(file);
}

/** The part of {@link findFileDamage} that concerns the write-ahead log. A missing database has no such problem. */
export function findLostLog(file: string): string | undefined {
  if (!existsSync(file)) return undefined;
  const [log, index] = [`${realpathSync(file)}-wal`, `${realpathSync(file)}-shm`];
  // Read the index first. SQLite flushes the log's header before the index counts any frame.
  if (!hasPendingFrames(index) || readStart(log, LOG_MAGIC.length).equals(LOG_MAGIC)) return undefined;
  return `${log} is missing or damaged, but held the latest changes. ${DAMAGE_FIX}. To continue without those changes, stop the server and delete ${index}`;
}

function hasPendingFrames(indexFile: string): boolean {
  const words = new Uint32Array(Uint8Array.from(readStart(indexFile, 4 * LOG_INDEX.words)).buffer);
  const [committed = 0, checkpointed = 0] = [words[LOG_INDEX.committedFrames], words[LOG_INDEX.checkpointedFrames]];
  return words[LOG_INDEX.version] === LOG_INDEX_VERSION && committed > checkpointed;
}

/** Returns a file's first bytes. Those that it lacks are zero. */
function readStart(file: string, bytes: number): Buffer {
  const start = Buffer.alloc(bytes);
  if (!existsSync(file)) return start;
  const descriptor = openSync(file, 'r');
  try {
    readSync(descriptor, start);
  } finally {
    closeSync(descriptor);
  }
  return start;
}

/**
 * Makes a store's `ping` fail once any operation has met a damaged page, which `ping` itself would rarely read. It
 * keeps failing until a restart, as any repair needs one.
 */
export function withDamageCheck<Store extends { ping(): Promise<unknown> }>(store: Store, file: string): Store {
  let damage: StoreUnavailable | undefined;
  const noteDamage = (error: Error) => {
    if (isCorruptionError(error.cause))
      damage ??= new StoreUnavailable(`${file} is damaged. ${DAMAGE_FIX}`, { cause: error.cause });
    throw error;
  };
  const methods = Object.entries(store as unknown as Record<string, (...input: unknown[]) => Promise<unknown>>);
  const watched = Object.fromEntries(
    methods.map(([name, method]) => [name, (...input: unknown[]) => method(...input).catch(noteDamage)]),
  ) as unknown as Store;
  const ping = async () => {
    await watched.ping().catch((error: unknown) => Promise.reject(damage ?? error));
    if (damage !== undefined) throw damage;
  };
  return { ...watched, ping };
}
