/**
 * Implements `picl-idp restore` for a box (the single-host deployment). The backup is unpacked into a staging folder,
 * validated, and then installed atomically in the data folder.
 * A restore must not revive revoked credentials. If the data folder has intact accounts that are newer than the backup,
 * they are kept. Otherwise the backup's accounts are installed with all sessions and tokens revoked.
 */

import { existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { unpackInto } from '../../box/archive/archive.ts';
import { checkFreeSpace, explainFullDisk } from '../../box/archive/disk.ts';
import { isBackupRecorded } from '../../box/archive/listing.ts';
import {
  ACCOUNTS_NOT_KEPT,
  BACKUPS_FILE,
  type BackupManifest,
  BackupRefused,
  isOfLocalAccounts,
  MANIFEST_FILE,
  PLAIN_FOLDERS,
  USER_LIST_FILE,
} from '../../box/archive/manifest.ts';
import {
  ACCOUNTS_FILE,
  DATABASES,
  isLink,
  LOCKS,
  RECORDS_FILE,
  realPathOf,
  refuseBrokenLink,
  replacementMethod,
} from '../../box/restore/layout.ts';
import { findServiceOwner, makeFolder, setOwner } from '../../box/restore/ownership.ts';
import { completeRestore, discardStaging, replaceData, startStaging, unstage } from '../../box/restore/replacing.ts';
import { uidAfterRestore } from '../../domain/assignments/least-uid.ts';
import { MIGRATIONS, openRecords, RecordsRefused } from '../../services/syncstorage/store/database.ts';
import { toSyncTime } from '../../services/syncstorage/times.ts';
import { LockHeld, lockForWriting, readClosedNotice } from '../../storage/sql/dialect/sqlite.ts';
import { recordsGaps } from '../../storage/sqlite-completeness.ts';
import { type Output, progressLine } from '../options.ts';
import {
  isSameStore,
  isUsableStore,
  readLastUid,
  revokeAllCredentials,
  skipUidsUpTo,
  usersWithData,
} from './accounts.ts';
import { stageAllowList } from './allow-list.ts';
import { checkDatabases } from './checking.ts';
import { checkpointDatabase, immutableUri, isIntact } from './databases.ts';
import { withCleanup } from './files.ts';
import { chooseKeyring } from './keyrings.ts';
import { matchCurrentAccounts, usesMysql } from './mysql.ts';
import { createProgressReporter } from './progress.ts';
import { prepareRestoredRecords } from './records.ts';
import { type StagedSecrets, stageSecrets } from './secrets.ts';
import { type ArchiveSource, openSource } from './streams.ts';

const SECURITY_ROLLBACK =
  'Two-step authentication, recovery keys and account locks went back too: later ones are gone, and backup codes and recovery keys that were used since then work again. Tell your users.';
const RETIREMENT_ROLLBACK =
  'Users who were retired since the backup are no longer retired: run `picl-idp users retire` again.';

interface RestoreOptions {
  readonly data: string;
  readonly json: boolean;
  readonly mysql?: string | undefined;
  /** Fails instead of installing the backup's accounts. */
  readonly keepAccounts?: boolean | undefined;
}

export async function restore(file: string, options: RestoreOptions, output: Output): Promise<void> {
  const { data, json, mysql, keepAccounts } = options;
  process.umask(0o077);
  const folder = resolve(data);
  const source = await openSource(file);
  const progress = progressLine({ json });
  const restored = await restoreInto(folder, { source, progress, mysql, keepAccounts })
    .catch((error: unknown) => {
      if (error instanceof BackupRefused) throw new Error(`${source.name} cannot be restored`, { cause: error });
      throw explainFullDisk(error, folder);
    })
    .finally(() => {
      source.stream.destroy();
      progress.end();
    });
  const { folder: _, replaced, hasLocalAccounts: _local, ...fields } = restored;
  if (json)
    output.log(JSON.stringify({ data: folder, ...fields, replaced: replaced[0] ?? null, allReplaced: replaced }));
  else for (const line of formatReport(restored)) output.log(line);
}

async function restoreInto(
  folder: string,
  {
    source,
    progress,
    mysql,
    keepAccounts,
  }: Pick<RestoreOptions, 'mysql' | 'keepAccounts'> & {
    readonly source: ArchiveSource;
    readonly progress: ReturnType<typeof progressLine>;
  },
): Promise<RestoreResult> {
  refuseMissingVolumes(folder);
  makeFolder(folder, findServiceOwner(folder));
  const unlock = lockFolder(folder);
  try {
    const replacedEarlier = completeRestore(folder);
    const discard = () => discardStaging(folder);
    return await withCleanup(discard, async () => {
      const staging = startStaging(folder);
      const onBytes = createProgressReporter(progress, { what: 'unpacked', all: source.size });
      const manifest = await unpackInto(staging, { source: source.stream, owner: findServiceOwner(folder), onBytes });
      progress.print('checking');
      await checkDatabases(staging);
      for (const name of DATABASES) await checkpointDatabase(join(folder, name));
      const prepared = await prepare(staging, { folder, contents: manifest, mysql });
      if (keepAccounts === true && prepared.accounts === 'restored') throw new Error(ACCOUNTS_NOT_KEPT);
      // This `await` also lets a signal that arrived during the synchronous steps be handled before the commit.
      await checkSpaceForMounted(folder, staging);
      const replaced = [...replaceData(folder, staging), ...replacedEarlier];
      const hasLocalAccounts = isOfLocalAccounts(manifest);
      const madeAt = new Date(manifest.madeAt).toISOString();
      return { folder, madeAt, ...prepared, replaced, hasLocalAccounts };
    });
  } finally {
    unlock();
  }
}

/**
 * Fails if a symlink points into a missing folder, which usually means an unmounted volume. If only the target file is
 * missing, the restore recreates it.
 */
function refuseMissingVolumes(folder: string): void {
  for (const path of [folder, ...PLAIN_FOLDERS.map((name) => join(folder, name))]) refuseBrokenLink(path);
  for (const path of DATABASES.map((name) => join(folder, name)))
    if (isLink(path) && !existsSync(dirname(realPathOf(path)))) refuseBrokenLink(path);
}

/** Locks the folder and the accounts database. @throws Error if a box or a dbwriter is using them */
function lockFolder(folder: string): () => void {
  const notice = readClosedNotice(join(folder, ACCOUNTS_FILE));
  if (!usesMysql(folder)) refuseOtherStore(folder, notice);
  const owner = findServiceOwner(folder);
  const unlocks: (() => void)[] = [];
  const unlock = () => {
    for (const release of unlocks) release();
  };
  try {
    for (const path of (notice === undefined ? LOCKS : ['box']).map((name) => join(folder, name))) {
      const isNew = !existsSync(`${path}.writer`);
      unlocks.push(lockForWriting(path));
      if (isNew) setOwner(owner, `${path}.writer`);
    }
  } catch (cause) {
    unlock();
    if (cause instanceof LockHeld) throw new Error(`a box is running on ${folder}: stop it first`, { cause });
    throw new Error(`${folder} cannot be locked: run this as the service's user or with sudo`, { cause });
  }
  return unlock;
}

/** @param notice why the folder's SQLite database is closed, if it is */
function refuseOtherStore(folder: string, notice: string | undefined): void {
  const advice = 'A restore needs the accounts in SQLite or MySQL; `picl-idp store move` moves them';
  if (notice !== undefined) throw new Error(`${notice.trim()}\n${advice}`);
  if (existsSync(join(folder, 'ring/data')) && !existsSync(join(folder, ACCOUNTS_FILE)))
    throw new Error(
      `${folder} has its accounts in Cassandra. ${advice}. If they have left Cassandra already, rename ${join(folder, 'ring')}`,
    );
}

interface PreparedRestore extends StagedSecrets {
  /** `kept`: the folder had newer accounts. `restored`: all users must sign in again. */
  readonly accounts: 'kept' | 'restored';
  /** The number of users whose Sync data is not restored because they deleted it after the backup. */
  readonly usersWithDeletedData: number;
}

/**
 * Turns the unpacked backup into the files to install. A file is removed from `staging` if the data folder keeps its
 * current version.
 */
async function prepare(
  staging: string,
  {
    folder,
    contents: manifest,
    mysql,
  }: Pick<RestoreOptions, 'mysql'> & Pick<AccountsChoice, 'folder'> & { readonly contents: BackupManifest },
): Promise<PreparedRestore> {
  const now = Date.now();
  const recordsFile = join(folder, RECORDS_FILE);
  // A folder that lists the backup's id is at least as new as the backup. A folder that was replaced with an older copy
  // does not list it.
  const isFolderNewer = await isBackupRecorded(folder, manifest.id);
  const isOnMysql = mysql !== undefined || usesMysql(folder) || USER_LIST_FILE in manifest.files;
  const accounts = isOnMysql
    ? { keepsAccounts: true, ...(await matchCurrentAccounts({ staging, folder, file: mysql, isFolderNewer })) }
    : await prepareSqliteAccounts(staging, { folder, isFolderNewer, now, manifest });
  const { keepsAccounts, keepsKeyring, users } = accounts;
  // Accounts in MySQL are always kept, even if the folder's secrets and records are outdated or belong to another box.
  const isFolderCurrent = keepsAccounts && isFolderNewer;
  const hasLocalAccounts = isOfLocalAccounts(manifest);
  makeFolder(join(staging, 'secrets'), findServiceOwner(folder));
  const listWarnings = hasLocalAccounts ? [] : await stageAllowList({ staging, folder, isFolderNewer });
  const secrets = await stageSecrets({
    staging,
    folder,
    isFolderNewer,
    keepsAccounts: isFolderCurrent,
    keepsKeyring,
    hasLocalAccounts,
  });
  // The backup of a box with external storage has no Sync records. If the folder's accounts are replaced, its records
  // database is still replaced too, because those records belong to the old accounts.
  const hasRecords = manifest.files[RECORDS_FILE] !== undefined || (!isFolderCurrent && existsSync(recordsFile));
  const usersWithDeletedData = hasRecords
    ? prepareRestoredRecords({
        file: realPathOf(join(staging, RECORDS_FILE)),
        newerFile: isFolderNewer && (await isReadable(recordsFile)) ? recordsFile : undefined,
        keepsAccounts,
        users,
        now: toSyncTime(now),
      })
    : 0;
  for (const name of [MANIFEST_FILE, USER_LIST_FILE]) unstage(staging, name);
  if (keepsAccounts) unstage(staging, ACCOUNTS_FILE);
  if (isFolderCurrent) unstage(staging, BACKUPS_FILE);
  const warnings = [...accounts.warnings, ...listWarnings, ...secrets.warnings];
  return { accounts: keepsAccounts ? 'kept' : 'restored', ...secrets, warnings, usersWithDeletedData };
}

interface AccountsChoice {
  readonly folder: string;
  readonly isFolderNewer: boolean;
  /** ms since the epoch */
  readonly now: number;
  readonly manifest: BackupManifest;
}

/**
 * Chooses between the folder's accounts and the backup's. If the backup's are used, revokes their credentials, and skips
 * the Sync uids that may have been assigned since.
 */
async function prepareSqliteAccounts(staging: string, { folder, isFolderNewer, now, manifest }: AccountsChoice) {
  const accountsFile = join(folder, ACCOUNTS_FILE);
  const stagedAccounts = realPathOf(join(staging, ACCOUNTS_FILE));
  const hasNewerAccounts = isFolderNewer && (await isSameStore(accountsFile, immutableUri(stagedAccounts)));
  const keyringChoice = await chooseKeyring({ staging, folder, hasNewerAccounts });
  const keepsAccounts = keyringChoice.decryptsNewerAccounts;
  if (!keepsAccounts) {
    await revokeAllCredentials(stagedAccounts, now);
    const lastUidOfFolder = (await isUsableStore(accountsFile)) ? readLastUid(accountsFile) : 0;
    const lastUid = Math.max(readLastUid(stagedAccounts), lastUidOfFolder);
    skipUidsUpTo(stagedAccounts, uidAfterRestore(lastUid, { backupAt: manifest.madeAt, now }));
  }
  const security = isOfLocalAccounts(manifest) ? SECURITY_ROLLBACK : RETIREMENT_ROLLBACK;
  const rollback = keepsAccounts ? [] : [...rollbackWarnings(folder, { isFolderNewer, hasNewerAccounts }), security];
  return {
    keepsAccounts,
    keepsKeyring: keyringChoice.from === 'folder',
    users: usersWithData(keepsAccounts ? accountsFile : immutableUri(stagedAccounts)),
    warnings: [...rollback, ...keyringChoice.warnings],
  };
}

/** Explains why the folder's existing accounts were replaced. */
function rollbackWarnings(
  folder: string,
  { isFolderNewer, hasNewerAccounts }: Record<'isFolderNewer' | 'hasNewerAccounts', boolean>,
): readonly string[] {
  if (!existsSync(join(folder, ACCOUNTS_FILE))) return [];
  const reasonIfNewer = hasNewerAccounts
    ? 'no keyring can decrypt all of them'
    : 'they were damaged, created from scratch, or changed by a newer release';
  const reason = isFolderNewer ? reasonIfNewer : `this backup is not listed in ${join(folder, BACKUPS_FILE)}`;
  return [
    `The folder's accounts were replaced, because ${reason}. Sign-ups, password changes and deletions since the backup are undone.`,
  ];
}

/**
 * Checks that there is space to keep the old version of each database that is a mount point. Such a file cannot be
 * renamed, so the restore has to copy it aside.
 */
async function checkSpaceForMounted(folder: string, staging: string): Promise<void> {
  const replaced = DATABASES.filter((name) => existsSync(join(staging, name))).map((name) => join(folder, name));
  const mounted = replaced.filter((file) => replacementMethod(file) === 'overwrite');
  await checkFreeSpace(
    folder,
    mounted.reduce((bytes, file) => bytes + statSync(file).size, 0),
  );
}

/** Whether the records database is intact and has a supported schema. Migrates it as a side effect. */
async function isReadable(file: string): Promise<boolean> {
  if (!(await isIntact(file)) || recordsGaps(file, MIGRATIONS).length > 0) return false;
  try {
    openRecords(file).close();
    return true;
  } catch (error) {
    if (error instanceof RecordsRefused) return false;
    throw error;
  }
}

interface RestoreResult extends PreparedRestore {
  readonly folder: string;
  readonly madeAt: string;
  readonly hasLocalAccounts: boolean;
  /** The folders that hold the replaced files. */
  readonly replaced: readonly string[];
}

function formatReport({ folder, madeAt, replaced, hasLocalAccounts, ...prepared }: RestoreResult): readonly string[] {
  const { accounts, warnings, lostSecrets, oldNodeSecrets, usersWithDeletedData } = prepared;
  const keptNote = hasLocalAccounts ? 'accounts, passwords and sessions' : 'users';
  const restoredNote = hasLocalAccounts
    ? 'All users must sign in again.'
    : 'Start the box with the same --accounts option as before.';
  return [
    accounts === 'kept'
      ? `${folder} has the Sync data of ${madeAt}. Its newer ${keptNote} were kept.`
      : `${folder} has all data of ${madeAt}. ${restoredNote}`,
    ...(usersWithDeletedData === 0
      ? []
      : [
          `Users whose Sync data was not restored because they deleted it after the backup: ${usersWithDeletedData}. Restore into a new folder to recover it.`,
        ]),
    ...(lostSecrets.length === 0 ? [] : [`Missing secrets were restored: ${lostSecrets.join(', ')}.`]),
    ...(oldNodeSecrets.length === 0
      ? []
      : [
          'The storage node secrets come from the backup and may have been revoked since. The box rotates the secret of its built-in storage service. For other nodes, start the box and run:',
          ...oldNodeSecrets.map((node) => `  npx picl-idp secrets rotate ${node}`),
        ]),
    ...warnings,
    ...replaced.map((path) => `The replaced files are in ${path}: delete it once the service works.`),
  ];
}
