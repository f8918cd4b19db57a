/** Locks that a running box (the single-host deployment) shares with commands and other boxes. */

import { setTimeout as wait } from 'node:timers/promises';
import { retry } from '../../platform/concurrency/waiting.ts';
import { LockHeld, lockForWriting } from '../../storage/sql/dialect/sqlite.ts';
import { trackFiles } from '../../storage/sqlite/open-files.ts';

/** A holder only writes and flushes one file, so two seconds of waiting cover a slow disk. */
const ATTEMPTS_MAX = 100;
const RETRY_INTERVAL_MS = 20;
const CHECK_EVERY_MS = 1000;

/**
 * Takes a lock, and takes it again whenever its file has been deleted or replaced, as by `rsync`. A second box or a
 * restore would otherwise find the new file unlocked.
 * @param path the lock file's path, without its `.writer` suffix
 * @returns a function that releases the lock
 * @throws like {@link lockForWriting}
 */
export function keepLocked(path: string): () => void {
  const lock = () => ({ release: lockForWriting(path), findLost: trackFiles([`${path}.writer`]) });
  let held = lock();
  const timer = setInterval(() => {
    try {
      if (held.findLost().length === 0) return;
      const previous = held;
      held = lock();
      previous.release();
    } catch {
      // The folder is unusable, which the health checks report, or another process was faster. Try again later.
    }
  }, CHECK_EVERY_MS).unref();
  return () => {
    clearInterval(timer);
    held.release();
  };
}

/**
 * Runs `change` while no other caller, in any process, holds the lock.
 * @param path the lock file's path, without its `.writer` suffix
 * @throws LockHeld if the lock stays taken
 */
export async function withFileLock<Result>(path: string, change: () => Promise<Result>): Promise<Result> {
  const unlock = await retry(async () => lockForWriting(path), {
    shouldRetry: (error, attempt) => error instanceof LockHeld && attempt < ATTEMPTS_MAX,
    pause: () => wait(RETRY_INTERVAL_MS),
  });
  return change().finally(unlock);
}
