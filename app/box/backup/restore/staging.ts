/**
 * Decides which files of an unpacked backup a restore installs, and prepares them.
 * A restore must not revive revoked credentials. If the data folder has intact accounts that are newer than the backup,
 * they are kept. Otherwise the backup's accounts are installed with all sessions and tokens revoked.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { uidAfterRestore } from '../../../domain/assignments/least-uid.ts';
import { ACCOUNTS_FILE, RECORDS_FILE, realPathOf } from '../../data-folder/layout.ts';
import { findServiceOwner, makeFolder } from '../../data-folder/ownership.ts';
import { unstage } from '../../data-folder/replacing.ts';
import {
  BACKUPS_FILE,
  type BackupManifest,
  isOfLocalAccounts,
  MANIFEST_FILE,
  USER_LIST_FILE,
} from '../archive/manifest.ts';
import {
  isSameStore,
  isUsableStore,
  readLastUid,
  revokeAllCredentials,
  skipUidsUpTo,
  usersWithData,
} from '../contents/accounts.ts';
import { stageAllowList, stageUserNotes } from '../contents/allow-list.ts';
import { immutableUri } from '../contents/databases.ts';
import { chooseKeyring } from '../contents/keyrings.ts';
import { matchCurrentAccounts, usesMysql } from '../contents/mysql.ts';
import { stageHistory } from './history.ts';
import { type StagedSecrets, stageSecrets } from './secrets.ts';

const SECURITY_ROLLBACK =
  'Two-step authentication, recovery keys and account locks went back too: later ones are gone, and backup codes and recovery keys that were used since then work again. Account passwords also went back: one that was replaced because it had leaked works again, and must be changed again. Tell your users.';
const RETIREMENT_ROLLBACK =
  'Users who were retired since the backup are no longer retired: run `picl-idp users retire` again.';

export interface PreparedRestore extends StagedSecrets {
  /** `kept`: the folder had newer accounts. `restored`: all users must sign in again. */
  readonly accounts: 'kept' | 'restored';
}

interface StagingResult extends PreparedRestore {
  /** The Sync uids that have an account once the restore is complete. Undefined if it changes no Sync data. */
  readonly assignedUids: readonly number[] | undefined;
}

interface StagingOptions {
  readonly folder: string;
  readonly manifest: BackupManifest;
  /** The value of `--mysql`. */
  readonly mysql: string | undefined;
  /** Whether the backup was made from this folder. */
  readonly isFolderNewer: boolean;
  readonly isAnotherServer: boolean;
}

/**
 * Turns the unpacked backup into the files to install. A file is removed from `staging` if the data folder keeps its
 * current version. The Sync records are left to records.ts.
 */
export async function prepareStaging(staging: string, options: StagingOptions): Promise<StagingResult> {
  const { folder, manifest, mysql, isFolderNewer, isAnotherServer } = options;
  const now = Date.now();
  const recordsFile = join(folder, RECORDS_FILE);
  const isOnMysql = mysql !== undefined || usesMysql(folder) || USER_LIST_FILE in manifest.files;
  const accounts = isOnMysql
    ? { keepsAccounts: true, ...(await matchCurrentAccounts({ staging, folder, file: mysql, isFolderNewer })) }
    : await prepareSqliteAccounts(staging, options, now);
  const { keepsAccounts, keepsKeyring, users } = accounts;
  // Accounts in MySQL are always kept, even if the folder's secrets and records are outdated or belong to another box.
  const isFolderCurrent = keepsAccounts && isFolderNewer;
  const hasLocalAccounts = isOfLocalAccounts(manifest);
  makeFolder(join(staging, 'secrets'), findServiceOwner(folder));
  const listWarnings = hasLocalAccounts ? [] : await stageAllowList({ staging, folder, isFolderNewer });
  const noteWarnings = await stageUserNotes({ staging, folder, isFolderNewer });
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
  const assignedUids = hasRecords ? users : undefined;
  for (const name of [MANIFEST_FILE, USER_LIST_FILE]) unstage(staging, name);
  if (keepsAccounts) unstage(staging, ACCOUNTS_FILE);
  if (isFolderCurrent) unstage(staging, BACKUPS_FILE);
  await stageHistory({ staging, folder, isAnotherServer });
  const warnings = [...accounts.warnings, ...listWarnings, ...noteWarnings, ...secrets.warnings];
  return { accounts: keepsAccounts ? 'kept' : 'restored', ...secrets, warnings, assignedUids };
}

/**
 * Chooses between the folder's accounts and the backup's. If the backup's are used, revokes their credentials, and skips
 * the Sync uids that may have been assigned since.
 */
async function prepareSqliteAccounts(staging: string, options: StagingOptions, now: number) {
  const { folder, isFolderNewer, manifest } = options;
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
  const rollback = keepsAccounts ? [] : [...rollbackWarnings(options, hasNewerAccounts), security];
  return {
    keepsAccounts,
    keepsKeyring: keyringChoice.from === 'folder',
    users: usersWithData(keepsAccounts ? accountsFile : immutableUri(stagedAccounts)),
    warnings: [...rollback, ...keyringChoice.warnings],
  };
}

/** Explains why the folder's accounts were replaced with their own earlier state. */
function rollbackWarnings(options: StagingOptions, hasNewerAccounts: boolean): readonly string[] {
  const { folder, isFolderNewer, isAnotherServer } = options;
  if (isAnotherServer || !existsSync(join(folder, ACCOUNTS_FILE))) return [];
  const reasonIfNewer = hasNewerAccounts
    ? 'no keyring can decrypt all of them'
    : 'they were damaged, created from scratch, or changed by a newer release';
  const reason = isFolderNewer ? reasonIfNewer : `this backup is not listed in ${join(folder, BACKUPS_FILE)}`;
  return [
    `The folder's accounts were replaced, because ${reason}. Sign-ups, account password changes and deletions since the backup are undone.`,
  ];
}
