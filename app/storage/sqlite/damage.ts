/** Detects damage to a SQLite database that SQLite does not report, or reports only to the request that meets it. */

import { rmSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import type { DatabaseSync } from 'node:sqlite';
import { ignoreMissing } from '../../platform/files/file-errors.ts';
import { StoreUnavailable } from '../errors.ts';
import { observeFailures } from '../observe-failures.ts';
import { isCorruptionError } from './errors.ts';
import { readFileStart } from './file-start.ts';

/** @see https://www.sqlite.org/fileformat2.html */
const DATABASE_MAGIC = Buffer.from('SQLite format 3\0');
/** The fourth byte of a write-ahead log's magic number depends on the byte order. */
const LOG_MAGIC = Buffer.of(0x37, 0x7f, 0x06);
/** The header of the `-shm` file, as 32-bit words in the host's byte order. @see https://www.sqlite.org/walformat.html */
const LOG_INDEX = { words: 25, version: 0, committedFrames: 4, checkpointedFrames: 24 };
const LOG_INDEX_VERSION = 3_007_000;

export const DAMAGE_FIX =
  'Stop the server. Then run `picl-idp restore BACKUP`, or move the database with its -wal and -shm files to another folder and copy the original back';

/**
 * Checks the headers of a database's files. SQLite would silently ignore a lost write-ahead log, and with it
 * the latest commits.
 * @returns the problem and its fix, or undefined if the files look intact
 */
export async function findFileDamage(file: string): Promise<string | undefined> {
  return (await startsWith(file, DATABASE_MAGIC)) ? findLostLog(file) : `${file} is missing or damaged. ${DAMAGE_FIX}`;
}

/** The part of {@link findFileDamage} that concerns the write-ahead log. A missing database has no such problem. */
export async function findLostLog(file: string): Promise<string | undefined> {
  const path = await realpath(file).catch(ignoreMissing);
  if (path === undefined) return undefined;
  const log = `${path}-wal`;
  const index = `${path}-shm`;
  // Read the index first. SQLite flushes the log's header before the index counts any frame.
  if (!(await hasPendingFrames(index)) || (await startsWith(log, LOG_MAGIC))) return undefined;
  return `${log} is missing or damaged, but held the latest changes. ${DAMAGE_FIX}. To continue without those changes, stop the server, and move ${index} and the log, if it exists, to another folder`;
}

/**
 * Locks a database against all other connections until this one closes, which then checkpoints the write-ahead log.
 * @throws SQLite's busy error if another process has the database open
 */
export function lockExclusively(database: DatabaseSync): void {
  database.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = FULL; BEGIN EXCLUSIVE; COMMIT');
  // In this mode, SQLite would delete the log but leave the index of a crashed process, so the log would seem lost.
  const file = database.location();
  if (file !== null) rmSync(`${file}-shm`, { force: true });
}

async function hasPendingFrames(indexFile: string): Promise<boolean> {
  const words = await readFileStart(indexFile, new Uint32Array(LOG_INDEX.words));
  const committed = words[LOG_INDEX.committedFrames] ?? 0;
  const checkpointed = words[LOG_INDEX.checkpointedFrames] ?? 0;
  return words[LOG_INDEX.version] === LOG_INDEX_VERSION && committed > checkpointed;
}

async function startsWith(file: string, magic: Buffer): Promise<boolean> {
  return magic.equals(await readFileStart(file, Buffer.alloc(magic.length)));
}

/**
 * Makes a store's `ping` fail once any operation has met a damaged page, which `ping` itself would rarely read. It
 * keeps failing until a restart, as any repair needs one.
 */
export function withDamageCheck<Store extends { ping(): Promise<unknown> }>(store: Store, file: string): Store {
  let damage: StoreUnavailable | undefined;
  const watched = observeFailures(store, (error) => {
    const { cause } = error as Error;
    if (isCorruptionError(cause)) damage ??= new StoreUnavailable(`${file} is damaged. ${DAMAGE_FIX}`, { cause });
  });
  const ping = async () => {
    await watched.ping().catch((error: unknown) => Promise.reject(damage ?? error));
    if (damage !== undefined) throw damage;
  };
  return { ...watched, ping };
}
