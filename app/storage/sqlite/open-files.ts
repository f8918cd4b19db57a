/**
 * Detects that a database, its write-ahead log or the log's index is no longer the file that SQLite has open. SQLite
 * would keep committing to the old file, which the next start does not find.
 *
 * It compares inodes, so it misses a file that is overwritten in place. It also misses a replacement to which a FUSE file
 * system gives the same inode number. mergerfs does so if it derives them from paths, or if files move behind the pool.
 */

import { existsSync, rmSync, statSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { describeFileError } from '../../platform/files/file-errors.ts';
import type { Log } from '../../platform/log/log.ts';
import { DatabaseUnwritable } from './errors.ts';
import { followOpenLog } from './open-log.ts';
import { checkpoint, clearPath, type Rescue, saveCopy } from './rescue.ts';
import { describePendingCopy, findPendingCopy } from './rescued-copies.ts';

/**
 * An idle service must notice too, because a crash would lose the commits in a deleted log. If the process is killed
 * before it notices a replaced database, the next start applies the old log to the replacement.
 */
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

/** Watches the files until the connection closes. It opens only the log, as closing another would release SQLite's locks. */
export function watchOpenFiles(database: DatabaseSync, { file, readOnly = false, log }: WatchOptions): OpenFiles {
  const location = database.location();
  const closeDatabase = () => {
    if (database.isOpen) database.close();
  };
  if (location === null) return { check: () => undefined, problem: () => undefined, close: closeDatabase };
  // The first read opens the log and the index.
  database.exec('PRAGMA schema_version');
  const logPath = `${location}-wal`;
  const sideFiles = [logPath, `${location}-shm`];
  // The database is compared last, so that a folder that is swapped meanwhile does not look like a lost log.
  const findLost = trackFiles([...sideFiles, file]);
  const findMoved = trackFiles([location]);
  const isMoved = () => findMoved().length > 0;
  let openLog = readOnly || !existsSync(logPath) ? undefined : followOpenLog(database, logPath);
  /** Final, because the connection cannot get its own log back. */
  let isLogOverwritten = false;
  // A service that restarts inside a running box opens the replacement, and must not write to it either.
  const earlierCopy = readOnly ? undefined : findPendingCopy(file);
  let problem: DatabaseUnwritable | undefined;
  /** One copy is enough, because the connection is read-only from then on. */
  let copy: Rescue | undefined;

  const isLogOwn = () => {
    isLogOverwritten ||= openLog?.isOwn() === false;
    return !isLogOverwritten;
  };
  const copyOnce = () => {
    copy ??= saveCopy(database, file, isLogOwn);
    return copy.advice;
  };
  /** Once the database is complete again, later writes would make the copy stale. */
  const discardCopy = () => {
    if (copy?.path !== undefined) rmSync(copy.path, { force: true });
    copy = undefined;
  };
  /** The next start would apply the open log to the replacement, and corrupt it. @returns a sentence for the operator */
  const moveLogAside = () => {
    try {
      // If only a link has changed, the log is still beside its own database.
      if (isMoved() && isLogOwn())
        for (const path of sideFiles) if (!findLost().includes(path)) openLog?.moveAside(path);
    } catch (error) {
      return `Move ${sideFiles.join(' and ')} to another folder before the next start, because the server cannot: ${describeFileError(error, logPath)}. `;
    }
    const movedLog = openLog?.moved.get(logPath);
    if (movedLog === undefined || !statSync(movedLog, STAT_OPTIONS)?.size) return '';
    return `Its write-ahead log is now ${movedLog}, and belongs to the original only. `;
  };
  /** The log goes first, because the process may be killed during the copy. */
  const abandonDatabase = () => moveLogAside() + copyOnce();
  /** Saves what can be saved. @returns what the operator must do */
  const rescue = (lost: readonly string[]) => {
    if (readOnly) return "Follow the dbwriter's advice in this log, or restart the server if there is none";
    if (lost.includes(file) || isLogOverwritten) return abandonDatabase();
    const isSaved = checkpoint(database);
    openLog?.note();
    if (!isSaved)
      return `The latest writes are not yet saved in ${file}, because of another program or a disk error. ${copyOnce()}`;
    if (findLost().includes(file)) return abandonDatabase();
    for (const path of lost) clearPath(path);
    discardCopy();
    return `All earlier writes are saved in ${file}: restart the server`;
  };
  /** Lists what another program has deleted or replaced. Once the original is back, so is its log. */
  const findChanged = () => {
    if (isLogOverwritten) return [file];
    if (openLog === undefined || problem === undefined) return findLost();
    if (!isMoved() && isLogOwn()) openLog.moveBack();
    const lost = isLogOverwritten ? [file] : findLost();
    return lost.includes(file) ? lost.filter((path) => !openLog?.moved.has(path)) : lost;
  };
  const inspect = (notesLog: boolean) => {
    try {
      if (earlierCopy !== undefined) return describePendingCopy(file, earlierCopy);
      const lost = findChanged();
      if (lost.length > 0) return `${lost.join(', ')}: deleted or replaced while in use. ${rescue(lost)}`;
      if (notesLog || openLog?.wasEmpty()) openLog?.note(() => !isMoved());
      discardCopy();
      return undefined;
    } catch (error) {
      return `${file} cannot be used: ${describeFileError(error, file)}`;
    }
  };
  /** Only the timer notes a log that has content, so that commits do not pay for it. */
  const compare = (notesLog = false) => {
    const message = inspect(notesLog);
    if (message === problem?.message) return;
    problem = message === undefined ? undefined : new DatabaseUnwritable(message, { outcomeUnknown: true });
    if (readOnly) return;
    database.exec(`PRAGMA query_only = ${problem !== undefined}`);
    if (problem === undefined) log?.info(`${file} accepts writes again`);
    else log?.error({ reason: problem.message }, 'a database accepts no more writes');
  };

  if (earlierCopy !== undefined) compare();
  const timer = setInterval(() => {
    if (!database.isOpen) clearInterval(timer);
    else if (!database.isTransaction) compare(true);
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
      // The last connection to close applies the log and deletes it, unless it is read-only or its database has moved.
      using _reader = database.isOpen && isLogOverwritten && !isMoved() ? tryToRead(location) : undefined;
      closeDatabase();
      openLog?.close();
      openLog = undefined;
    },
  };
}

/** @returns a connection that holds a shared lock, even if it has found the database damaged */
function tryToRead(file: string): DatabaseSync {
  const reader = new DatabaseSync(file, { readOnly: true });
  try {
    reader.exec('PRAGMA schema_version');
  } catch {
    // Only the lock matters.
  }
  return reader;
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
