/**
 * Implements `picl-idp backup` for a box (the single-host deployment): copies the data, checks that the copy can be
 * restored, and writes the archive.
 */

import { existsSync, type Stats, statSync } from 'node:fs';
import { mkdir, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { packFiles } from '../../box/archive/archive.ts';
import { checkFreeSpace, describeExposure, explainFullDisk, formatByteSize } from '../../box/archive/disk.ts';
import {
  BACKUPS_FILE,
  BackupRefused,
  MANIFEST_FILE,
  quoteUntrusted,
  writeManifest,
} from '../../box/archive/manifest.ts';
import {
  ACCOUNTS_FILE,
  DATABASES,
  isLink,
  RECORDS_FILE,
  realPathOf,
  refuseBrokenLink,
} from '../../box/data-folder/layout.ts';
import { isRestoreInterrupted } from '../../box/data-folder/replacing.ts';
import { flushToDiskSync } from '../../platform/atomic-file.ts';
import { lockForWriting, readClosedNotice } from '../../storage/sql/dialect/sqlite.ts';
import { findLostLog } from '../../storage/sqlite-damage.ts';
import { describePendingCopy, findPendingCopy } from '../../storage/sqlite-rescued-copies.ts';
import { type Output, progressLine } from '../options.ts';
import { type CheckedCopy, checkCopy, failuresOf, operatorNotes } from './checking.ts';
import { type CopiedFiles, copyData } from './copying.ts';
import { newBackupId, recordBackup, withWorkFolder } from './files.ts';
import { usesMysql } from './mysql.ts';
import { createProgressReporter } from './progress.ts';
import { isS3Url, uploadToS3 } from './s3.ts';
import { countUsers, readServerId, readServerUrl } from './server.ts';
import { inspectSourceFolder } from './source-folder.ts';
import { PIPE, refuseTerminalOutput, writeToStandardOutput } from './streams.ts';

interface BackupOptions {
  readonly data: string;
  readonly json: boolean;
  readonly allowDamagedAccounts?: boolean;
  /** For a backup to S3. @default STANDARD */
  readonly storageClass?: 'STANDARD_IA';
}

export async function backUp(file: string, options: BackupOptions, output: Output): Promise<void> {
  const { data, json, allowDamagedAccounts, storageClass } = options;
  process.umask(0o077);
  const folder = resolve(data);
  const isPipe = file === PIPE;
  const isFile = !isPipe && !isS3Url(file);
  // When writing to stdout or S3, this path only determines the work folder.
  const target = isFile ? resolve(file) : join(tmpdir(), 'picl-idp-backup');
  if (isPipe) refuseTerminalOutput();
  await checkSourceFolder(folder);
  if (isFile) checkTarget(target);
  const progress = progressLine({ json });
  const totalBytes = [...databaseStats(folder), ...databaseStats(folder, '-wal')].reduce(
    (sum, { size }) => sum + size,
    0,
  );
  const { madeAt, leftOut, checked, bytes } = await withWorkFolder(target, async (workFolder) => {
    await checkFreeSpace(dirname(target), totalBytes);
    const copyFolder = join(workFolder, 'copy');
    const copied = await takeSnapshot(folder, { copy: copyFolder, progress });
    const archive = packFiles(copyFolder, {
      names: copied.names,
      onBytes: createProgressReporter(progress, { what: 'compressed', all: totalBytes }),
    });
    if (isFile) return { ...copied, bytes: await writeTarget(archive, { work: workFolder, target }) };
    return {
      ...copied,
      bytes: await (isPipe ? writeToStandardOutput(archive) : uploadToS3(file, archive, storageClass)),
    };
  })
    .catch((error: unknown) => {
      if (!(error instanceof BackupRefused)) throw explainFullDisk(error, dirname(target));
      throw new Error(`no backup was made of ${folder}, because it could not be restored`, { cause: error });
    })
    .finally(() => progress.end());
  const destination = isFile ? target : file;
  const name = isPipe ? 'standard output' : destination;
  const { summary } = checked;
  const failures = failuresOf(checked, allowDamagedAccounts);
  if (failures.length > 0)
    throw new Error(
      `the backup was written to ${name}, but ${folder} needs a repair, so keep your older backups: ${failures.join('; ')}`,
    );
  const time = new Date(madeAt).toISOString();
  const print = (line: string) => (isPipe ? output.error(line) : output.log(line));
  const warnings = operatorNotes(summary);
  const exposure = isFile ? await describeExposure(target) : undefined;
  if (exposure !== undefined) warnings.push(exposure);
  if (json) {
    print(
      JSON.stringify({
        file: destination,
        bytes,
        data: folder,
        madeAt: time,
        leftOut,
        ...summary,
        warnings,
      }),
    );
    return;
  }
  print(
    `${name}: ${formatByteSize(bytes)}, with ${summary.needsMysqlBackup ? 'the Sync data and secrets' : 'all data'} that ${folder} had at ${time}`,
  );
  for (const warning of warnings) print(warning);
  if (leftOut.length > 0)
    print(
      `Left out: ${leftOut.map(quoteUntrusted).join(', ')}. A backup has the databases, and from secrets and https the files up to 256 KiB whose names have only letters, digits, ".", "-" and "_", and do not begin with ".".`,
    );
}

interface Snapshot extends Pick<CopiedFiles, 'names' | 'leftOut'> {
  /** The time of the snapshot, in ms since the epoch. */
  readonly madeAt: number;
  /** Includes the problems that only the data folder shows. */
  readonly checked: CheckedCopy;
}

async function takeSnapshot(
  folder: string,
  { copy: copyFolder, progress }: { readonly copy: string; readonly progress: ReturnType<typeof progressLine> },
): Promise<Snapshot> {
  await mkdir(copyFolder);
  const id = newBackupId();
  const madeAt = Date.now();
  // A changed inode reveals that a database was replaced during the copy, for example by a restore.
  const readInodes = () => databaseStats(folder).map(({ ino }) => ino);
  const inodesBefore = readInodes();
  const copied = await copyData(folder, copyFolder, createProgressReporter(progress, { what: 'copied', all: 1 }));
  progress.print('checking');
  const { summary, problems, accountDamage } = await checkCopy(copyFolder, [...copied.unreadable.keys()]);
  const { hasLocalAccounts, folderProblems } = await inspectSourceFolder(folder, summary);
  if (isRestoreInterrupted(folder) || readInodes().join() !== inodesBefore.join())
    throw new Error(`the databases in ${folder} were replaced during the backup: run it again`);
  refusePendingCopies(folder);
  // A restore assumes that a data folder that lists a backup's id is at least as new as that backup. Recording the id
  // after the copy guarantees this.
  await recordBackup(folder, id);
  await writeFile(join(copyFolder, BACKUPS_FILE), await readFile(join(folder, BACKUPS_FILE)));
  const names = [BACKUPS_FILE, ...copied.names];
  const allProblems = [...copied.unreadable.values(), ...problems, ...folderProblems];
  const checked = { summary, problems: allProblems, accountDamage };
  await writeManifest(copyFolder, {
    id,
    madeAt,
    names,
    hasLocalAccounts,
    serverId: await readServerId(copyFolder),
    serverUrl: await readServerUrl(folder),
    users: await countUsers(copyFolder),
    isIncomplete: failuresOf(checked).length > 0,
  });
  return { madeAt, checked, leftOut: copied.leftOut, names: [MANIFEST_FILE, ...names] };
}

/** Writes the archive, and renames it to the target once it is complete and durable. @returns its size in bytes */
async function writeTarget(
  archive: AsyncIterable<Buffer>,
  { work: workFolder, target }: { readonly work: string; readonly target: string },
): Promise<number> {
  const partialFile = join(workFolder, 'archive');
  await writeFile(partialFile, archive, { flag: 'wx', mode: 0o600 });
  flushToDiskSync(partialFile);
  checkTarget(target);
  await rename(partialFile, target);
  flushToDiskSync(dirname(target));
  return (await stat(target)).size;
}

function checkTarget(target: string): void {
  if (existsSync(target) || isLink(target)) throw new Error(`${target} exists and will not be overwritten`);
  if (!existsSync(dirname(target))) throw new Error(`the destination folder ${dirname(target)} does not exist`);
}

/** @throws Error unless the folder holds the complete data of a box that uses SQLite or MySQL */
async function checkSourceFolder(folder: string): Promise<void> {
  if (isRestoreInterrupted(folder))
    throw new Error(`a restore into ${folder} was interrupted: start the box to complete it`);
  refusePendingCopies(folder);
  for (const name of DATABASES) {
    refuseBrokenLink(join(folder, name));
    const lostLog = await findLostLog(join(folder, name));
    if (lostLog !== undefined) throw new Error(lostLog);
  }
  // The box writes the `.expected` marker once it has a storage service.
  const hadRecords = ['-wal', '.expected'].some((suffix) => existsSync(join(folder, RECORDS_FILE + suffix)));
  if (hadRecords && !existsSync(join(folder, RECORDS_FILE)))
    throw new Error(
      `${join(folder, RECORDS_FILE)} is missing, so a backup would have no Sync data: put it back first, or see "Missing or damaged files" in docs/self-hosting/data-folder.md`,
    );
  if (usesMysql(folder)) return;
  const hasAccounts = existsSync(join(folder, ACCOUNTS_FILE));
  const hasCassandra = existsSync(join(folder, 'ring'));
  // A box that has been run with both stores may have a stale SQLite database. If the box is running but has not locked
  // that database, it is using Cassandra. A box with `--backups` never is, and locks the database after its migration.
  const isRunningWithoutSqlite = () =>
    !process.env['BOX_BACKUPS'] && isLocked(folder, 'box') && !isLocked(folder, ACCOUNTS_FILE);
  const usesCassandra = hasCassandra && (!hasAccounts || isRunningWithoutSqlite());
  const notice = readClosedNotice(join(folder, ACCOUNTS_FILE));
  if (notice !== undefined) throw new Error(notice);
  if (hasAccounts && !usesCassandra) return;
  if (usesCassandra)
    throw new Error(`the box on ${folder} has its accounts in Cassandra, and only those in SQLite can be backed up`);
  if (existsSync(join(folder, 'secrets')))
    throw new Error(`${join(folder, ACCOUNTS_FILE)} is missing: put it back first`);
  throw new Error(`no box has run on ${folder}: specify the data folder with --data`);
}

/** A backup of a database's replacement would become the newest one, and could lack acknowledged writes. */
function refusePendingCopies(folder: string): void {
  for (const file of DATABASES.map((name) => join(folder, name))) {
    const copy = findPendingCopy(file);
    if (copy !== undefined) throw new Error(`no backup was made, because ${describePendingCopy(file, copy)}`);
  }
}

function isLocked(folder: string, name: string): boolean {
  try {
    lockForWriting(join(folder, name))();
    return false;
  } catch {
    return true;
  }
}

function databaseStats(folder: string, suffix = ''): readonly Stats[] {
  return DATABASES.flatMap(
    (name) => statSync(realPathOf(join(folder, name)) + suffix, { throwIfNoEntry: false }) ?? [],
  );
}
