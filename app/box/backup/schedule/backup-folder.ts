/**
 * Adds verified backups to the backup folder, and deletes the expired ones. An archive stays in a hidden work
 * folder until it has been verified, so every visible file is complete. The "history" is a file in the data folder that
 * lists the backups that this server has written. The folder needs neither Unix modes nor file locks, so NTFS and exFAT
 * work.
 */

import { lstat, mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { flushToDisk } from '../../../platform/files/atomic-file.ts';
import { ignoreMissing } from '../../../platform/files/file-errors.ts';
import { chownFromRoot, ownerOfFolder } from '../../../platform/files/file-owner.ts';
import type { Log } from '../../../platform/log/log.ts';
import { nextSteadyTime, type Uptime } from '../../../platform/time/steady-clock.ts';
import { readManifest } from '../archive/archive.ts';
import { describeExposure } from '../archive/disk.ts';
import { isBackupRecorded, listArchives } from '../archive/listing.ts';
import type { BackupManifest } from '../archive/manifest.ts';
import { readRestoreId } from '../changes/restore-id.ts';
import type { ArchiveRequest } from './backup-process.ts';
import { assertRoomForBackup, cancelOnLowSpace } from './free-space.ts';
import { type BackupHistory, type HistoryChange, openHistory, updateHistory, type WrittenBackup } from './history.ts';
import { assertUsable, describeFailure, readContents } from './inspect-folder.ts';
import { listBackups } from './list.ts';
import { chooseName } from './names.ts';
import { presentBackups, withForeignBackups, withNoticesDismissed, withPresence } from './notices.ts';
import { EXTRAS_MAX, type Retention, selectExpired } from './retention.ts';
import type { BackupList, RetentionOutlook } from './status.ts';

export interface BackupFolderOptions {
  readonly folder: string;
  /** Set if the operator has not named the folder. It creates and checks the folder at every refresh. */
  readonly checkDefault?: (() => Promise<void>) | undefined;
  readonly dataFolder: string;
  readonly retention: Retention;
  /** Creates and verifies an archive. */
  readonly writeArchive: (request: ArchiveRequest) => Promise<void>;
  readonly log: Log;
}

interface BackupRequest extends Pick<WrittenBackup, 'madeAt' | 'pendingMigrations'> {
  readonly uptime: Uptime;
}

/** Calls of `refresh` and `add` must not overlap. */
export interface BackupFolder {
  readonly path: string;
  /** Whether the operator has named no folder. */
  readonly isDefault: boolean;
  /** Set if the folder was unusable when it was opened. */
  readonly failureAtStart?: string | undefined;
  /** Returns the history as it was last read or written. Does not access the disk. */
  history(): BackupHistory;
  /** Lists the backups as of the latest `refresh` or `add`. Does not access the disk. */
  list(): BackupList;
  /** Says which backups `add` would delete for this request. Does not access the disk. */
  outlook(request: BackupRequest): RetentionOutlook;
  /**
   * Reads the folder, and records in the history which of this server's backups are still there.
   * @throws if the folder is unusable
   */
  refresh(): Promise<void>;
  /**
   * Looks for foreign backups: those that may have users and were made from another data folder. If there are any,
   * returns true, and records a notice unless the operator has accepted this data folder. Call this for a server without
   * users, which may have lost them.
   */
  checkForForeignBackups(): Promise<boolean>;
  dismissNotices(): Promise<void>;
  /**
   * Adds a backup, and then deletes the expired ones. A backup without users is discarded if the folder has foreign
   * backups, because the empty backup would become the newest file and distract from them.
   * @returns undefined if the backup was discarded
   */
  add(request: BackupRequest, signal: AbortSignal): Promise<WrittenBackup | undefined>;
}

interface ManagedFolder extends BackupFolder {
  /** Refreshes the history, and removes the work folders of killed backups. */
  prepare(): Promise<void>;
}

/**
 * Opens the backup folder, and creates it on first use.
 * @throws a file system error if a named folder is unusable, and has never held a backup of this server
 */
export async function openBackupFolder(options: BackupFolderOptions): Promise<BackupFolder> {
  const { folder, dataFolder, log } = options;
  const history = await openHistory(dataFolder, log);
  const previousFolder = history.folder;
  const { prepare, ...backupFolder } = manageFolder(options, history);

  if (previousFolder !== undefined && previousFolder !== folder) {
    // The operator has switched folders. Errors are ignored, because the previous folder may no longer exist.
    await removeWorkFolders(previousFolder, workPrefixOf(history)).catch(() => undefined);
  }
  if (previousFolder === folder || backupFolder.isDefault) {
    // A named folder that has held backups is not created again: if it is missing, its disk is probably not mounted.
    // That must fail the backups, but not the start of the server. The same holds for any error of a default folder.
    const failureAtStart = await prepare().then(() => undefined, describeFailure);
    return { ...backupFolder, failureAtStart };
  }
  await createFolder(folder);
  await prepare();
  return backupFolder;
}

function manageFolder(options: BackupFolderOptions, initialHistory: BackupHistory): ManagedFolder {
  const { folder, dataFolder, retention, log } = options;
  const workPrefix = workPrefixOf(initialHistory);
  let history = initialHistory;
  /** All names in the folder at the latest `refresh`, including files that this server did not write. */
  let fileNames: ReadonlySet<string> = new Set();
  let hasWarnedOfPermissions = false;

  const saveHistory = async (change: HistoryChange) => {
    history = await updateHistory(dataFolder, history, change);
  };

  const recordContents = async () => {
    const contents = await readContents(folder, history.backups);
    await saveHistory((current) => withPresence(current, folder, contents.found));
    fileNames = contents.fileNames;
  };

  const checkFolder = options.checkDefault ?? (() => assertUsable(folder));

  // If both fail, the error of the check wins, because it names the folder and not one of its files.
  const refresh = () => recordContents().finally(checkFolder);

  const prepare = async () => {
    // `refresh` saves the history. A new history must be saved before any work folder exists, because the next start
    // recognizes this server's work folders by the history's `serverId`.
    await refresh();
    await removeWorkFolders(folder, workPrefix);
  };

  const checkForForeignBackups = async () => {
    const isFound = await hasForeignBackups(folder, dataFolder);
    if (isFound && (await readRestoreId(dataFolder)) === '')
      await saveHistory((current) => withForeignBackups(current, folder));
    return isFound;
  };

  /** Moves a verified archive from its work folder to its final name. */
  const publish = async (file: string, manifest: BackupManifest, request: BackupRequest) => {
    const { madeAt, uptime, pendingMigrations } = request;
    const takenNames = [...(await readdir(folder)), ...history.backups.map(({ name }) => name)];
    const name = chooseName({ ...manifest, madeAt, isBeforeMigration: pendingMigrations !== undefined }, takenNames);
    // Retention uses `steadyAt`, a time that follows the host's uptime, so that a wrong clock expires nothing.
    const steadyAt = nextSteadyTime(history.backups.at(-1), madeAt, uptime);
    const backup = { ...request, name, steadyAt, bytes: (await lstat(file)).size };
    // Only backups in the history are ever deleted, so record this one before its file appears, in case of a crash.
    // `ignored` means "missing, but not reported to the operator". `refresh` clears the mark when it finds the file.
    const entry: WrittenBackup = { ...backup, missing: 'ignored' };
    await saveHistory((current) => ({ ...current, backups: [...current.backups, entry] }));
    chownFromRoot(file, ownerOfFolder(folder));
    await rename(file, join(folder, name));
    await flushToDisk(folder);
    await refresh();
    return backup;
  };

  const warnOnceIfReadableByOthers = async ({ name }: WrittenBackup) => {
    if (hasWarnedOfPermissions) return;
    const warning = await describeExposure(join(folder, name));
    if (warning === undefined) return;
    hasWarnedOfPermissions = true;
    log.warn(warning);
  };

  const deleteExpired = async () => {
    for (const { name } of selectExpired(presentBackups(history), retention)) {
      await rm(join(folder, name), { force: true });
      fileNames = fileNames.difference(new Set([name]));
      await saveHistory((current) => withoutBackup(current, name));
      log.info(`deleted the expired backup ${name}`);
    }
  };

  const outlook = ({ madeAt, uptime }: BackupRequest): RetentionOutlook => {
    const next = { name: '', madeAt, steadyAt: nextSteadyTime(history.backups.at(-1), madeAt, uptime) };
    const expired = selectExpired([...presentBackups(history), next], retention);
    return { days: retention.days, extrasMax: EXTRAS_MAX, deletedByNext: expired.map(({ name }) => name) };
  };

  const add = async (request: BackupRequest, signal: AbortSignal) => {
    await prepare();
    await assertRoomForBackup(folder, dataFolder);
    const workFolder = await mkdtemp(join(folder, workPrefix));
    const file = join(workFolder, 'backup.tar.gz');
    const spaceWatch = new AbortController();
    void cancelOnLowSpace(folder, spaceWatch);
    // Watch the data folder's disk too, because SQLite's write-ahead logs grow while the backup reads its snapshot.
    void cancelOnLowSpace(dataFolder, spaceWatch);
    try {
      await options.writeArchive({ dataFolder, file, signal: AbortSignal.any([signal, spaceWatch.signal]) });
      const manifest = await readManifest(file);
      if (manifest.users === 0) {
        const foundForeignBackups = await checkForForeignBackups();
        if (foundForeignBackups) return undefined;
      }
      const backup = await publish(file, manifest, request);
      await warnOnceIfReadableByOthers(backup);
      await deleteExpired().catch((err: unknown) => log.error({ err }, 'failed to delete the expired backups'));
      return backup;
    } finally {
      spaceWatch.abort();
      await removeFolder(workFolder);
    }
  };

  return {
    path: folder,
    isDefault: options.checkDefault !== undefined,
    history: () => history,
    list: () => listBackups(history, fileNames),
    outlook,
    dismissNotices: () => saveHistory(withNoticesDismissed),
    refresh,
    prepare,
    checkForForeignBackups,
    add,
  };
}

/** Returns how the names of this server's work folders begin. Several servers may share a backup folder. */
function workPrefixOf({ serverId }: BackupHistory): string {
  return `.picl-idp-${serverId}-`;
}

function withoutBackup(history: BackupHistory, name: string): BackupHistory {
  return { ...history, backups: history.backups.filter((backup) => backup.name !== name) };
}

/** Creates the folder, but not its parent: a missing parent is probably on a disk that is not mounted. */
async function createFolder(folder: string): Promise<void> {
  if ((await lstat(folder).catch(ignoreMissing)) !== undefined) return;
  await mkdir(folder, { mode: 0o700 });
  chownFromRoot(folder, ownerOfFolder(dirname(folder)));
}

/** Whether the folder has a backup that is not from this data folder and may have users. An unreadable one counts. */
async function hasForeignBackups(folder: string, dataFolder: string): Promise<boolean> {
  const { archives, unreadable } = await listArchives(folder);
  for (const { manifest } of archives)
    if (manifest.users !== 0 && !(await isBackupRecorded(dataFolder, manifest.id))) return true;
  return unreadable.length > 0;
}

async function removeWorkFolders(folder: string, prefix: string): Promise<void> {
  for (const name of await readdir(folder)) if (name.startsWith(prefix)) await removeFolder(join(folder, name));
}

/** Removes a work folder, with retries, because the child process of a killed backup may still be writing to it. */
function removeFolder(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true, maxRetries: 3 });
}
