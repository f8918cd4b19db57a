/**
 * Group commit: makes the transactions of concurrent requests durable with one flush of SQLite's write-ahead log (WAL).
 * SQLite itself would flush once per transaction.
 */

import { closeSync, fdatasync, fdatasyncSync, openSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { promisify } from 'node:util';
import type { OpenFiles } from '../../../storage/sqlite/open-files.ts';

export interface Flusher {
  /**
   * Resolves once all earlier commits would survive a host crash, in the files that the next start will open. A write
   * must wait for this before it is acknowledged or shown to a client.
   * @param uid the user whose data was written
   */
  flush(uid: number): Promise<void>;
  /** False from a `flush` for this user until that flush, or a later one, succeeds. */
  isFlushed(uid: number): boolean;
  /** Waits for pending flushes, and closes the database. */
  close(): Promise<void>;
}

/** @param userCount how many users are waiting for this flush */
export type FlushFile = (descriptor: number, userCount: number) => Promise<void>;

const flushInThread = promisify(fdatasync);
/**
 * Flushes in the thread pool if several users are waiting, so that a busy service keeps serving meanwhile. For a single
 * user, it blocks the main thread, because the handoff to another thread would only cost CPU time.
 */
const flushData: FlushFile = async (descriptor, userCount) =>
  userCount > 1 ? flushInThread(descriptor) : fdatasyncSync(descriptor);

/** Turns off SQLite's flush at each commit. SQLite still flushes around checkpoints, so a crash corrupts nothing. */
export function createFlusher(database: DatabaseSync, openFiles: OpenFiles, flushFile: FlushFile = flushData): Flusher {
  const path = database.location();
  // An in-memory database has no file, and so nothing to flush.
  if (path === null)
    return { flush: async () => undefined, isFlushed: () => true, close: async () => database.close() };
  // SQLite holds no locks on the WAL file, so a second descriptor is safe.
  const descriptor = openSync(`${path}-wal`, 'r+');
  // An earlier process may have been killed between a commit and its flush.
  fdatasyncSync(descriptor);
  database.exec('PRAGMA synchronous = NORMAL');
  let lastFlushFailed = false;
  /** The users who wait for the next flush. */
  const waiting = new Set<number>();
  /** The users of the running flush, and of failed flushes since the last success. */
  const flushing = new Set<number>();
  /** The flush that has not started yet, and so covers every commit until it does. */
  let nextFlush: Promise<void> | undefined;
  /** Resolves when all flushes requested so far have ended, even if they failed. Each new flush waits for it. */
  let allFlushesEnded: Promise<unknown> = Promise.resolve();

  const runFlush = async () => {
    const userCount = waiting.size;
    for (const uid of waiting) flushing.add(uid);
    waiting.clear();
    nextFlush = undefined;
    if (lastFlushFailed) {
      openFiles.check();
      resetWal(database);
    }
    try {
      await flushFile(descriptor, userCount);
    } catch (error) {
      lastFlushFailed = true;
      throw error;
    }
    lastFlushFailed = false;
    openFiles.check();
    flushing.clear();
  };
  return {
    isFlushed: (uid) => !waiting.has(uid) && !flushing.has(uid),
    flush: (uid) => {
      waiting.add(uid);
      if (nextFlush !== undefined) return nextFlush;
      // Wait for the rest of this event loop iteration, whose requests can then share the flush.
      nextFlush = allFlushesEnded.then(() => new Promise((resolve) => setImmediate(resolve))).then(runFlush);
      allFlushesEnded = nextFlush.catch(() => undefined);
      return nextFlush;
    },
    close: async () => {
      await allFlushesEnded;
      openFiles.close();
      closeSync(descriptor);
    },
  };
}

/**
 * Copies the whole WAL into the database file, and empties it. After a failed flush, the WAL may have a gap on disk,
 * and crash recovery would ignore every commit after that gap. Flushing the same WAL again is therefore not enough.
 */
function resetWal(database: DatabaseSync): void {
  const checkpoint = database.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get();
  const isBlocked = checkpoint?.['busy'] !== 0;
  if (isBlocked) throw new Error('a flush failed, and a reader prevents the reset of the write-ahead log');
}
