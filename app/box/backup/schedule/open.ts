/** Sets up the backups of a box (the single-host deployment) from its configuration. */

import { join } from 'node:path';
import type { Log } from '../../../platform/log/log.ts';
import { ConfigError, type Environment } from '../../../platform/settings/config.ts';
import { readUptime } from '../../../platform/time/steady-clock.ts';
import { trackFiles } from '../../../storage/sqlite/open-files.ts';
import { ACCOUNTS_FILE, RECORDS_FILE, realPathOf } from '../../data-folder/layout.ts';
import { type BoxConfig, isWithinFolder, storeKindOf } from '../../options/config.ts';
import { makesBackups } from '../../options/mode.ts';
import { operatorCommand } from '../../options/operator-command.ts';
import { readLastChange, readLastSyncWrite, unlessDamaged } from '../changes/data-position.ts';
import { createRecorder, type Recorder } from '../changes/recorder.ts';
import { refuseEarlierFolder, refuseEmptyFolder } from '../changes/start-check.ts';
import { openBackupFolder } from './backup-folder.ts';
import { writeVerifiedArchive } from './backup-process.ts';
import { defaultBackupFolder } from './default-folder.ts';
import { describeFailure } from './inspect-folder.ts';
import type { FormatCommand } from './notices.ts';
import { createScheduler, type StartingScheduler } from './scheduler.ts';

const DEFAULT_DAYS = 7;
const DEFAULT_WEEKS = 4;

interface BackupsContext {
  readonly config: BoxConfig;
  /** The release directory. */
  readonly release: string;
  readonly environment: Environment;
  readonly startedBy: string;
  readonly output: { readonly log: Log };
}

/**
 * @returns undefined if backups are off
 * @throws ConfigError or a file system error if a folder that the operator has named cannot be used
 * @throws DataFolderInvalid if the backup folder shows that the data folder has gone back in time
 */
export async function openBackups(context: BackupsContext): Promise<StartingScheduler | undefined> {
  const { config, release, environment, startedBy, output } = context;
  if (!makesBackups(config)) return undefined;
  const dataFolder = config.BOX_DATA_FOLDER;
  const defaultFolder = defaultBackupFolder(dataFolder, environment);
  const isDefault = config.BOX_BACKUPS === undefined;
  const path = config.BOX_BACKUPS ?? defaultFolder.path;
  if (!isDefault && leadsInto(path, dataFolder))
    throw new ConfigError([`BOX_BACKUPS: ${path} leads into the data folder through a link; choose another folder`]);
  const { log } = output;
  let findLost = (): readonly string[] => [];
  // `picl-idp backup` notices a lost database only by its rescued copy. That copy can be a second late, and a database
  // without users gets none.
  const refuseLostDatabases = () => {
    const lost = findLost();
    if (lost.length > 0) throw new Error(`${lost.join(', ')}: deleted or replaced while in use; see the server's log`);
  };
  const hasAccounts = storeKindOf(config) === 'sqlite';
  const hasSyncData = config.BOX_STORAGE_NODE === undefined;
  const formatCommand: FormatCommand = (...parameters) => operatorCommand({ dataFolder, startedBy }, parameters);
  const checkFolder = isDefault ? defaultFolder.check : async () => undefined;
  const startCheck = { dataFolder, backupFolder: path, checkFolder, formatCommand };
  const startPosition = {
    lastChange: hasAccounts ? unlessDamaged(() => readLastChange(dataFolder)) : undefined,
    lastSyncWrite: hasSyncData ? unlessDamaged(() => readLastSyncWrite(dataFolder)) : undefined,
  };
  // This comes first, because a backup of such a folder would become the newest one.
  await refuseEarlierFolder(startCheck, startPosition);

  const folder = await openBackupFolder({
    folder: path,
    checkDefault: isDefault ? defaultFolder.check : undefined,
    dataFolder,
    retention: { days: config.BOX_BACKUP_DAYS ?? DEFAULT_DAYS, weeks: config.BOX_BACKUP_WEEKS ?? DEFAULT_WEEKS },
    writeArchive: async (request) => {
      refuseLostDatabases();
      await writeVerifiedArchive(join(release, 'picl-idp.js'), request);
      refuseLostDatabases();
    },
    log,
  });
  const scheduler = createScheduler({
    folder,
    omissions: listOmissions(config),
    log,
    formatCommand,
    recorderFailure: () => {
      const failure = recorder.failure();
      return failure && { kind: 'folder', at: failure.at, reason: describeFailure(failure.error) };
    },
    now: Date.now,
    uptime: readUptime,
  });
  const recorder: Recorder = createRecorder({
    ...startCheck,
    hasAccounts,
    hasSyncData,
    startPosition,
    checkDatabases: refuseLostDatabases,
    newestBackup: () => folder.history().backups.at(-1)?.name,
    backUpNow: scheduler.backUpNow,
    log,
  });
  return {
    ...scheduler,
    checkForForeignBackups: async () => {
      await scheduler.checkForForeignBackups();
      // An operator who has dismissed the notice has said that the backups are another server's.
      if (folder.history().foreignBackups?.isDismissed !== true) await refuseEmptyFolder(startCheck);
    },
    startSchedule: () => {
      findLost = trackFiles(databasesInUse(config));
      scheduler.startSchedule();
      recorder.start();
    },
    stop: async () => {
      await scheduler.stop();
      await recorder.stop();
    },
  };
}

function databasesInUse(config: BoxConfig): readonly string[] {
  const names = [
    ...(storeKindOf(config) === 'sqlite' ? [ACCOUNTS_FILE] : []),
    ...(config.BOX_STORAGE_NODE === undefined ? [RECORDS_FILE] : []),
  ];
  return names.map((name) => join(config.BOX_DATA_FOLDER, name));
}

function leadsInto(path: string, folder: string): boolean {
  try {
    return isWithinFolder(realPathOf(path), realPathOf(folder));
  } catch {
    // Each backup reports an unusable folder.
    return false;
  }
}

function listOmissions(config: BoxConfig): readonly string[] {
  const omissions: string[] = [];
  if (storeKindOf(config) === 'mysql')
    omissions.push('The backups have no accounts: those are in MySQL, which needs its own backup.');
  if (config.BOX_STORAGE_NODE !== undefined)
    omissions.push(`The backups have no Sync data from ${config.BOX_STORAGE_NODE}, which needs its own backup.`);
  return omissions;
}
