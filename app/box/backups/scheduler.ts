/** Runs the backups of a box (the single-host deployment): every night, on request, and before a migration. */

import { singleFlight, withTimeout } from '../../platform/bounded-calls.ts';
import { HOUR_MS } from '../../platform/durations.ts';
import { explain } from '../../platform/explain.ts';
import { describeFileError, isFileError } from '../../platform/file-errors.ts';
import type { Log } from '../../platform/log.ts';
import { DataFolderRefused } from '../data-folder/data-folder.ts';
import type { Stoppable } from '../processes/shutdown.ts';
import type { BackupFolder } from './backup-folder.ts';
import { type FormatCommand, listNotices, presentBackups } from './notices.ts';
import type { BackupList, BackupStatus } from './status.ts';
import type { Uptime } from './steady-clock.ts';
import { readTimeZone } from './time-zone.ts';

/** The hour of the nightly backup, in the host's time zone. */
const NIGHTLY_HOUR = 3;
/** The schedule polls the clock, because one long timer would miss a suspended host or a corrected clock. */
const POLL_INTERVAL_MS = 10_000;
const RETRY_AFTER_MS = HOUR_MS;
/** A day, plus time for a change of daylight saving time and for the backup itself. */
const OVERDUE_AFTER_MS = 26 * HOUR_MS;
const TIMEOUT_MS = 6 * HOUR_MS;
/** How long a status waits for the folder, whose disk may be asleep. It is below the timeout of a metrics scrape. */
const REFRESH_TIMEOUT_MS = 3000;
/** Long enough for a sleeping disk to spin up. */
const UNRESPONSIVE_AFTER_MS = 45_000;

export interface BackupScheduler extends Stoppable {
  status(): BackupStatus;
  /** Looks at the folder first. The schedule does so only for a backup, which lets the folder's disk sleep. */
  refreshStatus(): Promise<BackupStatus>;
  /** As of the latest look at the folder. */
  list(): BackupList;
  dismissNotices(): Promise<void>;
  /** Starts a backup, unless one is running, and returns at once; `status().isRunning` is then true. */
  backUpNow(): void;
}

/** The steps that only the box's start calls. */
export interface StartingScheduler extends BackupScheduler {
  /**
   * Makes a backup, unless the list is empty. The promise never resolves if the box is shutting down.
   * @throws DataFolderRefused if the backup fails
   */
  backUpBefore(migrations: readonly string[]): Promise<void>;
  /** Call this for a server without users, before anyone can sign up. */
  checkForForeignBackups(): Promise<void>;
  /** Call this once the databases exist. */
  startSchedule(): void;
}

interface SchedulerOptions {
  readonly folder: BackupFolder;
  readonly omissions: readonly string[];
  readonly log: Log;
  readonly formatCommand: FormatCommand;
  readonly now: () => number;
  readonly uptime: () => Uptime;
  /** @default ten seconds */
  readonly intervalMs?: number;
}

