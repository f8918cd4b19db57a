/**
 * Detects that a database, its write-ahead log or the log's index is no longer the file that SQLite has open. SQLite
 * would keep committing to the old file, which the next start does not find.
 */

import { renameSync, rmSync, statSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { describeFileError } from '../platform/file-errors.ts';
import type { Log } from '../platform/log.ts';
import { DAMAGE_FIX } from './sqlite-damage.ts';
import { DatabaseUnwritable } from './sqlite-errors.ts';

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
  if (location === null) return { check: () => undefined, problem: () => undefined };
  // The first read opens the log and the index.
  database.exec('PRAGMA schema_version');
  // The database is compared last, so that a folder that is swapped meanwhile does not look like a lost log.
  const openFiles = [`${location}-wal`, `${location}-shm`, file].flatMap(identify);
  const findLost = () => openFiles.filter(isLost).map(({ path }) => path);
  let problem: DatabaseUnwritable | undefined;

  /** Saves what can be saved. @returns what the operator must do */
  const rescue = (lost: readonly string[]) => {
    if (readOnly) return "Follow the dbwriter's advice in this log, or restart the server if there is none";
    // A checkpoint would empty a log that the database's replacement needs.
    if (lost.includes(file)) return `If a current copy is in its place, restart the server. If not: ${DAMAGE_FIX}`;
    if (!checkpoint(database))
      return `The latest writes are not yet saved in ${file}: close other programs that use it and check that its disk is not full, then restart the server once they are saved`;
    if (!findLost().includes(file)) for (const path of lost) clearPath(path);
    return `All earlier writes are saved in ${file}: restart the server`;
  };
  const inspect = () => {
    try {
      const lost = findLost();
      return lost.length === 0 ? undefined : `${lost.join(', ')}: deleted or replaced while in use. ${rescue(lost)}`;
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
  };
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

/** Moves all of the open log into the database. @returns false if another program or a disk error prevents that */
function checkpoint(database: DatabaseSync): boolean {
  try {
    return database.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get()?.['busy'] === 0;
  } catch {
    return false;
  }
}

/** After a crash, a stale log would corrupt the checkpointed database, and a stale index would make the start fail. */
function clearPath(path: string): void {
  const hasFrames = path.endsWith('-wal') && (statSync(path, STAT_OPTIONS)?.size ?? 0n) > 0n;
  if (hasFrames) renameSync(path, `${path}.replaced`);
  else rmSync(path, { force: true });
}
