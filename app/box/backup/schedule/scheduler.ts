/** Runs the backups of a box (the single-host deployment): every night, on request, and before a migration. */

import { HOUR_MS } from '../../../platform/durations.ts';
import type { Log } from '../../../platform/log/log.ts';
import type { Uptime } from '../../../platform/time/steady-clock.ts';
import { DataFolderRefused } from '../../data-folder/data-folder.ts';
import type { Stoppable } from '../../processes/shutdown.ts';
import type { BackupFolder } from './backup-folder.ts';
import { createFolderRefresher } from './folder-refresher.ts';
import { describeFailure } from './inspect-folder.ts';
import { damagedNewest, type FormatCommand, listNotices, presentBackups } from './notices.ts';
import { isBackupOverdue, NIGHTLY_HOUR, nextAttemptAt } from './schedule.ts';
import type { BackupFailure, BackupList, BackupStatus } from './status.ts';
import { readTimeZone } from './time-zone.ts';

/** How often the scheduler checks the clock. One long timer would miss a suspended host or a corrected clock. */
const POLL_INTERVAL_MS = 10_000;
const BACKUP_TIMEOUT_MS = 6 * HOUR_MS;

export interface BackupScheduler extends Stoppable {
  /** Returns the status without reading the backup folder, so that its disk can sleep between backups. */
  status(): BackupStatus;
  /** Rereads the backup folder, unless a backup is running, and then returns the status. */
  refreshStatus(): Promise<BackupStatus>;
  /** Lists the backups that were found when the folder was last read. */
  list(): BackupList;
  dismissNotices(): Promise<void>;
  /** Starts a backup, unless one is running, and returns at once; `status().isRunning` is then true. */
  backUpNow(): void;
}

/** A scheduler with the additional methods that the box calls only while it starts. */
export interface StartingScheduler extends BackupScheduler {
  /**
   * Makes a backup, unless `migrations` is empty. If the box is shutting down, the promise never resolves, so that the
   * caller does not migrate.
   * @throws DataFolderRefused if the backup fails in a folder that the operator has named
   */
  backUpBefore(migrations: readonly string[]): Promise<void>;
  /**
   * Records a notice if the backup folder has backups of another data folder, which suggests that the data was lost.
   * Call this for a server without users, before anyone can sign up.
   * @throws DataFolderInvalid if they are certain to have users, unless the operator has accepted this data folder
   */
  checkForForeignBackups(): Promise<void>;
  /** Starts the nightly backups. Call this once the databases exist. */
  startSchedule(): void;
}

interface SchedulerOptions {
  readonly folder: BackupFolder;
  /** Warnings about data that the backups do not include, such as accounts in MySQL. */
  readonly omissions: readonly string[];
  readonly log: Log;
  /** Formats the commands that notices ask the operator to run. */
  readonly formatCommand: FormatCommand;
  /** Returns why the change record is not up to date. */
  readonly recorderFailure?: () => BackupFailure | undefined;
  readonly now: () => number;
  readonly uptime: () => Uptime;
  /** @default POLL_INTERVAL_MS */
  readonly intervalMs?: number;
}