export function createScheduler(options: SchedulerOptions): StartingScheduler {
  const { folder, omissions, log, formatCommand, now, uptime, intervalMs = POLL_INTERVAL_MS } = options;
  const startedAt = now();
  const timeZone = readTimeZone(startedAt);
  const stopping = new AbortController();
  let running: Promise<void> | undefined;
  let failure: BackupStatus['failure'];
  let timer: NodeJS.Timeout | undefined;
  let wasOverdue = false;
  let skippedAt: number | undefined;
  let refreshing = Promise.resolve();
  let refreshFailure: BackupStatus['failure'];
  let loggedNotices: readonly string[] = [];

  const logNewNotices = () => {
    const messages = listNotices(folder.history(), formatCommand).map(({ message }) => message);
    for (const message of messages) if (!loggedNotices.includes(message)) log.warn(message);
    loggedNotices = messages;
  };

  const refresh = singleFlight(REFRESH_TIMEOUT_MS, () => {
    const done = folder.refresh().then(
      () => {
        refreshFailure = undefined;
        logNewNotices();
      },
      (error: unknown) => {
        refreshFailure = { at: now(), reason: describeFailure(error) };
      },
    );
    const hangTimer = setTimeout(() => {
      refreshFailure = { at: now(), reason: `${folder.path} does not respond: check its disk or share` };
    }, UNRESPONSIVE_AFTER_MS);
    refreshing = done.finally(() => clearTimeout(hangTimer));
    return refreshing;
  });

  const attempt = async (pendingMigrations?: string) => {
    const timeout = new AbortController();
    const timeoutTimer = setTimeout(() => timeout.abort(new Error('it did not finish in six hours')), TIMEOUT_MS);
    try {
      const signal = AbortSignal.any([stopping.signal, timeout.signal]);
      await withTimeout(refreshing, UNRESPONSIVE_AFTER_MS);
      const backup = await folder.add({ madeAt: now(), uptime: uptime(), pendingMigrations }, signal);
      failure = undefined;
      skippedAt = backup === undefined ? now() : undefined;
      if (backup === undefined) return log.info('wrote no backup, because the server has no users');
      log.info(`wrote and verified the backup ${backup.name} (${backup.bytes} bytes)`);
      for (const omission of omissions) log.warn(omission);
    } catch (error) {
      if (stopping.signal.aborted) return;
      failure = { at: now(), reason: describeFailure(error) };
      log.error({ reason: failure.reason }, 'a backup failed');
    } finally {
      clearTimeout(timeoutTimer);
      logNewNotices();
    }
  };

  const run = (pendingMigrations?: string) => {
    if (stopping.signal.aborted) return undefined;
    running ??= attempt(pendingMigrations).finally(() => {
      running = undefined;
    });
    return running;
  };

  const status = (): BackupStatus => {
    const time = now();
    const backups = presentBackups(folder.history());
    const last = backups.at(-1);
    const succeededAt = skippedAt ?? last?.madeAt;
    return {
      folder: folder.path,
      isRunning: running !== undefined,
      last: last && { name: last.name, madeAt: last.madeAt, bytes: last.bytes },
      failure: refreshFailure ?? failure,
      skippedAt,
      isOverdue: Math.abs(time - (succeededAt ?? startedAt)) > OVERDUE_AFTER_MS,
      nextAt: nextAttemptAt(time, { madeAt: succeededAt, failedAt: failure?.at }),
      timeZone: timeZone.nameAt(time),
      count: backups.length,
      omissions,
      notices: listNotices(folder.history(), formatCommand),
    };
  };

  const poll = () => {
    const { isOverdue, nextAt } = status();
    if (isOverdue && !wasOverdue) log.warn('a backup is overdue');
    wasOverdue = isOverdue;
    if (nextAt <= now()) void run();
  };

  const expectExit = () => {
    clearInterval(timer);
    stopping.abort();
  };

  return {
    status,
    refreshStatus: async () => {
      if (running === undefined) await refresh().catch(() => undefined);
      return status();
    },
    list: folder.list,
    dismissNotices: () => folder.dismissNotices().then(logNewNotices),
    checkForForeignBackups: async () => {
      await folder.checkForForeignBackups().catch((err: unknown) => log.error({ err }, `${folder.path} is unusable`));
    },
    backUpNow: () => void run(),
    backUpBefore: async (migrations) => {
      if (migrations.length === 0) return;
      const pendingMigrations = migrations.join(', ');
      log.info(`backing up before these migrations: ${pendingMigrations}`);
      await run(pendingMigrations);
      if (stopping.signal.aborted) return new Promise(() => undefined);
      if (failure !== undefined)
        throw new DataFolderRefused(
          `the schema was not migrated, because the backup before it failed: ${failure.reason}. To migrate without a backup, start once without --backups`,
        );
    },
    startSchedule: () => {
      log.info(`the nightly backup runs at 0${NIGHTLY_HOUR}:00 in the time zone ${timeZone.nameAt(now())}`);
      if (timeZone.warning !== undefined) log.warn(timeZone.warning);
      logNewNotices();
      if (!stopping.signal.aborted) timer = setInterval(poll, intervalMs);
    },
    expectExit,
    stop: async () => {
      expectExit();
      await running;
    },
  };
}

/** A time in the future means that the clock was set back, which must not postpone the next backup. */
function nextAttemptAt(time: number, { madeAt, failedAt }: Record<'madeAt' | 'failedAt', number | undefined>): number {
  if (failedAt !== undefined) return failedAt > time ? time : Math.max(time, failedAt + RETRY_AFTER_MS);
  return madeAt === undefined || madeAt > time ? time : Math.max(time, nightAfter(madeAt));
}

function nightAfter(time: number): number {
  const date = new Date(time);
  const day = date.getDate() + (date.getHours() < NIGHTLY_HOUR ? 0 : 1);
  return new Date(date.getFullYear(), date.getMonth(), day, NIGHTLY_HOUR).getTime();
}

function describeFailure(error: unknown): string {
  return isFileError(error) ? `${error.path} cannot be used: ${describeFileError(error, error.path)}` : explain(error);
}
