/**
 * Group commit: makes the transactions of concurrent requests durable with one flush of SQLite's write-ahead log (WAL).
 * SQLite itself would flush once per transaction.
 */

import { closeSync, fdatasync, fdatasyncSync, openSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { promisify } from 'node:util';

export interface Flusher {
  /**
   * Resolves once all earlier commits would survive a host crash. A write must wait for this before it is acknowledged
   * or shown to a client.
   * @param uid the user whose data was written
   */
  flush(uid: number): Promise<void>;
  /** False from a `flush` for this user until that flush, or a later one, succeeds. */
  isFlushed(uid: number): boolean;
  /** Waits for pending flushes, and closes the database. */
  close(): Promise<void>;
}

export type FlushFile = (descriptor: number, writes: number) => Promise<void>;

const flushInThread = promisify(fdatasync);
/** A busy service keeps serving during the flush. For a single write, the thread handoff would only cost CPU time. */
const flushData: FlushFile = async (descriptor, writes) =>
  writes > 1 ? flushInThread(descriptor) : fdatasyncSync(descriptor);

/** Turns off SQLite's flush at each commit. SQLite still flushes around checkpoints, so a crash corrupts nothing. */
export function createFlusher(database: DatabaseSync, flushFile: FlushFile = flushData): Flusher {
  const path = database.location();
  if (path === null)
    return { flush: async () => undefined, isFlushed: () => true, close: async () => database.close() };
  // SQLite holds no locks on the WAL file, so a second descriptor is safe.
  const descriptor = openSync(`${path}-wal`, 'r+');
  // An earlier process may have been killed between a commit and its flush.
  fdatasyncSync(descriptor);
  database.exec('PRAGMA synchronous = NORMAL');
  let hasFailed = false;
  /** The users who wait for the next flush. */
  const waiting = new Set<number>();
  /** The users of the running flush, and of failed flushes since the last success. */
  const flushing = new Set<number>();
  /** The flush that has not started yet, and so covers every commit until it does. */
  let next: Promise<void> | undefined;
  let last: Promise<unknown> = Promise.resolve();

  const run = async () => {
    const writes = waiting.size;
    for (const uid of waiting) flushing.add(uid);
    waiting.clear();
    next = undefined;
    // After a failed flush the WAL may have a gap on disk, and recovery would ignore every commit behind that gap.
    if (hasFailed && database.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get()?.['busy'] !== 0)
      throw new Error('a flush failed, and a reader prevents the reset of the write-ahead log');
    hasFailed = true;
    await flushFile(descriptor, writes);
    hasFailed = false;
    flushing.clear();
  };
  return {
    isFlushed: (uid) => !waiting.has(uid) && !flushing.has(uid),
    flush: (uid) => {
      waiting.add(uid);
      if (next !== undefined) return next;
      // Wait for the rest of this event loop iteration, whose requests can then share the flush.
      next = last.then(() => new Promise((resolve) => setImmediate(resolve))).then(run);
      last = next.catch(() => undefined);
      return next;
    },
    close: async () => {
      await last;
      database.close();
      closeSync(descriptor);
    },
  };
}
