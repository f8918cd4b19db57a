/**
 * Startup checks of a box (the single-host deployment). They verify that the accounts database and the Sync records
 * database still exist, and that the keyring decrypts the accounts.
 */

import { randomBytes } from 'node:crypto';
import { constants, existsSync, statSync, writeFileSync } from 'node:fs';
import { access, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { CASSANDRA_ROLES } from '../../cassandra/admin/logins.ts';
import { openWithKeyring, SealBroken, type SealingKeyring, sealWithKeyring } from '../../domain/accounts/sealing.ts';
import { ignoreMissing } from '../../platform/files/file-errors.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { secretFilePath } from '../../platform/settings/secrets.ts';
import { countDecryptable } from '../../services/dbwriter/decryption-check.ts';
import { MIGRATIONS as RECORDS_MIGRATIONS } from '../../services/syncstorage/sqlite/database.ts';
import { readClosedNotice } from '../../storage/sql/dialect/sqlite.ts';
import { accountsGaps, assertNoGaps, recordsGaps } from '../../storage/sqlite/completeness.ts';
import { findLostLog } from '../../storage/sqlite/damage.ts';
import { findMappingFix, isCorruptionError } from '../../storage/sqlite/errors.ts';
import { type DataFolder, DataFolderInvalid, DataFolderRefused, MYSQL_STORE_FILE } from './data-folder.ts';
import { RESTORE_HINT } from './folder-secrets.ts';

/** Sample size for the keyring check. If no sampled account decrypts, all accounts are tried. */
const SAMPLE_ACCOUNTS = 1000;
/** SQLite's busy timeout. A process left over from a killed run may still hold a lock. */
const BUSY_TIMEOUT_MS = 5000;
const CANARY_ENCRYPTION_CONTEXT = 'box:keyring-check';

interface CheckOptions {
  readonly store: 'sqlite' | 'cassandra' | 'mysql';
  readonly keyring: SealingKeyring;
  /** Whether the Sync records database is in use. False if an external storage node replaces the built-in service. */
  readonly needsRecords: boolean;
}

/**
 * Runs all checks on the data folder.
 * @returns warnings for the log.
 * @throws DataFolderInvalid that names the file and the fix; a file system error if a database is not writable.
 */
export async function checkData(data: DataFolder, options: CheckOptions): Promise<readonly string[]> {
  const { store, keyring, needsRecords } = options;
  const { sqliteFile, recordsFile } = data;
  for (const file of [sqliteFile, recordsFile]) {
    await checkAccess(file);
    // This must come first, because opening the database destroys the evidence.
    const lostLog = await findLostLog(file);
    if (lostLog !== undefined) throw new DataFolderInvalid(lostLog);
  }
  if (needsRecords) checkRecords(recordsFile);
  // The checks that need a connection are in mysql/start.ts.
  if (store === 'mysql') return [];
  const notice = readClosedNotice(sqliteFile);
  if (notice !== undefined && (store === 'sqlite' || !existsSync(data.cassandraFolder)))
    throw new DataFolderInvalid(notice);
  if (existsSync(mysqlStoreFile(data)))
    throw new DataFolderInvalid(
      `${mysqlStoreFile(data)} shows that this folder's accounts are in MySQL: start with --mysql FILE or --store mysql, or move them with \`picl-idp store move\``,
    );
  if (store === 'cassandra') return checkCassandra(data, keyring);
  if (hasContent(sqliteFile)) return checkKeyring(data, keyring);
  if (existsSync(data.cassandraFolder))
    return [`${sqliteFile} is new: the accounts in ${data.cassandraFolder} are only used with the store cassandra`];
  // These files are written only after the accounts database exists, so they show that the database was lost.
  const evidence = [`${sqliteFile}-wal`, data.operatorsFile].find(hasContent);
  if (evidence === undefined && !hasRows(recordsFile, 'users')) return [];
  throw new DataFolderInvalid(
    `${sqliteFile} is ${emptyOrMissing(sqliteFile)}, but ${evidence ?? recordsFile} shows that this folder has been in use. ${RESTORE_HINT}`,
  );
}

/** Checks that the SQLite databases which passed `checkData` have their whole schema. @throws DatabaseIncomplete */
export async function checkSchemas(
  data: DataFolder,
  { store, needsRecords }: Omit<CheckOptions, 'keyring'>,
): Promise<void> {
  const { sqliteFile, recordsFile, operatorsFile, cassandraFolder } = data;
  // A database without tables is normal only after an interrupted first start.
  const assertHasTables = (file: string) => assertNoGaps(file, query(file, () => [], 'users') ?? ['all tables']);
  if (needsRecords && hasContent(recordsFile)) {
    assertNoGaps(recordsFile, recordsGaps(recordsFile, RECORDS_MIGRATIONS));
    if (existsSync(markerPath(recordsFile))) assertHasTables(recordsFile);
  }
  if (store !== 'sqlite' || !hasContent(sqliteFile)) return;
  assertNoGaps(sqliteFile, await accountsGaps(sqliteFile));
  if (!existsSync(cassandraFolder) && (hasContent(operatorsFile) || hasRows(recordsFile, 'users')))
    assertHasTables(sqliteFile);
}

/** Whether the built-in storage service holds any user's data. */
export function hasSyncData({ recordsFile }: DataFolder): boolean {
  return hasRows(recordsFile, 'collections');
}

/** Returns a path which shows that the folder has had an accounts database of any kind. */
export function evidenceOfUse(data: DataFolder): string | undefined {
  const { sqliteFile, cassandraFolder, operatorsFile, recordsFile } = data;
  const evidence = [mysqlStoreFile(data), sqliteFile, join(cassandraFolder, 'data'), operatorsFile].find(hasContent);
  return evidence ?? (hasRows(recordsFile, 'users') ? recordsFile : undefined);
}

/**
 * What the databases show: `new` if no start has created them, `empty` if they are readable and have no user or record,
 * and otherwise `used`.
 */
export type FolderContents = 'new' | 'empty' | 'used';

/** Reads what the folder's own databases hold. Cassandra's data cannot be read before it runs, so it counts as used. */
export function readFolderContents(data: DataFolder): FolderContents {
  const { sqliteFile, recordsFile, cassandraFolder } = data;
  if (evidenceOfUse(data) === undefined) return 'new';
  const hasUsers = ['accounts', 'users'].some((table) => hasRows(sqliteFile, table)) || hasRows(recordsFile, 'users');
  return hasUsers || existsSync(cassandraFolder) ? 'used' : 'empty';
}

function mysqlStoreFile({ sqliteFile }: DataFolder): string {
  return join(dirname(sqliteFile), MYSQL_STORE_FILE);
}

/** Writes a marker file, so that a later start detects a missing records database. */
export function writeRecordsMarker(recordsFile: string): void {
  if (hasContent(recordsFile) && !existsSync(markerPath(recordsFile))) writeFileSync(markerPath(recordsFile), '');
}

function markerPath(recordsFile: string): string {
  return `${recordsFile}.expected`;
}

/** @throws a file system error unless the database's existing files are readable and writable */
export async function checkAccess(database: string): Promise<void> {
  for (const file of ['', '-wal', '-shm', '.writer'].map((suffix) => database + suffix))
    await access(file, constants.R_OK | constants.W_OK).catch(ignoreMissing);
}

/** @throws DataFolderInvalid if the Sync records database was lost or is damaged. */
export function checkRecords(file: string): void {
  if (hasContent(file)) {
    // Only checks that the database can be opened.
    query(file, () => undefined);
    return;
  }
  const evidence = [markerPath(file), `${file}-wal`].filter((path) => existsSync(path));
  if (evidence.length === 0) return;
  throw new DataFolderInvalid(
    `${file} is ${emptyOrMissing(file)}: it held the users' Sync data. Copy it back, or run \`picl-idp restore BACKUP\`. To start with empty storage instead, move ${evidence.join(' and ')} to another folder`,
  );
}

function hasRows(file: string, table: string): boolean {
  const read = (database: DatabaseSync) => database.prepare(`SELECT 1 FROM ${table} LIMIT 1`).get() !== undefined;
  return hasContent(file) && query(file, read, table) === true;
}

function checkKeyring({ sqliteFile, secrets }: DataFolder, keyring: SealingKeyring): readonly string[] {
  const count = (database: DatabaseSync) => {
    const accounts = database.prepare('SELECT * FROM accounts WHERE deadAt IS NULL');
    return countDecryptable(accounts.iterate(), keyring, SAMPLE_ACCOUNTS);
  };
  const counts = query(sqliteFile, count, 'accounts');
  if (counts === undefined) return [];
  if (!counts.isOwnKeyring && counts.failed > 0) throw wrongKeyringError(secrets.sealingKeyring, sqliteFile);
  return undecryptableWarnings(secrets.sealingKeyring, counts);
}

export function undecryptableWarnings(
  reference: string,
  { opened, failed }: Record<'opened' | 'failed', number>,
): readonly string[] {
  if (failed === 0) return [];
  // If some accounts decrypt, warn instead of failing. An earlier release silently replaced a missing keyring, and the
  // accounts created after that replacement still work.
  return [
    `${secretFilePath(reference)} does not open ${failed} of ${opened + failed} checked accounts: they were encrypted with a key that it lacks, and cannot sign in`,
  ];
}

/**
 * Checks the keyring, the data and the secrets of Cassandra. Cassandra is not running yet, so the keyring is tested on
 * an encrypted canary value stored next to the data.
 */
async function checkCassandra(data: DataFolder, keyring: SealingKeyring): Promise<readonly string[]> {
  const { cassandraFolder, secrets, sqliteFile } = data;
  const canaryFile = join(cassandraFolder, 'keyring-check');
  if (existsSync(canaryFile)) {
    const canary = await readFile(canaryFile, 'utf8');
    if (!opensCanary(canary, keyring)) throw wrongKeyringError(secrets.sealingKeyring, cassandraFolder);
  }
  if (existsSync(join(cassandraFolder, 'data'))) return checkCassandraSecrets(data);
  if (existsSync(canaryFile) || (existsSync(data.operatorsFile) && !hasContent(sqliteFile)))
    throw new DataFolderInvalid(
      `${join(cassandraFolder, 'data')} is missing, but this folder has been in use. Copy it back, or keep this folder and start with a new one`,
    );
  return hasContent(sqliteFile) ? [`the accounts in ${sqliteFile} are not used with the store cassandra`] : [];
}

function checkCassandraSecrets({ cassandraFolder, secretsFolder }: DataFolder): readonly string[] {
  const missing = ['authority-clients', ...CASSANDRA_ROLES.map((role) => `role-${role}`)]
    .map((name) => join(secretsFolder, `ring-${name}.json`))
    .filter((path) => !existsSync(path));
  if (missing.length > 0)
    throw new DataFolderInvalid(
      `${missing.join(', ')}: missing, but needed to log in to Cassandra in ${cassandraFolder}. Copy the files back, or keep this folder and start with a new one`,
    );
  const nodesCa = join(secretsFolder, 'ring-authority-nodes.json');
  return existsSync(nodesCa) ? [] : [`${nodesCa} was missing, and a new one is created`];
}

/**
 * Writes the canary value that identifies the keyring of the accounts in Cassandra. Call this once Cassandra is ready.
 */
export async function writeKeyringCanary({ cassandraFolder }: DataFolder, keyring: SealingKeyring): Promise<void> {
  await writeSecretFile(join(cassandraFolder, 'keyring-check'), createCanary(keyring), { replace: true });
}

export function createCanary(keyring: SealingKeyring): string {
  return sealWithKeyring(Buffer.alloc(0), { keyring, context: CANARY_ENCRYPTION_CONTEXT, random: randomBytes });
}

export function opensCanary(canary: string, keyring: SealingKeyring): boolean {
  try {
    openWithKeyring(canary, { keyring, context: CANARY_ENCRYPTION_CONTEXT });
    return true;
  } catch (error) {
    if (error instanceof SealBroken) return false;
    throw error;
  }
}

export function wrongKeyringError(reference: string, store: string): DataFolderInvalid {
  return new DataFolderInvalid(
    `${secretFilePath(reference)} does not open the accounts in ${store}: they were encrypted with another keyring, and no user can sign in without that one. ${RESTORE_HINT}`,
  );
}

/**
 * Opens a database read-only and calls `read` on it.
 * @returns undefined if `table` does not exist, for example after an interrupted first start
 */
function query<Value>(file: string, read: (database: DatabaseSync) => Value, table = ''): Value | undefined {
  let database: DatabaseSync | undefined;
  try {
    database = new DatabaseSync(file, { readOnly: true, timeout: BUSY_TIMEOUT_MS });
    const hasTable = database.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?').get(table) !== undefined;
    return hasTable ? read(database) : undefined;
  } catch (cause) {
    const { message } = cause as Error;
    if (isCorruptionError(cause))
      throw new DataFolderInvalid(`${file} is damaged (${message}). ${RESTORE_HINT}`, { cause });
    const fix = findMappingFix(cause) ?? `check that the disk of ${dirname(file)} works and is not full`;
    throw new DataFolderRefused(`${file} cannot be read (${message}); ${fix}`, { cause });
  } finally {
    database?.close();
  }
}

function hasContent(file: string): boolean {
  return (statSync(file, { throwIfNoEntry: false })?.size ?? 0) > 0;
}

function emptyOrMissing(file: string): string {
  return existsSync(file) ? 'empty' : 'missing';
}
