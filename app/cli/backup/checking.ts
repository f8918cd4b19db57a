/**
 * Checks that a backup's copy of the data folder is restorable, meaning that users could sign in and read their data
 * after a restore.
 */

import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { readPairSecrets, SecretUnavailable } from '../../platform/secrets.ts';
import { openRecords } from '../../services/syncstorage/store/database.ts';
import { ACCOUNT_TABLES, decryptAccounts, hasKnownSchema, usersWithData } from './accounts.ts';
import { damageOf, hasTables, immutable } from './databases.ts';
import { keyringIn } from './keyrings.ts';
import { ACCOUNTS_FILE, RECORDS_FILE } from './layout.ts';
import { BackupRefused } from './manifest.ts';
import { KEYRING, readSecretFile, SIGNING_SECRET } from './secrets.ts';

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

export interface Summary {
  readonly accounts: number;
  /** The number of accounts that the keyring cannot decrypt. The backup is still valid for the other accounts. */
  readonly unopenedAccounts: number;
  /** The number of users who are assigned to a storage node. */
  readonly syncUsers: number;
  /** Whether the backup includes the database of the built-in Sync storage service. */
  readonly hasRecords: boolean;
}

/**
 * Checks the integrity and schema of the accounts and records databases, without modifying them. @throws BackupRefused
 */
export async function checkDatabases(copy: string): Promise<void> {
  checkDatabase(copy, ACCOUNTS_FILE, ACCOUNT_TABLES);
  if (!(await hasKnownSchema(immutable(join(copy, ACCOUNTS_FILE))))) throw newerSchema(ACCOUNTS_FILE);
  if (!existsSync(join(copy, RECORDS_FILE))) return;
  checkDatabase(copy, RECORDS_FILE, RECORD_TABLES);
  using records = new DatabaseSync(immutable(join(copy, RECORDS_FILE)), { readOnly: true });
  using latest = openRecords(':memory:');
  if (schemaVersionOf(records) > schemaVersionOf(latest)) throw newerSchema(RECORDS_FILE);
}

/** Checks the databases and the secrets. Signing keys are not needed: a restore creates new ones. @throws BackupRefused */
export async function checkRestorable(copy: string): Promise<Summary> {
  await checkDatabases(copy);
  const accountsFile = immutable(join(copy, ACCOUNTS_FILE));
  const keyring = await keyringIn(copy);
  if (keyring === undefined) throw unusable(copy, KEYRING);
  const { count, unopened } = decryptAccounts(accountsFile, keyring);
  if (count > 0 && unopened.size === count) throw new BackupRefused(`${KEYRING} opens none of the ${count} accounts`);
  if ((await readSecretFile(join(copy, SIGNING_SECRET), signingSecretSchema)) === undefined)
    throw unusable(copy, SIGNING_SECRET);
  for (const name of PAIR_SECRETS.filter((one) => existsSync(join(copy, one))))
    await readPairSecrets(`file:${join(copy, name)}`).catch((error: unknown) => {
      throw error instanceof SecretUnavailable ? unusable(copy, name) : error;
    });
  if (existsSync(join(copy, CERTIFICATE)) && !isCertificate(await readFile(join(copy, CERTIFICATE))))
    throw unusable(copy, CERTIFICATE);
  const syncUsers = usersWithData(accountsFile).length;
  return {
    accounts: count,
    unopenedAccounts: unopened.size,
    syncUsers,
    hasRecords: existsSync(join(copy, RECORDS_FILE)),
  };
}

/** Returns an error if the keyring cannot decrypt some accounts, and undefined otherwise. */
export function flawOf({ accounts, unopenedAccounts }: Summary): BackupRefused | undefined {
  if (unopenedAccounts === 0) return undefined;
  return new BackupRefused(
    `${KEYRING} does not open ${unopenedAccounts} of ${accounts} accounts, whose users cannot sign in: add their key to it`,
  );
}

/** Returns notes for the operator about a backup that passed the checks. */
export function notesOn({ syncUsers, hasRecords }: Summary): readonly string[] {
  if (hasRecords || syncUsers === 0) return [];
  return [
    `It has no ${RECORDS_FILE}, and so no Sync data. Users whose data is on other storage servers: ${syncUsers}.`,
  ];
}

function checkDatabase(copy: string, name: string, tables: readonly string[]): void {
  const file = immutable(join(copy, name));
  const damage = damageOf(file);
  if (damage !== undefined) throw new BackupRefused(`${name} is damaged: SQLite reports ${damage}`);
  if (!hasTables(file, tables))
    throw new BackupRefused(`${name} is damaged: it is empty, or not a database of picl-idp`);
}

function schemaVersionOf(database: DatabaseSync): number {
  return Number(database.prepare('PRAGMA user_version').get()?.['user_version']);
}

function newerSchema(name: string): BackupRefused {
  return new BackupRefused(`${name} has the schema of a newer release: use that release`);
}

function unusable(copy: string, name: string): BackupRefused {
  return new BackupRefused(`${name} is ${existsSync(join(copy, name)) ? 'damaged' : 'missing'}`);
}

function isCertificate(pem: Buffer): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0;
  } catch {
    return false;
  }
}
