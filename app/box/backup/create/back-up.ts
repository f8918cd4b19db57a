/**
 * Implements `picl-idp backup` for a box (the single-host deployment): takes a snapshot of the data folder, checks that
 * the snapshot can be restored, and writes it as an archive.
 */

import { dirname, join, resolve } from 'node:path';
import { type Output, progressLine } from '../../../platform/terminal/output.ts';
import { formatSize } from '../../../platform/text/format.ts';
import { packFiles } from '../archive/archive.ts';
import { checkFreeSpace, describeExposure, explainFullDisk } from '../archive/disk.ts';
import { BackupRefused, quoteUntrusted } from '../archive/manifest.ts';
import { checkNewObject, type UploadOptions } from '../archive/s3.ts';
import { refuseTerminalOutput } from '../archive/streams.ts';
import { failuresOf } from '../contents/check-copy.ts';
import { createProgressReporter } from '../contents/progress.ts';
import { operatorNotes } from '../contents/summary.ts';
import { withWorkFolder } from '../contents/work-folders.ts';
import { checkNewFile, type Destination, parseDestination, writeArchive } from './destination.ts';
import { measureDatabases, type Snapshot, takeSnapshot } from './snapshot.ts';
import { checkSourceFolder } from './source-checks.ts';

const NOT_COMPACTED =
  'This backup may hold deleted Sync data and password versions, including erased ones. Removing them needs a second copy of records.sqlite, which could not be written: check the free space.';

interface BackupOptions {
  /** The data folder, as given with `--data`. */
  readonly data: string;
  readonly json: boolean;
  readonly allowDamagedAccounts?: boolean;
  readonly s3?: UploadOptions;
}

interface BackupResult extends Snapshot {
  readonly dataFolder: string;
  readonly destination: Destination;
  /** The size of the archive. */
  readonly bytes: number;
}

/**
 * @param file a path, an S3 URL, or `-` for stdout
 * @throws Error if no backup was written, and also if one was written but the data folder needs a repair
 */
export async function backUp(file: string, options: BackupOptions, output: Output): Promise<void> {
  process.umask(0o077);
  const dataFolder = resolve(options.data);
  const destination = parseDestination(file);
  if (destination.kind === 'stdout') refuseTerminalOutput();
  await checkSourceFolder(dataFolder);
  if (destination.kind === 'file') checkNewFile(destination.location);
  if (destination.kind === 's3' && options.s3?.overwrites !== true) await checkNewObject(destination.location);

  const backup = await writeBackup(dataFolder, destination, options);

  const failures = failuresOf(backup.checked, options.allowDamagedAccounts);
  if (failures.length > 0)
    throw new Error(
      `the backup was written to ${destination.name}, but ${dataFolder} needs a repair, so keep your older backups: ${failures.join('; ')}`,
    );
  const warnings = await listWarnings(backup);
  const report = options.json ? [formatJson(backup, warnings)] : formatText(backup, warnings);
  for (const line of report) {
    // The report goes to stderr if stdout carries the archive.
    if (destination.kind === 'stdout') output.error(line);
    else output.log(line);
  }
}

/** Takes a snapshot in a temporary work folder, and compresses it to the destination. */
async function writeBackup(
  dataFolder: string,
  destination: Destination,
  { json, s3 }: BackupOptions,
): Promise<BackupResult> {
  const progress = progressLine({ json });
  const databaseBytes = measureDatabases(dataFolder);
  const workParent = dirname(destination.workFolderSibling);
  try {
    return await withWorkFolder(destination.workFolderSibling, async (workFolder) => {
      await checkFreeSpace(workParent, databaseBytes);
      const snapshotFolder = join(workFolder, 'copy');
      const snapshot = await takeSnapshot(dataFolder, snapshotFolder, progress);
      const onBytes = createProgressReporter(progress, { what: 'compressed', all: measureDatabases(snapshotFolder) });
      const archive = packFiles(snapshotFolder, { names: snapshot.names, onBytes });
      const bytes = await writeArchive(archive, destination, { workFolder, s3 });
      return { ...snapshot, dataFolder, destination, bytes };
    });
  } catch (error) {
    // BackupRefused means that the snapshot failed the checks that a restore would make.
    if (error instanceof BackupRefused)
      throw new Error(`no backup was made of ${dataFolder}, because a restore would reject its data`, { cause: error });
    throw explainFullDisk(error, workParent);
  } finally {
    progress.end();
  }
}

async function listWarnings({ checked, isCompacted, destination }: BackupResult): Promise<readonly string[]> {
  const warnings = [...operatorNotes(checked.summary), ...(isCompacted ? [] : [NOT_COMPACTED])];
  if (destination.kind !== 'file') return warnings;
  const permissionsWarning = await describeExposure(destination.location);
  return permissionsWarning === undefined ? warnings : [...warnings, permissionsWarning];
}

function formatJson(backup: BackupResult, warnings: readonly string[]): string {
  return JSON.stringify({
    file: backup.destination.location,
    bytes: backup.bytes,
    data: backup.dataFolder,
    madeAt: new Date(backup.madeAt).toISOString(),
    leftOut: backup.leftOut,
    ...backup.checked.summary,
    warnings,
  });
}

function formatText(backup: BackupResult, warnings: readonly string[]): readonly string[] {
  const { destination, bytes, dataFolder, leftOut } = backup;
  const time = new Date(backup.madeAt).toISOString();
  const contents = backup.checked.summary.needsMysqlBackup ? 'the Sync data and secrets' : 'all data';
  const lines = [
    `${destination.name}: ${formatSize(bytes)}, with ${contents} that ${dataFolder} had at ${time}`,
    ...warnings,
  ];
  if (leftOut.length > 0)
    lines.push(
      `Left out: ${leftOut.map(quoteUntrusted).join(', ')}. A backup has the databases, and from secrets and https the files up to 256 KiB whose names have only letters, digits, ".", "-" and "_", and do not begin with ".".`,
    );
  return lines;
}
