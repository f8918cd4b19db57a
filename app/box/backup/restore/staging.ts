/** Decides which files of an unpacked backup a restore installs, and prepares them. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ACCOUNTS_FILE, RECORDS_FILE } from '../../data-folder/layout.ts';
import { findServiceOwner, makeFolder } from '../../data-folder/ownership.ts';
import { unstage } from '../../data-folder/replacing.ts';
import { BACKUPS_FILE, isOfLocalAccounts, MANIFEST_FILE, USER_LIST_FILE } from '../archive/manifest.ts';
import { type AccountChanges, NO_ACCOUNT_CHANGES } from '../changes/change-list.ts';
import { stageRestoreId } from '../changes/restore-id.ts';
import { stageAllowList, stageUserNotes } from '../contents/allow-list.ts';
import { matchCurrentAccounts, usesMysql } from '../contents/mysql.ts';
import { readFolderUserIndex } from '../contents/user-index.ts';
import { stageNewSigningSecrets } from './earlier-folder.ts';
import { stageHistory } from './history.ts';
import type { UserIndexes } from './people.ts';
import type { AccountsStore } from './plan-report.ts';
import { CASES, chooseCase, type StagedAccounts, type StagingOptions } from './restore-case.ts';
import { type StagedSecrets, stageSecrets } from './secrets.ts';
import { stageSqliteAccounts } from './sqlite-accounts.ts';

export interface PreparedRestore extends StagedSecrets {
  /** `kept`: the folder had newer accounts. `restored`: all users must sign in again. */
  readonly accounts: 'kept' | 'restored';
  readonly accountChanges: AccountChanges;
}

interface StagingResult extends PreparedRestore {
  /** The Sync uids that have an account once the restore is complete. Undefined if it changes no Sync data. */
  readonly assignedUids: readonly number[] | undefined;
  readonly userIndexes: UserIndexes;
  readonly store: AccountsStore;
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
  if (options.hasGoneBack) await stageNewSigningSecrets(folder, staging);
  if (!accounts.installsAccounts) unstage(staging, ACCOUNTS_FILE);
  if (keepsFolderFiles) unstage(staging, BACKUPS_FILE);
  await stageHistory({ staging, folder, isAnotherServer });
  await stageRestoreId(staging);

  // The backup of a box with external storage has no Sync records. The folder's records database is still replaced with
  // its other files, because those records belong to the old accounts.
  const replacesRecords =
    RECORDS_FILE in manifest.files || (!keepsFolderFiles && existsSync(join(folder, RECORDS_FILE)));
  return {
    accounts: keepsAccounts ? 'kept' : 'restored',
    accountChanges: accounts.accountChanges,
    ...secrets,
    warnings: [...accounts.warnings, ...listWarnings, ...noteWarnings, ...secrets.warnings],
    assignedUids: replacesRecords ? accounts.users : undefined,
    userIndexes: {
      backup: backupUserIndex,
      present: accounts.userIndex,
      changed: accounts.changedUserIndex,
      keepsAccounts,
    },
    store: !hasLocalAccounts ? 'external' : isOnMysql ? 'mysql' : 'sqlite',
  };
}

async function stageMysqlAccounts(
  staging: string,
  { folder, mysql, isFolderNewer, applyChanges }: StagingOptions,
): Promise<StagedAccounts> {
  if (applyChanges === true)
    throw new Error('--apply-changes does not apply to accounts in MySQL, which stay as they are');
  const matched = await matchCurrentAccounts({ staging, folder, file: mysql, isFolderNewer });
  const restoreCase = chooseCase({ store: 'mysql', isFolderNewer });
  return { ...matched, restoreCase, installsAccounts: false, accountChanges: NO_ACCOUNT_CHANGES };
}
