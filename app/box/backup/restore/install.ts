/** Validates an unpacked backup, and installs it in the data folder of a box. */

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { confirmOrRefuse } from '../../../platform/terminal/ask.ts';
import type { Output } from '../../../platform/terminal/output.ts';
import { toSyncTime } from '../../../services/syncstorage/times.ts';
import { ACCOUNTS_FILE, DATABASES, RECORDS_FILE, realPathOf, replacementMethod } from '../../data-folder/layout.ts';
import { replaceData } from '../../data-folder/replacing.ts';
import { adviseOnCopies } from '../../data-folder/rescued-copies.ts';
import { checkFreeSpace } from '../archive/disk.ts';
import { isBackupRecorded } from '../archive/listing.ts';
import { ACCOUNTS_NOT_KEPT, BACKUPS_FILE, type BackupManifest, isOfLocalAccounts } from '../archive/manifest.ts';
import { isUsableStore } from '../contents/accounts.ts';
import { checkpointDatabase, hasLog } from '../contents/databases.ts';
import { countUsers, isSameServer, readServerId, readServerUrl } from '../contents/server.ts';
import type { Progress } from '../tasks/run-task.ts';
import { findChangeRecord, showsGoingBack } from './find-record.ts';
import { findRevertedAddresses, judgePeople, type UserIndexes } from './people.ts';
import { formatPlan, type Plan, type PlanSummary, summarizePlan } from './plan-report.ts';
import { type PresentRecords, withPresentRecords } from './present-records.ts';
import { recordsTasks } from './records.ts';
import { type BackupDescription, describeBackup, describeServer, type RestoreResult } from './restore-report.ts';
import {
  choosePasswords,
  countNewerPasswords,
  notCompared,
  PASSWORDS_NOT_KEPT,
  type PasswordOptions,
  type PasswordResult,
  passwordResult,
} from './saved-passwords.ts';
import { prepareStaging } from './staging.ts';

/** The command-line options of `picl-idp restore`. */
export interface RestoreOptions extends PasswordOptions {
  readonly data: string;
  readonly json: boolean;
  /** The connection file of the MySQL database that has the accounts. */
  readonly mysql?: string | undefined;
  /** Fails instead of installing the backup's accounts. */
  readonly keepAccounts?: boolean | undefined;
  /** Applies the recorded account changes although the operator has named an archive. */
  readonly applyChanges?: boolean | undefined;
  /** Skips the questions. */
  readonly yes?: boolean | undefined;
  /** Stops after the plan, and asks nothing. */
  readonly dryRun?: boolean | undefined;
}

export interface RestoreContext extends RestoreOptions {
  /** The data folder's absolute path. */
  readonly folder: string;
  /** Whether the command chooses the archive, because the operator has named a directory of archives. */
  readonly choosesArchive: boolean;
  readonly output: Output;
  readonly progress: Progress;
}

export interface UnpackedBackup {
  /** The archive's name, for messages. */
  readonly file: string;
  /** The staging folder, which holds the archive's files. Its databases have been checked. */
  readonly staging: string;
  readonly manifest: BackupManifest;
}

/** Replaces the data folder's files with the staged ones. The caller has locked the folder. */
export async function install(unpacked: UnpackedBackup, context: RestoreContext): Promise<RestoreResult> {
  const { staging, manifest } = unpacked;
  const { folder, keepAccounts, dryRun = false } = context;
  const description = await readDescription(unpacked);
  announce(describeBackup(description), context);

  // 1. Compare the data folder with the backup. A folder that lists the backup's id is at least as new as the backup.
  // A folder that was replaced with an older copy does not list it.
  await checkpointDatabases(folder, dryRun);
  const isFolderNewer = await isBackupRecorded(folder, manifest.id);
  const isAnotherServer = !isFolderNewer && !(await isSameServer(folder, staging));
  const record = await findChangeRecord({ ...description, folder, isNeeded: context.choosesArchive });
  const hasGoneBack = isFolderNewer && (await showsGoingBack(record, folder));

  // 2. Reduce the staged files to those that must be installed, print the plan, and ask the operator where needed.
  const stagingOptions = { ...context, manifest, isFolderNewer, isAnotherServer, hasGoneBack, record };
  const { assignedUids, userIndexes, store, ...prepared } = await prepareStaging(staging, stagingOptions);
  const keepsAccounts = prepared.accounts === 'kept';
  if (!keepsAccounts && keepAccounts === true) throw new Error(ACCOUNTS_NOT_KEPT);
  const warnings = [...prepared.warnings];
  const revertedAddresses = findRevertedAddresses(userIndexes);
  const review = async (plan: Plan | undefined) => {
    announce(formatPlan({ ...prepared, revertedAddresses, store }, plan), context);
    if (keepsAccounts) return;
    if (isAnotherServer) warnings.unshift(...(await confirmReplacement(context)));
    else await confirmUnknownAge(context);
  };
  let records: StagedRecords;
  if (assignedUids === undefined) {
    await review(undefined);
    records = { ...notCompared('no-sync-data', context), plan: null };
  } else {
    const options = { staging, isFolderNewer, hasGoneBack, keepsAccounts, assignedUids, userIndexes, review };
    const step = (present: PresentRecords) => stageRecords(present, options, context);
    records = await withPresentRecords({ folder, staging, isAnotherServer, progress: context.progress }, step);
  }
  warnings.push(...records.warnings);

  // 3. Commit. The `await` also lets a signal that arrived during the synchronous steps be handled before the commit.
  await checkSpaceForMounted(folder, staging);
  const foldersWithReplacedFiles = dryRun ? [] : replaceData(folder, staging);

  // A box saves a "rescued copy" of a database that is deleted while in use, and refuses to start until the operator
  // restores the copy or sets it aside. The copy is usually newer than any backup, so this restore leaves it and warns.
  const startRefusal = adviseOnCopies(folder).refusal;
  if (startRefusal !== undefined) warnings.push(startRefusal);
  const { deletedData, emptyAtUpgrade } = records.plan?.groups ?? {};
  return {
    folder,
    ...description,
    ...prepared,
    revertedAddresses,
    usersWithDeletedData: (deletedData?.count ?? 0) + (emptyAtUpgrade?.count ?? 0),
    savedPasswords: records.savedPasswords,
    plan: records.plan,
    dryRun,
    warnings,
    replaced: foldersWithReplacedFiles,
    hasLocalAccounts: isOfLocalAccounts(manifest),
  };
}

