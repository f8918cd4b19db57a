/** Validates an unpacked backup, and installs it in the data folder of a box. */

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { checkFreeSpace } from '../../box/archive/disk.ts';
import { isBackupRecorded } from '../../box/archive/listing.ts';
import { ACCOUNTS_NOT_KEPT, type BackupManifest, isOfLocalAccounts } from '../../box/archive/manifest.ts';
import { ACCOUNTS_FILE, DATABASES, replacementMethod } from '../../box/data-folder/layout.ts';
import { replaceData } from '../../box/data-folder/replacing.ts';
import { adviseOnCopies } from '../../box/data-folder/rescued-copies.ts';
import { askYesNo } from '../ask.ts';
import type { Output } from '../options.ts';
import { isUsableStore } from './accounts.ts';
import { checkDatabases } from './database-checks.ts';
import { checkpointDatabase } from './databases.ts';
import { type BackupDescription, describeBackup, describeServer, type RestoreResult } from './restore-report.ts';
import { type PasswordOptions, stagePasswords } from './saved-passwords.ts';
import { countUsers, isSameServer, readServerId, readServerUrl } from './server.ts';
import { prepareStaging } from './staging.ts';

/** The command-line options of `picl-idp restore`. */
export interface RestoreOptions extends PasswordOptions {
  readonly data: string;
  readonly json: boolean;
  /** The connection file of the MySQL database that has the accounts. */
  readonly mysql?: string | undefined;
  /** Fails instead of installing the backup's accounts. */
  readonly keepAccounts?: boolean | undefined;
}

export interface RestoreContext extends RestoreOptions {
  /** The data folder's absolute path. */
  readonly folder: string;
  /** Whether the command chooses the archive, because the operator has named a directory of archives. */
  readonly choosesArchive: boolean;
  readonly output: Output;
}

export interface UnpackedBackup {
  /** The archive's name, for messages. */
  readonly file: string;
  /** The staging folder, which holds the archive's files. */
  readonly staging: string;
  readonly manifest: BackupManifest;
}

/** Replaces the data folder's files with the staged ones. The caller has locked the folder. */
export async function install(unpacked: UnpackedBackup, context: RestoreContext): Promise<RestoreResult> {
  const { staging, manifest } = unpacked;
  const { folder, mysql, keepAccounts } = context;
  await checkDatabases(staging);
  const description = await readDescription(unpacked);
  announce(description, context);

  // 1. Compare the data folder with the backup. A folder that lists the backup's id is at least as new as the backup.
  // A folder that was replaced with an older copy does not list it.
  for (const name of DATABASES) await checkpointDatabase(join(folder, name));
  const isFolderNewer = await isBackupRecorded(folder, manifest.id);
  const isAnotherServer = !isFolderNewer && !(await isSameServer(folder, staging));

  // 2. Reduce the staged files to those that must be installed, and ask the operator where needed.
  const stagingOptions = { folder, manifest, mysql, isFolderNewer, isAnotherServer };
  const { passwordSource, ...prepared } = await prepareStaging(staging, stagingOptions);
  const warnings = [...prepared.warnings];
  if (prepared.accounts === 'restored') {
    if (keepAccounts === true) throw new Error(ACCOUNTS_NOT_KEPT);
    if (isAnotherServer) warnings.unshift(...(await confirmReplacement(context)));
  }
  const passwords = await stagePasswords(passwordSource, context);
  warnings.push(...passwords.warnings);

  // 3. Commit. The `await` also lets a signal that arrived during the synchronous steps be handled before the commit.
  await checkSpaceForMounted(folder, staging);
  const foldersWithReplacedFiles = replaceData(folder, staging);

  // A box saves a "rescued copy" of a database that is deleted while in use, and refuses to start until the operator
  // restores the copy or sets it aside. The copy is usually newer than any backup, so this restore leaves it and warns.
  const startRefusal = adviseOnCopies(folder).refusal;
  if (startRefusal !== undefined) warnings.push(startRefusal);
  return {
    folder,
    ...description,
    ...prepared,
    savedPasswords: passwords.savedPasswords,
    warnings,
    replaced: foldersWithReplacedFiles,
    hasLocalAccounts: isOfLocalAccounts(manifest),
  };
}

/** Takes the server id and the number of users from the staged files, because older manifests lack them. */
async function readDescription({ file, staging, manifest }: UnpackedBackup): Promise<BackupDescription> {
  return {
    file,
    serverId: await readServerId(staging),
    serverUrl: manifest.serverUrl,
    madeAt: new Date(manifest.madeAt).toISOString(),
    users: await countUsers(staging),
  };
}

/**
 * Prints which backup is about to be restored. With `--json`, stdout is reserved for the result, so this goes to
 * stderr. A script that has named the archive itself gets nothing, because it may expect stderr to be empty.
 */
function announce(description: BackupDescription, { json, choosesArchive, output }: RestoreContext): void {
  if (!json) output.log(describeBackup(description));
  else if (choosesArchive || process.stdin.isTTY) output.error(describeBackup(description));
}

/**
 * Asks before another server's backup replaces the folder's users. Scripts have no terminal, and get only a warning.
 * @returns the warning, if the folder has users
 */
async function confirmReplacement({ folder, yes }: RestoreContext): Promise<readonly string[]> {
  const accountsFile = join(folder, ACCOUNTS_FILE);
  if (!existsSync(accountsFile)) return [];
  const users = (await isUsableStore(accountsFile)) ? await countUsers(folder) : 'unknown';
  if (users === 0) return [];
  const server = describeServer({ serverId: await readServerId(folder), serverUrl: await readServerUrl(folder) });
  const owner = `another server: ${server}; users: ${users}`;
  const mustAsk = process.stdin.isTTY && yes !== true;
  if (mustAsk && !(await askYesNo(`${folder} belongs to ${owner}. Replace its users and their data?`)))
    throw new Error('nothing was restored');
  return [`Warning: ${folder} belonged to ${owner}. Its users and their data were replaced.`];
}

/**
 * Checks that there is space to keep the old version of each database that is a mount point. Such a file cannot be
 * renamed, so the restore has to copy it aside.
 */
export async function checkSpaceForMounted(folder: string, staging: string): Promise<void> {
  const stagedNames = DATABASES.filter((name) => existsSync(join(staging, name)));
  const currentFiles = stagedNames.map((name) => join(folder, name));
  const mountPoints = currentFiles.filter((file) => replacementMethod(file) === 'overwrite');
  const bytes = mountPoints.reduce((sum, file) => sum + statSync(file).size, 0);
  await checkFreeSpace(folder, bytes);
}
