/**
 * Checks that a backup's copy of the data folder is restorable, meaning that users could sign in and read their data
 * after a restore.
 */

import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { BackupRefused, USER_LIST_FILE } from '../../box/archive/manifest.ts';
import { findSecretProblems } from '../../box/data-folder/folder-secrets.ts';
import { ACCOUNTS_FILE, RECORDS_FILE } from '../../box/data-folder/layout.ts';
import { ALLOWED_USERS_FILE } from '../../box/external-accounts/external-accounts-files.ts';
import type { SealingKeyring } from '../../domain/accounts/sealing.ts';
import { readCopiedSecret } from '../../platform/secrets.ts';
import { MIGRATIONS, openRecords } from '../../services/syncstorage/store/database.ts';
import { describeGaps } from '../../storage/completeness.ts';
import { accountsGaps, recordsGaps } from '../../storage/sqlite-completeness.ts';
import { ACCOUNT_TABLES, decryptAccounts, hasKnownSchema, usersWithData } from './accounts.ts';
import { hasUsableAllowList } from './allow-list.ts';
import { findCorruption, hasTablesAndNoViews, immutableUri } from './databases.ts';
import { readFolderKeyring, undecryptableWarnings } from './keyrings.ts';
import { KEYRING } from './secrets.ts';
import { readUserList } from './user-list.ts';

const RECORD_TABLES = ['users', 'collections', 'records'];
const CERTIFICATE = 'https/certificate.pem';
const NO_KEYS: SealingKeyring = { currentKeyId: '', keys: new Map() };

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

/**
 * Checks the integrity and schema of the accounts and records databases, without modifying them. @throws BackupRefused
 */
export async function checkDatabases(copyFolder: string): Promise<void> {
  if (!existsSync(join(copyFolder, USER_LIST_FILE))) await checkAccountsDatabase(join(copyFolder, ACCOUNTS_FILE));
  if (existsSync(join(copyFolder, RECORDS_FILE))) checkRecordsDatabase(join(copyFolder, RECORDS_FILE));
}

/** Ignores the file's write-ahead log. @throws BackupRefused */
export async function checkAccountsDatabase(path: string): Promise<void> {
  const file = immutableUri(path);
  checkDatabase(file, ACCOUNTS_FILE, ACCOUNT_TABLES);
  refuseGaps(ACCOUNTS_FILE, await accountsGaps(file));
  if (!(await hasKnownSchema(file))) throw newerSchemaError(ACCOUNTS_FILE);
}

/** Ignores the file's write-ahead log. @throws BackupRefused */
export function checkRecordsDatabase(path: string): void {
  const file = immutableUri(path);
  checkDatabase(file, RECORDS_FILE, RECORD_TABLES);
  refuseGaps(RECORDS_FILE, recordsGaps(file, MIGRATIONS));
  using records = new DatabaseSync(file, { readOnly: true });
  using latestSchemaDatabase = openRecords(':memory:');
  if (schemaVersionOf(records) > schemaVersionOf(latestSchemaDatabase)) throw newerSchemaError(RECORDS_FILE);
}

export interface CheckedCopy {
  readonly summary: BackupSummary;
  /** Why a box would not start on the copy. */
  readonly problems: readonly string[];
  /** Set if a box would serve all users except those with damaged accounts. */
  readonly accountDamage: string | undefined;
}

/**
 * Checks the databases and the secrets.
 * @param ignored secrets that need not be usable
 * @throws BackupRefused if a database is not intact
 */
export async function checkCopy(copyFolder: string, ignored: readonly string[] = []): Promise<CheckedCopy> {
  await checkDatabases(copyFolder);
  const keyring = await readFolderKeyring(copyFolder);
  const { isOwnKeyring, ...counts } = await countAccounts(copyFolder, keyring ?? NO_KEYS);
  const unusableFiles = (await findUnusableFiles(copyFolder)).filter((name) => !ignored.includes(name));
  const problems = unusableFiles.map(
    (name) => `${name} is ${existsSync(join(copyFolder, name)) ? 'damaged' : 'missing'}`,
  );
  const summary = { ...counts, hasRecords: existsSync(join(copyFolder, RECORDS_FILE)) };
  const { accounts, unopenedAccounts } = counts;
  if (keyring === undefined || unopenedAccounts === 0) return { summary, problems, accountDamage: undefined };
  const damage = `${KEYRING} does not open ${unopenedAccounts} of ${accounts} accounts, whose users cannot sign in: either it lacks their key, or they are damaged`;
  if (isOwnKeyring) return { summary, problems, accountDamage: damage };
  return { summary, problems: [...problems, damage], accountDamage: undefined };
}

/** Lists the reasons for which a command fails on a copy. */
export function failuresOf({ problems, accountDamage }: CheckedCopy, allowsDamagedAccounts = false): readonly string[] {
  return accountDamage === undefined || allowsDamagedAccounts ? problems : [...problems, accountDamage];
}

async function findUnusableFiles(copyFolder: string): Promise<readonly string[]> {
  const secretProblems = await findSecretProblems(join(copyFolder, 'secrets'), copyFolder, readCopiedSecret);
  const names = secretProblems.filter(({ stopsStart }) => stopsStart).map(({ file }) => `secrets/${file}`);
  const allowList = join(copyFolder, ALLOWED_USERS_FILE);
  const certificate = join(copyFolder, CERTIFICATE);
  if (existsSync(allowList) && !(await hasUsableAllowList(copyFolder))) names.push(ALLOWED_USERS_FILE);
  if (existsSync(certificate) && !isCertificate(await readFile(certificate))) names.push(CERTIFICATE);
  return names;
}

interface AccountCounts extends Omit<BackupSummary, 'hasRecords'> {
  /** Whether the keyring decrypts the keys of any account. */
  readonly isOwnKeyring: boolean;
}

async function countAccounts(copyFolder: string, keyring: SealingKeyring): Promise<AccountCounts> {
  if (existsSync(join(copyFolder, USER_LIST_FILE))) {
    const { owners, ...counts } = await readUserList(copyFolder);
    // With another database's keyring, the list would not have been written.
    return { ...counts, syncUsers: owners.length, needsMysqlBackup: true, isOwnKeyring: true };
  }
  const accountsFile = immutableUri(join(copyFolder, ACCOUNTS_FILE));
  const { count, damaged, unopened } = decryptAccounts(accountsFile, keyring);
  const syncUsers = usersWithData(accountsFile).length;
  return { accounts: count, unopenedAccounts: damaged, syncUsers, isOwnKeyring: unopened.size < count };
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

function checkDatabase(file: string, name: string, tables: readonly string[]): void {
  const corruption = findCorruption(file);
  if (corruption !== undefined) throw new BackupRefused(`${name} is damaged: SQLite reports ${corruption}`);
  if (!hasTablesAndNoViews(file, tables))
    throw new BackupRefused(`${name} is damaged: it is empty, or not a database of picl-idp`);
}

function refuseGaps(name: string, gaps: readonly string[]): void {
  if (gaps.length > 0) throw new BackupRefused(describeGaps(name, gaps));
}

function schemaVersionOf(database: DatabaseSync): number {
  return Number(database.prepare('PRAGMA user_version').get()?.['user_version']);
}

function newerSchemaError(name: string): BackupRefused {
  return new BackupRefused(`${name} has the schema of a newer release: use that release`);
}

function isCertificate(pem: Buffer): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0;
  } catch {
    return false;
  }
}
