/** Takes the snapshot that a backup archives: a checked copy of the data folder's files, with a manifest. */

import { type Stats, statSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { progressLine } from '../../../platform/terminal/output.ts';
import { DATABASES, realPathOf } from '../../data-folder/layout.ts';
import { isRestoreInterrupted } from '../../data-folder/replacing.ts';
import { BACKUPS_FILE, MANIFEST_FILE, writeManifest } from '../archive/manifest.ts';
import { readLastChange } from '../changes/data-position.ts';
import { type CheckedCopy, checkCopy, failuresOf } from '../contents/check-copy.ts';
import { createProgressReporter } from '../contents/progress.ts';
import { countUsers, readServerId, readServerUrl } from '../contents/server.ts';
import { newBackupId, recordBackup } from '../contents/work-folders.ts';
import { compactRecords } from './compact-records.ts';
import { copyData } from './copy-data-folder.ts';
import { refuseRescuedDatabases } from './source-checks.ts';
import { inspectSourceFolder } from './source-folder.ts';

export interface Snapshot {
  /** In ms since the epoch. */
  readonly madeAt: number;
  /** The files to archive, relative to the snapshot's folder. */
  readonly names: readonly string[];
  /** The files of the data folder that a backup does not include. */
  readonly leftOut: readonly string[];
  /** What the checks of the snapshot and of the data folder have found. */
  readonly checked: CheckedCopy;
  /** False if the copy may still hold deleted data, because there was no room to remove it. */
  readonly isCompacted: boolean;
}

/**
 * Creates `snapshotFolder` and fills it. The box may be running.
 * @throws BackupRefused if a copied database is not intact
 */
export async function takeSnapshot(
  dataFolder: string,
  snapshotFolder: string,
  progress: ReturnType<typeof progressLine>,
): Promise<Snapshot> {
  await mkdir(snapshotFolder);
  const id = newBackupId();
  const madeAt = Date.now();
  const inodesBefore = readDatabaseInodes(dataFolder);
  // `copyData` reports its progress in fractions of 1.
  const onProgress = createProgressReporter(progress, { what: 'copied', all: 1 });
  const copied = await copyData(dataFolder, snapshotFolder, onProgress);

  const copyCheck = await checkCopy(snapshotFolder, [...copied.unreadable.keys()], progress);
  const source = await inspectSourceFolder(dataFolder, copyCheck.summary, copied.withheld);
  const problems = [...copied.unreadable.values(), ...copyCheck.problems, ...source.folderProblems];
  const checked = { ...copyCheck, problems };

  const isCompacted = await compactRecords(snapshotFolder, progress);

  // A changed inode reveals that a database was replaced during the copy, for example by a restore.
  if (isRestoreInterrupted(dataFolder) || readDatabaseInodes(dataFolder) !== inodesBefore)
    throw new Error(`the databases in ${dataFolder} were replaced during the backup: run it again`);
  refuseRescuedDatabases(dataFolder);

  // The data folder lists the ids of its backups in BACKUPS_FILE. A restore assumes that a folder that lists an id is
  // at least as new as that backup. Recording the id after the copy guarantees this.
  await recordBackup(dataFolder, id);
  await writeFile(join(snapshotFolder, BACKUPS_FILE), await readFile(join(dataFolder, BACKUPS_FILE)));

  const names = [BACKUPS_FILE, ...copied.names];
  progress.print('computing checksums');
  await writeManifest(snapshotFolder, {
    id,
    madeAt,
    names,
    hasLocalAccounts: source.hasLocalAccounts,
    serverId: await readServerId(snapshotFolder),
    serverUrl: await readServerUrl(dataFolder),
    users: await countUsers(snapshotFolder),
    isIncomplete: failuresOf(checked).length > 0,
    lastChange: readLastChange(snapshotFolder),
  });
  return { madeAt, checked, isCompacted, leftOut: copied.leftOut, names: [MANIFEST_FILE, ...names] };
}

/** Returns the size in bytes of the databases and their write-ahead logs, which estimates the size of a snapshot. */
export function measureDatabases(dataFolder: string): number {
  const files = [...statDatabases(dataFolder), ...statDatabases(dataFolder, '-wal')];
  return files.reduce((sum, { size }) => sum + size, 0);
}

/** Returns the inode numbers as one string, for comparison. */
function readDatabaseInodes(dataFolder: string): string {
  const inodes = statDatabases(dataFolder).map(({ ino }) => ino);
  return inodes.join();
}

/** Skips the files that do not exist. @param suffix selects an auxiliary file of each database instead */
function statDatabases(dataFolder: string, suffix = ''): readonly Stats[] {
  const files = DATABASES.map((name) => realPathOf(join(dataFolder, name)) + suffix);
  return files.map((file) => statSync(file, { throwIfNoEntry: false })).filter((stats) => stats !== undefined);
}
