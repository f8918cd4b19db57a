/**
 * Runs large SQLite checkpoints in a worker thread.
 * SQLite normally checkpoints the write-ahead log (WAL) during a commit, which is fast while the WAL is small. However,
 * the WAL grows for as long as a backup holds a read snapshot. The first commit after the backup would then block the
 * event loop to copy the entire WAL.
 */

import { fsync, openSync, statSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { Worker } from 'node:worker_threads';
import type { Log } from '../../../platform/log/log.ts';
import type { OpenFiles } from '../../../storage/sqlite/open-files.ts';
import { WAL_SIZE_LIMIT_BYTES } from './database.ts';

/** The WAL size at which a commit runs a checkpoint. This is SQLite's default of 4 MiB. */
const AUTOCHECKPOINT_PAGES = 1000;
/**
 * The backlog (16 MiB) above which a worker thread runs the checkpoint. The thread is started on demand, because it
 * uses about 10 MB.
 */
const BACKLOG_PAGES_MAX = 4096;
/**
 * How much the WAL file is truncated at a time. Truncation blocks the event loop for 1 ms per MiB, or several times
 * longer if the file system discards (TRIMs) freed blocks.
 */
const SHRINK_BYTES = 4_194_304;
const CHECK_EVERY_MS = 250;
const FLUSH_EVERY_MS = 5;
const RETRY_MS = 10_000;

/**
 * The worker thread's code. It is inlined as a string so that the release needs no extra bundle.
 * The worker runs passive checkpoints, which block neither readers nor the writer. It also calls fsync, because SQLite
 * skips the fsync if commits arrive during the checkpoint. Without that call, the next checkpoint on the event loop
 * would have to flush all copied pages.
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
    if (backlogOf('NOOP') < ${AUTOCHECKPOINT_PAGES}) database.close();
    else setTimeout(run, isBlocked ? ${CHECK_EVERY_MS} : 0);
  };
  run();`;

/**
 * Runs a checkpoint now, unless the backlog is larger than that of a normal automatic checkpoint.
 * @returns whether the database file is up to date
 */
export function checkpointIfSmall(database: DatabaseSync): boolean {
  return checkpointBacklog(database, 'NOOP') <= AUTOCHECKPOINT_PAGES && checkpointBacklog(database, 'PASSIVE') === 0;
}

/** Runs a checkpoint and returns the number of WAL pages still to be copied. The `NOOP` mode only measures. */
function checkpointBacklog(database: DatabaseSync, mode: 'NOOP' | 'PASSIVE'): number {
  const status = database.prepare(`PRAGMA wal_checkpoint(${mode})`).get();
  return Number(status?.['log']) - Number(status?.['checkpointed']);
}

export function startCheckpoints(database: DatabaseSync, openFiles: OpenFiles, log: Log): { stop(): Promise<void> } {
  const path = String(database.location());
  // Never closed: closing any descriptor of a file releases the POSIX locks that SQLite holds on it in this process.
  const descriptor = openSync(path, 'r');
  let thread: Worker | undefined;
  let retryAt = 0;
  const fail = (error: unknown) => {
    retryAt = performance.now() + RETRY_MS;
    log.error({ err: error }, 'the write-ahead log of the records could not be checkpointed');
  };
  const walPath = `${path}-wal`;
  const check = () => {
    const { size } = statSync(walPath);
    database.exec(`PRAGMA journal_size_limit = ${Math.max(WAL_SIZE_LIMIT_BYTES, size - SHRINK_BYTES)}`);
    if (thread !== undefined) return;
    if (checkpointBacklog(database, 'NOOP') > BACKLOG_PAGES_MAX) startThread();
    // Commit a dummy write, because SQLite truncates the WAL only in the first commit after a complete checkpoint.
    else if (size > WAL_SIZE_LIMIT_BYTES + SHRINK_BYTES && checkpointBacklog(database, 'PASSIVE') === 0)
      database.exec('INSERT OR REPLACE INTO probe (id, filler) VALUES (1, randomblob(16))');
  };
  /**
   * Calls fsync repeatedly while the worker copies pages. One large fsync at the end would saturate the disk and delay
   * every commit.
   */
  const flushWhileCopying = () =>
    fsync(descriptor, (error) => {
      if (error !== null) fail(error);
      else if (thread !== undefined) setTimeout(flushWhileCopying, FLUSH_EVERY_MS).unref();
    });
  const startThread = () => {
    // The thread opens the database by its path.
    openFiles.check();
    thread = new Worker(THREAD_SOURCE, { eval: true, workerData: { path, descriptor }, execArgv: [] });
    database.exec('PRAGMA wal_autocheckpoint = 0');
    flushWhileCopying();
    thread.on('error', fail).on('exit', () => {
      thread = undefined;
      database.exec(`PRAGMA wal_autocheckpoint = ${AUTOCHECKPOINT_PAGES}`);
    });
  };
  const timer = setInterval(() => {
    try {
      if (performance.now() >= retryAt && openFiles.problem() === undefined) check();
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
