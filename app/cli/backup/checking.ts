/**
 * Checks that a backup's copy of the data folder is restorable, meaning that users could sign in and read their data
 * after a restore.
 */

import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { ACCOUNTS_FILE, RECORDS_FILE } from '../../box/restore/layout.ts';
import type { SealingKeyring } from '../../domain/accounts/sealing.ts';
import { signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { readPairSecrets, SecretUnavailable } from '../../platform/secrets.ts';
import { MIGRATIONS, openRecords } from '../../services/syncstorage/store/database.ts';
import { describeGaps } from '../../storage/completeness.ts';
import { accountsGaps, recordsGaps } from '../../storage/sqlite-completeness.ts';
import { ACCOUNT_TABLES, decryptAccounts, hasKnownSchema, usersWithData } from './accounts.ts';
import { findCorruption, hasTablesAndNoViews, immutableUri } from './databases.ts';
import { readFolderKeyring } from './keyrings.ts';
import { BackupRefused, USER_LIST_FILE } from './manifest.ts';
import { KEYRING, readSecretFile, SIGNING_SECRET } from './secrets.ts';
import { readUserList } from './user-list.ts';

const RECORD_TABLES = ['users', 'collections', 'records'];
/**
 * The secrets that authenticate calls between services. A missing secret is regenerated at startup, but a corrupt
 * secret prevents startup.
 */
const PAIR_SECRETS = [
  'webhead-dbwriter',
  'webhead-keysigner',
  'tokenserver-dbwriter',
  'operator-dbwriter',
  'dbwriter-syncstorage',
].map((pair) => `secrets/${pair}.json`);
const CERTIFICATE = 'https/certificate.pem';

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
  if (!existsSync(join(copyFolder, USER_LIST_FILE))) {
    checkDatabase(copyFolder, ACCOUNTS_FILE, ACCOUNT_TABLES);
    refuseGaps(ACCOUNTS_FILE, await accountsGaps(immutableUri(join(copyFolder, ACCOUNTS_FILE))));
    if (!(await hasKnownSchema(immutableUri(join(copyFolder, ACCOUNTS_FILE))))) throw newerSchemaError(ACCOUNTS_FILE);
  }
  if (!existsSync(join(copyFolder, RECORDS_FILE))) return;
  checkDatabase(copyFolder, RECORDS_FILE, RECORD_TABLES);
  refuseGaps(RECORDS_FILE, recordsGaps(immutableUri(join(copyFolder, RECORDS_FILE)), MIGRATIONS));
  using records = new DatabaseSync(immutableUri(join(copyFolder, RECORDS_FILE)), { readOnly: true });
  using latestSchemaDatabase = openRecords(':memory:');
  if (schemaVersionOf(records) > schemaVersionOf(latestSchemaDatabase)) throw newerSchemaError(RECORDS_FILE);
}

/**
 * Checks the databases and the secrets. The keys that sign certificates and access tokens are not checked, because a
 * restore creates new keys.
 * @throws BackupRefused
 */
export async function checkRestorable(copyFolder: string): Promise<BackupSummary> {
  await checkDatabases(copyFolder);
  const keyring = await readFolderKeyring(copyFolder);
  if (keyring === undefined) throw unusableFileError(copyFolder, KEYRING);
  const counts = await countAccounts(copyFolder, keyring);
  if ((await readSecretFile(join(copyFolder, SIGNING_SECRET), signingSecretSchema)) === undefined)
    throw unusableFileError(copyFolder, SIGNING_SECRET);
  for (const name of PAIR_SECRETS.filter((secretFile) => existsSync(join(copyFolder, secretFile))))
    await readPairSecrets(`file:${join(copyFolder, name)}`).catch((error: unknown) => {
      throw error instanceof SecretUnavailable ? unusableFileError(copyFolder, name) : error;
    });
  if (existsSync(join(copyFolder, CERTIFICATE)) && !isCertificate(await readFile(join(copyFolder, CERTIFICATE))))
    throw unusableFileError(copyFolder, CERTIFICATE);
  return { ...counts, hasRecords: existsSync(join(copyFolder, RECORDS_FILE)) };
}

async function countAccounts(copyFolder: string, keyring: SealingKeyring): Promise<Omit<BackupSummary, 'hasRecords'>> {
  if (existsSync(join(copyFolder, USER_LIST_FILE))) {
    const { owners, ...counts } = await readUserList(copyFolder);
    return { ...counts, syncUsers: owners.length, needsMysqlBackup: true };
  }
  const accountsFile = immutableUri(join(copyFolder, ACCOUNTS_FILE));
  const { count, unopened, damaged } = decryptAccounts(accountsFile, keyring);
  if (count > 0 && unopened.size === count) throw new BackupRefused(`${KEYRING} opens none of the ${count} accounts`);
  return { accounts: count, unopenedAccounts: damaged, syncUsers: usersWithData(accountsFile).length };
}

/** Returns an error if the keyring cannot decrypt some accounts, and undefined otherwise. */
export function undecryptableAccountsError({ accounts, unopenedAccounts }: BackupSummary): BackupRefused | undefined {
  if (unopenedAccounts === 0) return undefined;
  return new BackupRefused(
    `${KEYRING} does not open ${unopenedAccounts} of ${accounts} accounts, whose users cannot sign in: add their key to it`,
  );
}

/** Returns notes for the operator about a backup that passed the checks. */
export function operatorNotes({ syncUsers, hasRecords, needsMysqlBackup }: BackupSummary): readonly string[] {
  const notes = needsMysqlBackup
    ? ['It has no accounts: they are in MySQL, which needs its own backup. See docs/self-hosting/mysql.md.']
    : [];
  if (hasRecords || syncUsers === 0) return notes;
  return [
    ...notes,
    `It has no ${RECORDS_FILE}, and so no Sync data. Users whose data is on other storage servers: ${syncUsers}.`,
  ];
}

function checkDatabase(copyFolder: string, name: string, tables: readonly string[]): void {
  const file = immutableUri(join(copyFolder, name));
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

function unusableFileError(copyFolder: string, name: string): BackupRefused {
  return new BackupRefused(`${name} is ${existsSync(join(copyFolder, name)) ? 'damaged' : 'missing'}`);
}

function isCertificate(pem: Buffer): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0;
  } catch {
    return false;
  }
}
