/**
 * Waits for another program's write lock without blocking the event loop, which all services of a box may share.
 * SQLite's own busy timeout sleeps in the calling thread.
 */

import type { DatabaseSync } from 'node:sqlite';
import { withTimeout } from '../../platform/concurrency/bounded-calls.ts';
import { findSqliteError, isBusyError } from './errors.ts';

/** Even a reader, such as a backup, holds the write lock for an instant if it finds the log's index being updated. */
const BUSY_TIMEOUT_MS = 25;
const POLL_INTERVAL_MS = 20;
/**
 * How long a lock is awaited, from the first write that met it. Later writes fail at once, so that no queue builds up
 * behind that lock. It is also how long a write may keep starting new waits.
 */
const MAX_WAIT_MS = 2000;

export interface WriteLock {
  /** Receives any error. After one that a lock has caused, statements do not block until that lock is released. */
  noteFailure(error: unknown): void;
  /**
   * Returns the function that one write calls after each failed attempt, since another program can take a released
   * lock first. It resolves once the lock is released, and rejects with the error after a timeout, or if no lock caused it.
   */
  createWaiter(): (error: unknown) => Promise<void>;
  /** Repeats `write` until it gets the lock, or its wait times out. */
  run<Value>(write: () => Value | Promise<Value>): Promise<Value>;
}

/** Replaces the connection's busy timeout. */
export function watchWriteLock(database: DatabaseSync): WriteLock {
  const setBusyTimeout = (ms: number) => database.isOpen && database.exec(`PRAGMA busy_timeout = ${ms}`);
  setBusyTimeout(BUSY_TIMEOUT_MS);
  /** Set while another program has the lock. */
  let isReleasedInTime: Promise<boolean> | undefined;

  const pollUntilReleased = () =>
    new Promise<boolean>((resolve) => {
      setBusyTimeout(0);
      const timer = setInterval(() => {
        if (isLocked(database)) return;
        clearInterval(timer);
        setBusyTimeout(BUSY_TIMEOUT_MS);
        isReleasedInTime = undefined;
        resolve(true);
      }, POLL_INTERVAL_MS).unref();
    });
  /** Starts polling if a lock caused the error. @returns whether that lock is released in time */
  const watchForRelease = (error: unknown) => {
    if (!isBusyError(findSqliteError(error))) return false;
    isReleasedInTime ??= withTimeout(pollUntilReleased(), MAX_WAIT_MS).catch(() => false);
    return isReleasedInTime;
  };
  const createWaiter = () => {
    let deadline: number | undefined;
    return async (error: unknown) => {
      deadline ??= performance.now() + MAX_WAIT_MS;
      if (performance.now() > deadline || !(await watchForRelease(error))) throw error;
    };
  };
  return {
    noteFailure: (error) => void watchForRelease(error),
    createWaiter,
    run: async (write) => {
      const waitAfter = createWaiter();
      for (;;) {
        try {
          return await write();
        } catch (error) {
          await waitAfter(error);
        }
      }
    },
  };
}

function isLocked(database: DatabaseSync): boolean {
  if (!database.isOpen || database.isTransaction) return false;
  try {
    database.exec('BEGIN IMMEDIATE; ROLLBACK');
    return false;
  } catch (error) {
    return isBusyError(error);
  }
}
