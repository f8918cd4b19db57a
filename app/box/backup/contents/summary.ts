/** Counts the accounts and Sync users in a copy of the data folder, and tells the operator what the copy lacks. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { SealingKeyring } from '../../../domain/accounts/sealing.ts';
import { ACCOUNTS_FILE, RECORDS_FILE } from '../../data-folder/layout.ts';
import { decryptAccounts, usersWithData } from './accounts.ts';
import { immutableUri } from './databases.ts';
import { undecryptableWarnings } from './keyrings.ts';
import { hasAccountsInMysql, readUserList } from './user-list.ts';

/** Stands in for a missing keyring. It decrypts nothing, but lets the accounts be counted. */
const EMPTY_KEYRING: SealingKeyring = { currentKeyId: '', keys: new Map() };

/** The fields are part of the output of `picl-idp backup --json`. */
export interface BackupSummary {
  readonly accounts: number;
  /** The number of accounts that the keyring cannot fully decrypt. The backup is still valid for the other accounts. */
  readonly unopenedAccounts: number;
  /** The number of users who are assigned to a storage node. */
  readonly syncUsers: number;
  /** Whether the backup includes the database of the built-in Sync storage service. */
  readonly hasRecords: boolean;
  /** Set if the accounts are in MySQL, and so not in the backup. */
  readonly needsMysqlBackup?: true;
}

interface SummarizedCopy {
  readonly summary: BackupSummary;
  /** Whether the keyring belongs to these accounts, meaning that it decrypts the keys of at least one. */
  readonly isMatchingKeyring: boolean;
}

/** @param keyring the copy's keyring, or undefined if it has no usable one */
export async function summarizeCopy(copyFolder: string, keyring: SealingKeyring | undefined): Promise<SummarizedCopy> {
  const hasRecords = existsSync(join(copyFolder, RECORDS_FILE));
  if (hasAccountsInMysql(copyFolder)) {
    // The copy has a list of users instead of the accounts. `owners` has one entry for each Sync user with data.
    const { accounts, unopenedAccounts, owners } = await readUserList(copyFolder);
    return {
      summary: { accounts, unopenedAccounts, syncUsers: owners.length, needsMysqlBackup: true, hasRecords },
      // The keyring was tested against MySQL when the list was written. A wrong keyring fails the backup at that point.
      isMatchingKeyring: true,
    };
  }
  const accountsFile = immutableUri(join(copyFolder, ACCOUNTS_FILE));
  const decryption = decryptAccounts(accountsFile, keyring ?? EMPTY_KEYRING);
  const accounts = decryption.count;
  const notFullyDecrypted = decryption.damaged;
  const notDecryptedAtAll = decryption.unopened.size;
  const syncUsers = usersWithData(accountsFile).length;
  return {
    summary: { accounts, unopenedAccounts: notFullyDecrypted, syncUsers, hasRecords },
    isMatchingKeyring: notDecryptedAtAll < accounts,
  };
}

/** Returns notes for the operator about a backup that passed the checks. */
export function operatorNotes(summary: BackupSummary): string[] {
  const { unopenedAccounts, syncUsers, hasRecords, needsMysqlBackup } = summary;
  const notes = [...undecryptableWarnings(unopenedAccounts)];
  if (needsMysqlBackup)
    notes.push('It has no accounts: they are in MySQL, which needs its own backup. See docs/reference/mysql.md.');
  if (!hasRecords && syncUsers > 0)
    notes.push(
      `It has no ${RECORDS_FILE}, and so no Sync data. Users whose data is on other storage nodes: ${syncUsers}.`,
    );
  return notes;
}
