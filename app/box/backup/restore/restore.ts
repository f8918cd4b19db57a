/**
 * Implements `picl-idp restore` for a box (the single-host deployment). The backup is unpacked into a staging folder,
 * validated, and then installed atomically in the data folder.
 */

import { existsSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { type Output, progressLine } from '../../../platform/terminal/output.ts';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import { readClosedNotice } from '../../../storage/sql/dialect/sqlite.ts';
import { ACCOUNTS_FILE } from '../../data-folder/layout.ts';
import { findServiceOwner } from '../../data-folder/ownership.ts';
import { discardStaging, startStaging } from '../../data-folder/replacing.ts';
import { unpackInto } from '../archive/archive.ts';
import { explainFullDisk } from '../archive/disk.ts';
import { BackupRefused } from '../archive/manifest.ts';
import { isS3Url } from '../archive/s3.ts';
import { type ArchiveSource, openSource, PIPE } from '../archive/streams.ts';
import { checkCopy, failuresOf } from '../contents/check-copy.ts';
import { checkDatabases } from '../contents/database-checks.ts';
import { usesMysql } from '../contents/mysql.ts';
import { createProgressReporter } from '../contents/progress.ts';
import { SIGNING_KEYS } from '../contents/secret-files.ts';
import { countUsers, readServerId } from '../contents/server.ts';
import { withCleanup } from '../contents/work-folders.ts';
import { chooseArchive, type Inspection } from './choose-archive.ts';
import { withLockedFolder } from './folder-lock.ts';
import { install, type RestoreContext, type RestoreOptions, type UnpackedBackup } from './install.ts';
import { formatReport, type RestoreResult } from './restore-report.ts';

/** @param path an archive (a file, an S3 URL, or `-` for stdin), or a directory of archives */
export async function restore(path: string, options: RestoreOptions, output: Output): Promise<void> {
  const result = await lockAndRestore(path, createRestoreContext(path, options, output), install);
  if (options.json) output.log(formatJson(result));
  else for (const line of formatReport(result)) output.log(line);
}

export function createRestoreContext(path: string, options: RestoreOptions, output: Output): RestoreContext {
  process.umask(0o077);
  const folder = resolve(options.data);
  const context = {
    ...options,
    folder,
    choosesArchive: isLocalDirectory(path),
    output,
    progress: progressLine(options),
  };
  if (!usesMysql(folder)) refuseOtherStore(folder);
  return context;
}

function isLocalDirectory(path: string): boolean {
  if (path === PIPE || isS3Url(path)) return false;
  return existsSync(path) && statSync(path).isDirectory();
}

/** Fails if the folder's accounts have been moved out of SQLite, or are in Cassandra. */
function refuseOtherStore(folder: string): void {
  // `picl-idp store move` leaves this notice when it closes the database to move the accounts to another store.
  const notice = readClosedNotice(join(folder, ACCOUNTS_FILE));
  const advice = 'A restore needs the accounts in SQLite or MySQL; `picl-idp store move` moves them';
  if (notice !== undefined) throw new Error(`${notice.trim()}\n${advice}`);
  if (existsSync(join(folder, 'ring/data')) && !existsSync(join(folder, ACCOUNTS_FILE)))
    throw new Error(
      `${folder} has its accounts in Cassandra. ${advice}. If they have left Cassandra already, rename ${join(folder, 'ring')}`,
    );
}

export async function lockAndRestore<Result extends Pick<RestoreResult, 'replaced'>>(
  path: string,
  context: RestoreContext,
  installBackup: (unpacked: UnpackedBackup, context: RestoreContext) => Promise<Result>,
): Promise<Result> {
  const { folder, choosesArchive } = context;
  // A named archive is opened before the lock is taken, so that a mistyped name creates no data folder. An archive from
  // a directory can be chosen only under the lock, because the candidates are unpacked in the data folder.
  const source = choosesArchive ? undefined : await openSource(path);
  let name = source?.name;
  const unpackAndInstall = async () => {
    const unpacked =
      source === undefined ? await unpackNewest(resolve(path), context) : await unpackChecked(source, context);
    name = unpacked.file;
    return installBackup(unpacked, context);
  };
  try {
    return await withLockedFolder(context, async (replacedEarlier) => {
      // The staging folder is removed afterwards, unless it was installed.
      const result = await withCleanup(() => discardStaging(folder), unpackAndInstall);
      return { ...result, replaced: [...result.replaced, ...replacedEarlier] };
    });
  } catch (error) {
    if (error instanceof BackupRefused) throw new Error(`${name ?? path} cannot be restored`, { cause: error });
    throw explainFullDisk(error, folder);
  } finally {
    source?.stream.destroy();
  }
}

/** Unpacks an archive into the staging folder, in place of any earlier one. A container's /tmp would be in memory. */
async function unpack(source: ArchiveSource, { folder, progress }: RestoreContext): Promise<UnpackedBackup> {
  discardStaging(folder);
  const staging = startStaging(folder);
  const onBytes = createProgressReporter(progress, {
    what: `unpacking ${escapeForTerminal(basename(source.name))}`,
    all: source.size,
  });
  try {
    const manifest = await unpackInto(staging, { source: source.stream, owner: findServiceOwner(folder), onBytes });
    return { file: source.name, staging, manifest };
  } finally {
    progress.print('');
  }
}

async function unpackChecked(source: ArchiveSource, context: RestoreContext): Promise<UnpackedBackup> {
  const unpacked = await unpack(source, context);
  await checkDatabases(unpacked.staging, context.progress);
  return unpacked;
}

/** Chooses an archive of the directory. It is normally the last one that was inspected, and so is still unpacked. */
async function unpackNewest(directory: string, context: RestoreContext): Promise<UnpackedBackup> {
  let staged: UnpackedBackup | undefined;
  const inspect = async (file: string): Promise<Inspection> => {
    staged = undefined;
    const unpacked = await unpack(await openSource(file), context);
    // The check ignores the signing keys, because a restore never uses those of the backup.
    const failures = failuresOf(await checkCopy(unpacked.staging, SIGNING_KEYS, context.progress));
    staged = unpacked;
    return { users: await countUsers(unpacked.staging), state: failures.length === 0 ? 'complete' : 'incomplete' };
  };
  const warn = (message: string) => context.output.error(message);
  const file = await chooseArchive(directory, { inspect, warn, currentServerId: await readServerId(context.folder) });
  return staged?.file === file ? staged : unpackChecked(await openSource(file), context);
}

function formatJson(result: RestoreResult): string {
  // `hasLocalAccounts` is left out, because it only selects the wording of the text report.
  const { folder, replaced, hasLocalAccounts, ...fields } = result;
  // In the JSON, `allReplaced` lists the folders that hold replaced files, and `replaced` is only the first of them.
  return JSON.stringify({ data: folder, ...fields, replaced: replaced[0] ?? null, allReplaced: replaced });
}
