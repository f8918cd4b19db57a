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
import { readFolderUserIndex, type UserIndex } from '../contents/user-index.ts';
import { stageHistory } from './history.ts';
import type { UserIndexes } from './people.ts';
import type { AccountsStore } from './plan-report.ts';
import { CASES, chooseCase, type RestoreCase } from './restore-case.ts';
import { type StagedSecrets, stageSecrets } from './secrets.ts';

const SECURITY_ROLLBACK =
  'Two-step authentication, recovery keys and account locks went back too: later ones are gone, and backup codes and recovery keys that were used since then work again. Account passwords also went back: one that was replaced because it had leaked works again, and must be changed again. So did changed email addresses, whose old mailboxes can reset the password. Tell your users.';
const RETIREMENT_ROLLBACK =
  'Users who were retired since the backup are no longer retired: run `picl-idp users retire` again.';

export interface PreparedRestore extends StagedSecrets {
  /** `kept`: the folder had newer accounts. `restored`: all users must sign in again. */
  readonly accounts: 'kept' | 'restored';
}

interface StagingResult extends PreparedRestore {
  /** The Sync uids that have an account once the restore is complete. Undefined if it changes no Sync data. */
  readonly assignedUids: readonly number[] | undefined;
  readonly userIndexes: UserIndexes;
  readonly store: AccountsStore;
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

/** What the accounts contribute to the restore, wherever they come from. */
interface StagedAccounts {
  readonly restoreCase: RestoreCase;
  readonly keepsKeyring: boolean;
  /** The Sync uids that have an account once the restore is complete. */
  readonly users: readonly number[];
  /** The present accounts. */
  readonly userIndex: UserIndex;
  readonly warnings: readonly string[];
}

/**
 * Turns the unpacked backup into the files to install. A file is removed from `staging` if the data folder keeps its
 * current version. The Sync records are left to records.ts.
 */
export async function prepareStaging(staging: string, options: StagingOptions): Promise<StagingResult> {
  const { folder, manifest, mysql, isFolderNewer, isAnotherServer } = options;
  const backupUserIndex = await readFolderUserIndex(staging);
  const isOnMysql = mysql !== undefined || usesMysql(folder) || USER_LIST_FILE in manifest.files;
  const accounts = await (isOnMysql ? stageMysqlAccounts : stageSqliteAccounts)(staging, options);
  const { keepsAccounts, keepsFolderFiles } = CASES[accounts.restoreCase];

  const hasLocalAccounts = isOfLocalAccounts(manifest);
  makeFolder(join(staging, 'secrets'), findServiceOwner(folder));
  const listWarnings = hasLocalAccounts ? [] : await stageAllowList({ staging, folder, isFolderNewer });
  const noteWarnings = await stageUserNotes({ staging, folder, isFolderNewer });
  const secrets = await stageSecrets({
    staging,
    folder,
    isFolderNewer,
    keepsFolderFiles,
    keepsKeyring: accounts.keepsKeyring,
    hasLocalAccounts,
  });
  for (const name of [MANIFEST_FILE, USER_LIST_FILE]) unstage(staging, name);
  if (keepsAccounts) unstage(staging, ACCOUNTS_FILE);
  if (keepsFolderFiles) unstage(staging, BACKUPS_FILE);
  await stageHistory({ staging, folder, isAnotherServer });

  // The backup of a box with external storage has no Sync records. The folder's records database is still replaced with
  // its other files, because those records belong to the old accounts.
  const replacesRecords =
    RECORDS_FILE in manifest.files || (!keepsFolderFiles && existsSync(join(folder, RECORDS_FILE)));
  return {
    accounts: keepsAccounts ? 'kept' : 'restored',
    ...secrets,
    warnings: [...accounts.warnings, ...listWarnings, ...noteWarnings, ...secrets.warnings],
    assignedUids: replacesRecords ? accounts.users : undefined,
    userIndexes: { backup: backupUserIndex, present: accounts.userIndex, keepsAccounts },
    store: !hasLocalAccounts ? 'external' : isOnMysql ? 'mysql' : 'sqlite',
  };
}

async function stageMysqlAccounts(
  staging: string,
  { folder, mysql, isFolderNewer }: StagingOptions,
): Promise<StagedAccounts> {
  const matched = await matchCurrentAccounts({ staging, folder, file: mysql, isFolderNewer });
  return { ...matched, restoreCase: chooseCase({ store: 'mysql', isFolderNewer }) };
}

async function stageSqliteAccounts(staging: string, options: StagingOptions): Promise<StagedAccounts> {
  const { folder, isFolderNewer, isAnotherServer, manifest } = options;
  const accountsFile = join(folder, ACCOUNTS_FILE);
  const stagedAccounts = realPathOf(join(staging, ACCOUNTS_FILE));
  const hasNewerAccounts = isFolderNewer && (await isSameStore(accountsFile, immutableUri(stagedAccounts)));
  const keyring = await chooseKeyring({ staging, folder, hasNewerAccounts });
  const restoreCase = chooseCase({
    store: 'sqlite',
    isFolderNewer,
    hasOwnAccounts: !isAnotherServer && existsSync(accountsFile),
    hasNewerAccounts,
    decryptsNewerAccounts: keyring.decryptsNewerAccounts,
  });
  const staged = { restoreCase, keepsKeyring: keyring.from === 'folder', userIndex: await readFolderUserIndex(folder) };
  if (CASES[restoreCase].keepsAccounts)
    return { ...staged, users: usersWithData(accountsFile), warnings: keyring.warnings };

  const now = Date.now();
  await revokeAllCredentials(stagedAccounts, now);
  // Skip the Sync uids that may have been assigned since the backup.
  const lastUidOfFolder = (await isUsableStore(accountsFile)) ? readLastUid(accountsFile) : 0;
  const lastUid = Math.max(readLastUid(stagedAccounts), lastUidOfFolder);
  skipUidsUpTo(stagedAccounts, uidAfterRestore(lastUid, { backupAt: manifest.madeAt, now }));
  const security = isOfLocalAccounts(manifest) ? SECURITY_ROLLBACK : RETIREMENT_ROLLBACK;
  const warnings = [...rollbackWarnings(restoreCase, folder), security, ...keyring.warnings];
  return { ...staged, users: usersWithData(immutableUri(stagedAccounts)), warnings };
}

/** Explains why the folder's accounts were replaced with their own earlier state. */
function rollbackWarnings(restoreCase: RestoreCase, folder: string): readonly string[] {
  const reasons: Partial<Record<RestoreCase, string>> = {
    'unlisted-backup': `this backup is not listed in ${join(folder, BACKUPS_FILE)}`,
    'unusable-accounts': 'they were damaged, created from scratch, or changed by a newer release',
    'undecryptable-accounts': 'no keyring can decrypt all of them',
  };
  const reason = reasons[restoreCase];
  if (reason === undefined) return [];
  return [
    `The folder's accounts were replaced, because ${reason}. Sign-ups, account password changes and deletions since the backup are undone.`,
  ];
}
