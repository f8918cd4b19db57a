/**
 * Detects that a database, its write-ahead log or the log's index is no longer the file that SQLite has open. SQLite
 * would keep committing to the old file, which the next start does not find.
 */

import { existsSync, rmSync, statSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { describeFileError } from '../platform/file-errors.ts';
import type { Log } from '../platform/log.ts';
import { DatabaseUnwritable } from './sqlite-errors.ts';
import { checkpoint, clearPath, type Rescue, saveCopy } from './sqlite-rescue.ts';
import { describePendingCopy, findPendingCopy } from './sqlite-rescued-copies.ts';

/** An idle service must notice too, because a crash would lose the commits in a deleted log. */
const CHECK_EVERY_MS = 1000;
const STAT_OPTIONS = { bigint: true, throwIfNoEntry: false } as const;

export interface OpenFiles {
  /**
   * Compares the files' identities. Call it between a commit and its acknowledgment.
   * @throws DatabaseUnwritable
   */
  check(): void;
  /** The result of the latest comparison. While there is a problem, the connection is read-only. */
  problem(): DatabaseUnwritable | undefined;
  /** Closes the connection if it is open, after a last attempt to save the data of lost files. */
  close(): void;
}

interface WatchOptions {
  /** The path that the next start will open, which may lead through symbolic links. */
  readonly file: string;
  /** @default false */
  readonly readOnly?: boolean;
  readonly log?: Log | undefined;
}

interface OpenFile {
  readonly path: string;
  readonly dev: bigint;
  readonly ino: bigint;
}

/** Watches the files until the connection closes. It never opens them, as closing one would release SQLite's locks. */
export function watchOpenFiles(database: DatabaseSync, { file, readOnly = false, log }: WatchOptions): OpenFiles {
  const location = database.location();
  const closeDatabase = () => {
    if (database.isOpen) database.close();
  };
  if (location === null) return { check: () => undefined, problem: () => undefined, close: closeDatabase };
  // The first read opens the log and the index.
  database.exec('PRAGMA schema_version');
  // The database is compared last, so that a folder that is swapped meanwhile does not look like a lost log.
  const findLost = trackFiles([`${location}-wal`, `${location}-shm`, file]);
  // A service that restarts inside a running box opens the replacement, and must not write to it either.
  const earlierCopy = readOnly ? undefined : findPendingCopy(file);
  let problem: DatabaseUnwritable | undefined;
  /** One copy is enough, because the connection is read-only from then on. */
  let copy: Rescue | undefined;

  const copyOnce = () => {
    copy ??= saveCopy(database, file);
    return copy.advice;
  };
  /** Once the database is complete again, later writes would make the copy stale. */
  const discardCopy = () => {
    if (copy?.path !== undefined) rmSync(copy.path, { force: true });
    copy = undefined;
  };
  const abandonDatabase = () => {
    const advice = copyOnce();
    // The next start would apply the open log to the replacement, and corrupt it. Without a copy the log must stay,
    // because the replacement may be a copy of this very database, which needs it.
    if (copy?.isSafe === true) checkpoint(database);
    return advice;
  };
  /** Saves what can be saved. @returns what the operator must do */
  const rescue = (lost: readonly string[]) => {
    if (readOnly) return "Follow the dbwriter's advice in this log, or restart the server if there is none";
    if (lost.includes(file)) return abandonDatabase();
    if (!checkpoint(database))
      return `The latest writes are not yet saved in ${file}, because of another program or a disk error. ${copyOnce()}`;
    if (findLost().includes(file)) return abandonDatabase();
    for (const path of lost) clearPath(path);
    discardCopy();
    return `All earlier writes are saved in ${file}: restart the server`;
  };
  const inspect = () => {
    try {
      if (earlierCopy !== undefined) return describePendingCopy(file, earlierCopy);
      const lost = findLost();
      if (lost.length > 0) return `${lost.join(', ')}: deleted or replaced while in use. ${rescue(lost)}`;
      discardCopy();
      return undefined;
    } catch (error) {
      return `${file} cannot be used: ${describeFileError(error, file)}`;
    }
  };
  const compare = () => {
    const message = inspect();
    if (message === problem?.message) return;
    problem = message === undefined ? undefined : new DatabaseUnwritable(message, { outcomeUnknown: true });
    if (readOnly) return;
    database.exec(`PRAGMA query_only = ${problem !== undefined}`);
    if (problem === undefined) log?.info(`${file} accepts writes again`);
    else log?.error({ reason: problem.message }, 'a database accepts no more writes');
  };

  const timer = setInterval(() => {
    if (!database.isOpen) clearInterval(timer);
    else if (!database.isTransaction) compare();
  }, CHECK_EVERY_MS).unref();
  return {
    check: () => {
      compare();
      if (problem !== undefined) throw problem;
    },
    problem: () => problem,
    close: () => {
      const isCopySaved = copy?.isSafe === true && copy.path !== undefined && existsSync(copy.path);
      if (database.isOpen) {
        if (!isCopySaved) discardCopy();
        compare();
      }
      closeDatabase();
    },
  };
}

/** Remembers which files have these paths now. @returns a function that lists those since deleted or replaced */
export function trackFiles(paths: readonly string[]): () => readonly string[] {
  const openFiles = paths.flatMap(identify);
  return () => openFiles.filter(isLost).map(({ path }) => path);
}

/** @returns nothing for a missing file, because a database that is not in WAL mode has no log */
function identify(path: string): readonly OpenFile[] {
  const stats = statSync(path, STAT_OPTIONS);
  return stats === undefined ? [] : [{ path, dev: stats.dev, ino: stats.ino }];
}

function isLost({ path, dev, ino }: OpenFile): boolean {
  const stats = statSync(path, STAT_OPTIONS);
  return stats?.ino !== ino || stats.dev !== dev;
}
