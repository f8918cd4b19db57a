/**
 * Moves large checkpoints off the event loop. SQLite checkpoints the write-ahead log (WAL) inside a commit, which is short while the WAL is.
 * But the WAL grows for as long as a backup holds its snapshot, and the first commit after the backup would copy all of it.
 */

import { fsync, openSync, statSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { Worker } from 'node:worker_threads';
import type { Log } from '../../../platform/log.ts';
import { WAL_SIZE_LIMIT_BYTES } from './database.ts';

/** SQLite's default: 4 MiB. */
const INLINE_PAGES = 1000;
/** With a larger backlog (16 MiB), a thread takes over. It exists only then, because it costs about 10 MB. */
const BACKLOG_PAGES_MAX = 4096;
/** Truncation blocks the event loop for 1 ms per MiB, and several times as long if the file system discards the blocks. */
const SHRINK_BYTES = 4_194_304;
const CHECK_EVERY_MS = 250;
const FLUSH_EVERY_MS = 5;
const RETRY_MS = 10_000;

/**
 * A passive checkpoint blocks neither readers nor the writer. If commits arrive meanwhile, SQLite leaves the copied pages unflushed, and the next
 * checkpoint on the event loop would wait for all of them. Source text, so that the release needs no further bundle.
 */
const THREAD_SOURCE = `
  const { workerData } = process.getBuiltinModule('node:worker_threads');
  const database = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(workerData.path, { timeout: 5000 });
  const backlogOf = (mode) => {
    const { log, checkpointed } = database.prepare('PRAGMA wal_checkpoint(' + mode + ')').get();
    return log - checkpointed;
  };
  const run = () => {
    const isBlocked = backlogOf('PASSIVE') > 0;
    process.getBuiltinModule('node:fs').fsyncSync(workerData.descriptor);
    if (backlogOf('NOOP') < ${INLINE_PAGES}) database.close();
    else setTimeout(run, isBlocked ? ${CHECK_EVERY_MS} : 0);
  };
  run();`;

/** Checkpoints now, unless that would take longer than a commit's own checkpoint. @returns whether the database file is up to date */
export function checkpointIfShort(database: DatabaseSync): boolean {
  return backlogOf(database, 'NOOP') <= INLINE_PAGES && backlogOf(database, 'PASSIVE') === 0;
}

/** @returns the pages of the WAL that are not in the database file afterwards */
function backlogOf(database: DatabaseSync, mode: 'NOOP' | 'PASSIVE'): number {
  const status = database.prepare(`PRAGMA wal_checkpoint(${mode})`).get();
  return Number(status?.['log']) - Number(status?.['checkpointed']);
}

export function startCheckpoints(database: DatabaseSync, log: Log): { stop(): Promise<void> } {
  const path = String(database.location());
  // Never closed: closing any descriptor of a file releases the POSIX locks that SQLite holds on it in this process.
  const descriptor = openSync(path, 'r');
  let thread: Worker | undefined;
  let retryAt = 0;
  const fail = (error: unknown) => {
    retryAt = performance.now() + RETRY_MS;
    log.error({ err: error }, 'the write-ahead log of the records could not be checkpointed');
  };
  const file = `${path}-wal`;
  const check = () => {
    const { size } = statSync(file);
    database.exec(`PRAGMA journal_size_limit = ${Math.max(WAL_SIZE_LIMIT_BYTES, size - SHRINK_BYTES)}`);
    if (thread !== undefined) return;
    if (backlogOf(database, 'NOOP') > BACKLOG_PAGES_MAX) startThread();
    // SQLite truncates the WAL in the first commit after a complete checkpoint.
    else if (size > WAL_SIZE_LIMIT_BYTES + SHRINK_BYTES && backlogOf(database, 'PASSIVE') === 0)
      database.exec('INSERT OR REPLACE INTO probe (id, filler) VALUES (1, randomblob(16))');
  };
  /** Flushes while the thread copies. One large flush at the end would occupy the disk, and every commit would wait behind it. */
  const flushWhileCopying = () =>
    fsync(descriptor, (error) => {
      if (error !== null) fail(error);
      else if (thread !== undefined) setTimeout(flushWhileCopying, FLUSH_EVERY_MS).unref();
    });
  const startThread = () => {
    const execArgv = ['--disable-warning=ExperimentalWarning'];
    thread = new Worker(THREAD_SOURCE, { eval: true, workerData: { path, descriptor }, execArgv });
    database.exec('PRAGMA wal_autocheckpoint = 0');
    flushWhileCopying();
    thread.on('error', fail).on('exit', () => {
      thread = undefined;
      database.exec(`PRAGMA wal_autocheckpoint = ${INLINE_PAGES}`);
    });
  };
  const timer = setInterval(() => {
    try {
      if (performance.now() >= retryAt) check();
    } catch (error) {
      fail(error);
    }
  }, CHECK_EVERY_MS);
  return {
    stop: async () => {
      clearInterval(timer);
      await thread?.terminate();
    },
  };
}