export async function checkpointDatabases(folder: string, dryRun: boolean): Promise<void> {
  // A dry run leaves a write-ahead log unmerged. Without one, this only checks that no other process has the file open.
  // The check would turn an empty file into a database.
  const isEmpty = (file: string) => statSync(file, { throwIfNoEntry: false })?.size === 0;
  for (const file of DATABASES.map((name) => join(folder, name)))
    if (!dryRun || !(hasLog(file) || isEmpty(file))) await checkpointDatabase(file);
}

interface RecordsOptions {
  readonly staging: string;
  readonly isFolderNewer: boolean;
  readonly hasGoneBack: boolean;
  readonly keepsAccounts: boolean;
  readonly assignedUids: readonly number[];
  readonly userIndexes: UserIndexes;
  /** Shows the plan. @throws Error if the operator rejects it */
  readonly review: (plan: Plan) => Promise<void>;
}

interface StagedRecords extends PasswordResult {
  readonly plan: PlanSummary | null;
}

/** Plans the restore of the Sync records, and carries the plan out on the staged database. */
async function stageRecords(
  present: PresentRecords,
  { staging, review, userIndexes, ...options }: RecordsOptions,
  context: RestoreContext,
): Promise<StagedRecords> {
  const { keepPasswords, dryRun = false } = context;
  const { isFolderNewer } = options;
  if (isFolderNewer && present.state === 'damaged' && keepPasswords === true) throw new Error(PASSWORDS_NOT_KEPT);
  const restore = { ...options, file: realPathOf(join(staging, RECORDS_FILE)), present, now: toSyncTime(Date.now()) };
  const tasks = recordsTasks(restore, context.progress);
  const users = await tasks.plan();
  const people = judgePeople(users, userIndexes);
  const newer = countNewerPasswords(people.flatMap(({ current }) => current ?? []));
  const passwords = choosePasswords(context);
  const plan = { present: present.state, isFolderNewer, passwords, people };
  await review(plan);
  if (!dryRun) await tasks.apply({ users, keepsPasswords: passwords === 'keep' });
  const result =
    present.uri === undefined
      ? notCompared(present.state === 'other-server' ? 'other-server' : 'unreadable', context)
      : passwordResult(newer, passwords);
  return { ...result, plan: summarizePlan(plan, { namesAll: dryRun }) };
}

/** Takes the server id and the number of users from the staged files, because older manifests lack them. */
export async function readDescription({ file, staging, manifest }: UnpackedBackup): Promise<BackupDescription> {
  return {
    file,
    serverId: await readServerId(staging),
    serverUrl: manifest.serverUrl,
    madeAt: new Date(manifest.madeAt).toISOString(),
    users: await countUsers(staging),
  };
}

/**
 * Prints what is about to be restored. With `--json`, stdout is reserved for the result, so this goes to
 * stderr. A script that has named the archive itself gets nothing, because it may expect stderr to be empty.
 */
export function announce(text: string, { json, choosesArchive, output }: RestoreContext): void {
  if (!json) output.log(text);
  else if (choosesArchive || process.stdin.isTTY) output.error(text);
}

/**
 * Asks before another server's backup replaces the folder's users. Without a terminal, that needs `--yes`.
 * @returns the warning, if the folder has users
 */
async function confirmReplacement({ folder, yes, dryRun }: RestoreContext): Promise<readonly string[]> {
  const users = await countPresentUsers(folder);
  if (users === 0) return [];
  const server = describeServer({ serverId: await readServerId(folder), serverUrl: await readServerUrl(folder) });
  const owner = `another server: ${server}; users: ${users}`;
  if (yes !== true && dryRun !== true)
    await confirmOrRefuse(`${folder} belongs to ${owner}. Replace its users and their data?`, 'nothing was restored');
  return [`Warning: ${folder} belonged to ${owner}. Its users and their data were replaced.`];
}

/** Without its list of backups, nothing shows whether a folder's intact accounts are newer than the backup's. */
async function confirmUnknownAge({ folder, yes, dryRun }: RestoreContext): Promise<void> {
  if (yes === true || dryRun === true || (await readServerId(folder)) !== undefined) return;
  const users = await countPresentUsers(folder);
  if (users === 0 || users === 'unknown') return;
  await confirmOrRefuse(
    `${join(folder, BACKUPS_FILE)} is missing or empty, so the present accounts may be newer than the backup's. Replace them?`,
    'nothing was restored',
  );
}

/** @returns `unknown` if the folder's accounts database is unusable */
async function countPresentUsers(folder: string): Promise<number | 'unknown'> {
  const accountsFile = join(folder, ACCOUNTS_FILE);
  if (!existsSync(accountsFile)) return 0;
  return (await isUsableStore(accountsFile)) ? countUsers(folder) : 'unknown';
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
