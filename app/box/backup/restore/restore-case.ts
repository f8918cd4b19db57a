/** Decides whether a restore keeps the data folder's accounts and its other files, or takes those of the backup. */

import type { BackupManifest } from '../archive/manifest.ts';
import type { AccountChanges } from '../changes/change-list.ts';
import type { UserIndex } from '../contents/user-index.ts';

export interface StagingOptions {
  readonly folder: string;
  readonly manifest: BackupManifest;
  /** The value of `--mysql`. */
  readonly mysql?: string | undefined;
  /** Whether the backup was made from this folder. */
  readonly isFolderNewer: boolean;
  readonly isAnotherServer: boolean;
  /** Whether the folder is newer than the backup, but older than the server's last state. */
  readonly hasGoneBack: boolean;
  /** The path of the server's change record, if one was found. */
  readonly record: string | undefined;
  /** Whether the operator has named the backup folder rather than an archive. */
  readonly choosesArchive: boolean;
  readonly applyChanges?: boolean | undefined;
}

/** What the accounts contribute to the restore, wherever they come from. */
export interface StagedAccounts {
  readonly restoreCase: RestoreCase;
  /** Whether the staged database is installed. For accounts that stay, it is a changed copy. */
  readonly installsAccounts: boolean;
  readonly keepsKeyring: boolean;
  /** The Sync uids that have an account once the restore is complete. */
  readonly users: readonly number[];
  /** The present accounts. */
  readonly userIndex: UserIndex;
  /** The accounts after the restore, if it applies recorded changes. */
  readonly changedUserIndex?: UserIndex | undefined;
  readonly accountChanges: AccountChanges;
  readonly warnings: readonly string[];
}

interface Effects {
  readonly keepsAccounts: boolean;
  /** The folder's secrets and its list of backups. */
  readonly keepsFolderFiles: boolean;
}

const FROM_BACKUP: Effects = { keepsAccounts: false, keepsFolderFiles: false };

export const CASES = {
  /** The folder is at least as new as the backup, and its accounts work. */
  'current-folder': { keepsAccounts: true, keepsFolderFiles: true },
  /** Accounts in MySQL always stay, but the folder may be outdated or belong to another box. */
  'mysql-with-unlisted-backup': { keepsAccounts: true, keepsFolderFiles: false },
  /** The folder has no accounts, or another server's. */
  'new-folder': FROM_BACKUP,
  /** The folder may be older than the backup. */
  'unlisted-backup': FROM_BACKUP,
  /** The accounts are damaged, were created from scratch, or have a newer schema. */
  'unusable-accounts': FROM_BACKUP,
  'undecryptable-accounts': FROM_BACKUP,
} as const satisfies Record<string, Effects>;

export type RestoreCase = keyof typeof CASES;

interface MysqlFacts {
  /** The accounts are in MySQL, or were at the time of the backup. */
  readonly store: 'mysql';
  /** Whether the folder lists the backup. */
  readonly isFolderNewer: boolean;
}

interface SqliteFacts extends Omit<MysqlFacts, 'store'> {
  readonly store: 'sqlite';
  /** Whether the folder has an accounts database, and belongs to the backup's server. */
  readonly hasOwnAccounts: boolean;
  /** Whether that database is intact, and is a successor of the backup's. */
  readonly hasNewerAccounts: boolean;
  /** Whether the folder's or the backup's keyring decrypts those newer accounts. */
  readonly decryptsNewerAccounts: boolean;
}

export function chooseCase(facts: MysqlFacts | SqliteFacts): RestoreCase {
  if (facts.store === 'mysql') return facts.isFolderNewer ? 'current-folder' : 'mysql-with-unlisted-backup';
  if (!facts.hasOwnAccounts) return 'new-folder';
  if (!facts.isFolderNewer) return 'unlisted-backup';
  if (!facts.hasNewerAccounts) return 'unusable-accounts';
  return facts.decryptsNewerAccounts ? 'current-folder' : 'undecryptable-accounts';
}
