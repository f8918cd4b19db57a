/**
 * Adds verified backups to the folder of `--backups`, and deletes the expired ones. An archive stays in a hidden work
 * folder until it has been verified, so every visible file is complete.
 */

import { randomBytes } from 'node:crypto';
import { access, constants, lstat, mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { flushToDisk } from '../../platform/atomic-file.ts';
import { ignoreMissing } from '../../platform/file-errors.ts';
import { chownFromRoot, ownerOfFolder } from '../../platform/file-owner.ts';
import type { Log } from '../../platform/log.ts';
import type { ArchiveRequest } from './backup-process.ts';
import { assertRoomForBackup, cancelOnLowSpace } from './free-space.ts';
import { readHistory, type WrittenBackup, writeHistory } from './history.ts';
import { type DatedBackup, type Retention, selectExpired } from './retention.ts';

/** How many missing backups stay on record. They expire as usual if their disk is mounted again. */
const MISSING_MAX = 1000;

export interface BackupFolderOptions {
  readonly folder: string;
  readonly dataFolder: string;
  readonly retention: Retention;
  /** Creates and verifies an archive. */
  readonly writeArchive: (request: ArchiveRequest) => Promise<void>;
  readonly log: Log;
}

export interface BackupFolder {
  readonly path: string;
  /** This server's backups, in the order in which they were written, as of the start or the latest attempt. */
  list(): readonly WrittenBackup[];
  /** Adds a backup, and then deletes the expired ones. Calls must not overlap. */
  add(backup: DatedBackup, signal: AbortSignal): Promise<WrittenBackup>;
}

/**
 * Removes what a killed run has left. Once the folder has held backups, it is never created again and may be unusable:
 * a disk that is not mounted must fail the backups, but not Sync.
 * @throws a file system error if a folder without earlier backups is unusable
 */
export async function openBackupFolder(options: BackupFolderOptions): Promise<BackupFolder> {
  const { folder, dataFolder, retention, log } = options;
  let history = await readHistory(dataFolder, log);
  let present: readonly WrittenBackup[] = [];
  const workPrefix = `.picl-idp-${history.serverId}-`;

  const inspect = async () => {
    // The list stays empty if the folder is unreadable.
    present = [];
    present = await findPresent(folder, history.backups);
    await access(folder, constants.R_OK | constants.W_OK | constants.X_OK);
    await removeWorkFolders(folder, workPrefix);
  };

  const publish = async (file: string, { madeAt, pendingMigrations }: DatedBackup) => {
    const { size } = await lstat(file);
    const backup = { name: nameOf({ madeAt, pendingMigrations }), madeAt, bytes: size, pendingMigrations };
    const missing = history.backups.filter((earlier) => !present.includes(earlier));
    const forgotten = missing.slice(0, -MISSING_MAX);
    const backups = [...history.backups.filter((earlier) => !forgotten.includes(earlier)), backup];
    // Record it first, so that a crash never leaves a file that nothing would delete.
    await writeHistory(dataFolder, { ...history, folder, backups });
    history = { ...history, folder, backups };
    chownFromRoot(file, ownerOfFolder(folder));
    await rename(file, join(folder, backup.name));
    await flushToDisk(folder);
    present = [...present, backup];
    return backup;
  };

  const deleteExpired = async () => {
    // Look again, because the operator may have deleted files during the backup.
    present = await findPresent(folder, present);
    for (const expired of selectExpired(present, retention)) {
      await rm(join(folder, expired.name), { force: true });
      present = present.filter((backup) => backup !== expired);
      history = { ...history, backups: history.backups.filter((backup) => backup !== expired) };
      log.info(`deleted the expired backup ${expired.name}`);
    }
    await writeHistory(dataFolder, history);
  };

  const add = async (dated: DatedBackup, signal: AbortSignal) => {
    await inspect();
    if (history.folder === folder && present.length === 0)
      log.warn(`the earlier backups are no longer in ${folder}: check that its disk is mounted`);
    await assertRoomForBackup(folder, dataFolder);
    // The next start needs the server's id to recognize the work folder.
    await writeHistory(dataFolder, history);
    const workFolder = await mkdtemp(join(folder, workPrefix));
    const file = join(workFolder, 'backup.tar.gz');
    const spaceWatch = new AbortController();
    void cancelOnLowSpace(folder, spaceWatch);
    // The write-ahead logs grow while the backup reads its snapshot.
    void cancelOnLowSpace(dataFolder, spaceWatch);
    try {
      await options.writeArchive({ dataFolder, file, signal: AbortSignal.any([signal, spaceWatch.signal]) });
      const backup = await publish(file, dated);
      await deleteExpired().catch((err: unknown) => log.error({ err }, 'failed to delete the expired backups'));
      return backup;
    } finally {
      spaceWatch.abort();
      await removeFolder(workFolder);
    }
  };

  // The previous folder may be gone for good.
  if (history.folder !== undefined && history.folder !== folder)
    await removeWorkFolders(history.folder, workPrefix).catch(() => undefined);
  if (history.folder === folder) await inspect().catch((err: unknown) => log.error({ err }, `${folder} is unusable`));
  else await createFolder(folder).then(inspect);
  return { path: folder, list: () => present, add };
}

/** Creates no parent folder, because a missing one is probably on a disk that is not mounted. */
async function createFolder(folder: string): Promise<void> {
  if ((await lstat(folder).catch(ignoreMissing)) !== undefined) return;
  await mkdir(folder, { mode: 0o700 });
  chownFromRoot(folder, ownerOfFolder(dirname(folder)));
}

/** A file of another size or type is no longer the one that this server wrote. */
async function findPresent(folder: string, backups: readonly WrittenBackup[]): Promise<readonly WrittenBackup[]> {
  const present: WrittenBackup[] = [];
  for (const backup of backups) {
    const stats = await lstat(join(folder, backup.name)).catch(ignoreMissing);
    if (stats?.isFile() === true && stats.size === backup.bytes) present.push(backup);
  }
  return present;
}

/** The random part keeps names unique between servers, and when the clock repeats a time. */
function nameOf({ madeAt, pendingMigrations }: DatedBackup): string {
  const time = new Date(madeAt).toISOString().replace(/:|\.\d+/g, '');
  const suffix = pendingMigrations === undefined ? '' : '-before-migration';
  return `picl-idp-${time}-${randomBytes(4).toString('hex')}${suffix}.tar.gz`;
}

async function removeWorkFolders(folder: string, prefix: string): Promise<void> {
  for (const name of await readdir(folder)) if (name.startsWith(prefix)) await removeFolder(join(folder, name));
}

/** Retries, because the child of a killed run may still be writing. */
function removeFolder(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true, maxRetries: 3 });
}