export function createScheduler(options: SchedulerOptions): StartingScheduler {
  const { folder, omissions, log, formatCommand, now, uptime, intervalMs = POLL_INTERVAL_MS } = options;
  const startedAt = now();
  const timeZone = readTimeZone(startedAt);
  const stopping = new AbortController();
  let pollTimer: NodeJS.Timeout | undefined;
  let runningBackup: Promise<void> | undefined;
  /** Set if the latest backup failed. */
  let backupFailure: BackupFailure | undefined;
  /** Set if the latest successful attempt wrote no backup, because the server had no users. */
  let skippedAt: number | undefined;
  // These two prevent repeated warnings in the log.
  let wasOverdue = false;
  let loggedNotices: readonly string[] = [];

  const logNewNotices = () => {
    const messages = listNotices(folder.history(), formatCommand).map(({ message }) => message);
    for (const message of messages) if (!loggedNotices.includes(message)) log.warn(message);
    loggedNotices = messages;
  };

  const refresher = createFolderRefresher({ folder, log, now, onRefreshed: logNewNotices });

  /** Makes one backup, and records and logs the outcome instead of throwing. */
  const attemptBackup = async (pendingMigrations?: string) => {
    const timeout = new AbortController();
    const timeoutTimer = setTimeout(
      () => timeout.abort(new Error('it did not finish in six hours')),
      BACKUP_TIMEOUT_MS,
    );
    try {
      const signal = AbortSignal.any([stopping.signal, timeout.signal]);
      // `folder.add` must not overlap with a refresh of the folder.
      await refresher.waitUntilIdle();
      const request = { madeAt: now(), uptime: uptime(), pendingMigrations };
      const backup = await folder.add(request, signal).finally(refresher.forgetFailure);
      backupFailure = undefined;
      skippedAt = backup === undefined ? now() : undefined;
      if (backup === undefined) return log.info('wrote no backup, because the server has no users');
      log.info(`wrote and verified the backup ${backup.name} (${backup.bytes} bytes)`);
      for (const omission of omissions) log.warn(omission);
    } catch (error) {
      if (stopping.signal.aborted) return;
      backupFailure = { kind: 'backup', at: now(), reason: describeFailure(error) };
      log.error({ reason: backupFailure.reason }, 'a backup failed');
    } finally {
      clearTimeout(timeoutTimer);
      logNewNotices();
    }
  };

  const startOrJoinBackup = (pendingMigrations?: string) => {
    if (stopping.signal.aborted) return undefined;
    runningBackup ??= attemptBackup(pendingMigrations).finally(() => {
      runningBackup = undefined;
    });
    return runningBackup;
  };

  const status = (): BackupStatus => {
    const time = now();
    const backups = presentBackups(folder.history());
    const last = backups.at(-1);
    // A skipped backup counts as a success, so that it is neither retried nor reported as overdue.
    const succeededAt = skippedAt ?? last?.madeAt;
    // A damaged backup is replaced like a failed one, so that a disk that damages every file gets only one an hour.
    const failedAt = backupFailure?.at ?? (skippedAt ? undefined : damagedNewest(folder.history())?.madeAt);
    return {
      folder: folder.path,
      isRunning: runningBackup !== undefined,
      last: last && { name: last.name, madeAt: last.madeAt, bytes: last.bytes },
      failure: refresher.failure() ?? backupFailure ?? options.recorderFailure?.(),
      skippedAt,
      isOverdue: isBackupOverdue(time, succeededAt ?? startedAt),
      nextAt: nextAttemptAt(time, { succeededAt, failedAt }),
      timeZone: timeZone.nameAt(time),
      count: backups.length,
      retention: folder.outlook({ madeAt: time, uptime: uptime() }),
      omissions,
      notices: listNotices(folder.history(), formatCommand),
    };
  };

  const poll = () => {
    const { isOverdue, nextAt } = status();
    if (isOverdue && !wasOverdue) log.warn('a backup is overdue');
    wasOverdue = isOverdue;
    if (nextAt <= now()) void startOrJoinBackup();
  };

  /** Ends the schedule, and aborts a running backup without waiting for it. */
  const beginShutdown = () => {
    clearInterval(pollTimer);
    stopping.abort();
  };

  return {
    status,
    refreshStatus: async () => {
      if (runningBackup === undefined) await refresher.refresh();
      return status();
    },
    list: folder.list,
    dismissNotices: () => folder.dismissNotices().then(logNewNotices),
    checkForForeignBackups: async () => {
      await folder.checkForForeignBackups().catch((err: unknown) => log.error({ err }, `${folder.path} is unusable`));
    },
    backUpNow: () => void startOrJoinBackup(),
    backUpBefore: async (migrations) => {
      if (migrations.length === 0) return;
      const pendingMigrations = migrations.join(', ');
      log.info(`backing up before these migrations: ${pendingMigrations}`);
      await startOrJoinBackup(pendingMigrations);
      if (stopping.signal.aborted) return new Promise(() => undefined);
      if (backupFailure === undefined) return;
      if (folder.isDefault) return log.warn('migrating without a backup, because the backup failed');
      throw new DataFolderRefused(
        `the schema was not migrated, because the backup before it failed: ${backupFailure.reason}. To migrate without a backup, start once with --no-backups instead of --backups`,
      );
    },
    startSchedule: () => {
      log.info(`the backups are kept in ${folder.path}`);
      log.info(`the nightly backup runs at 0${NIGHTLY_HOUR}:00 in the time zone ${timeZone.nameAt(now())}`);
      if (timeZone.warning !== undefined) log.warn(timeZone.warning);
      logNewNotices();
      if (!stopping.signal.aborted) pollTimer = setInterval(poll, intervalMs);
    },
    expectExit: beginShutdown,
    stop: async () => {
      beginShutdown();
      await runningBackup;
    },
  };
}
