/** Checks the accounts database during backup and restore, and revokes the credentials in a restored copy. */

import { DatabaseSync } from 'node:sqlite';
import type { SealingKeyring } from '../../../domain/accounts/sealing.ts';
import { checkDecryption } from '../../../services/dbwriter/decryption-check.ts';
import { withoutNotingChanges } from '../../../storage/sql/account-changes.ts';
import type { SqlConnection } from '../../../storage/sql/dialect/dialect.ts';
import { openSqlite } from '../../../storage/sql/dialect/sqlite.ts';
import { MigrationRefused, migrateToLatest, pendingMigrations } from '../../../storage/sql/migrate.ts';
import { accountsGaps } from '../../../storage/sqlite/completeness.ts';
import { hasTablesAndNoViews, isIntact } from './databases.ts';

export const ACCOUNT_TABLES = ['kysely_migration', 'accounts', 'users'];

/** Whether `file` is usable, and is the database from which the backup `copy` was made, or its successor. */
export async function isSameStore(file: string, copy: string): Promise<boolean> {
  if (!(await isUsableStore(file))) return false;
  const createdAt = readCreationTime(file);
  const copyCreatedAt = readCreationTime(copy);
  // A move to another store and back can put the same accounts into a new file.
  return createdAt === copyCreatedAt || (createdAt > copyCreatedAt && sharesAccount(file, copy));
}

/** Whether `file` is an intact and complete accounts database with a supported schema. */
export async function isUsableStore(file: string): Promise<boolean> {
  if (!(await isIntact(file)) || !hasTablesAndNoViews(file, ACCOUNT_TABLES)) return false;
  return (await accountsGaps(file)).length === 0 && (await hasKnownSchema(file));
}

function sharesAccount(file: string, copy: string): boolean {
  using database = new DatabaseSync(file, { readOnly: true });
  database.prepare('ATTACH ? AS copy').run(copy);
  // A box with external accounts has only Sync users.
  const joins = ['main.accounts JOIN copy.accounts USING (uid)', 'main.users JOIN copy.users USING (uid, email)'];
  return joins.some((join) => database.prepare(`SELECT 1 FROM ${join} LIMIT 1`).get() !== undefined);
}

/** Whether this release knows the database's schema version and can therefore migrate it. */
export async function hasKnownSchema(file: string): Promise<boolean> {
  const { database, close } = openSqlite({ file, readOnly: true });
  try {
    await pendingMigrations(database);
    return true;
  } catch (error) {
    if (error instanceof MigrationRefused) return false;
    throw error;
  } finally {
    await close();
  }
}

interface DecryptedAccounts {
  readonly count: number;
  /** The uids whose password verifier and keys do not decrypt. */
  readonly unopened: ReadonlySet<string>;
  /** The number of accounts with any value that does not decrypt, including those in `unopened`. */
  readonly damaged: number;
}

/** Decrypts every account. */
export function decryptAccounts(file: string, keyring: SealingKeyring): DecryptedAccounts {
  using database = new DatabaseSync(file, { readOnly: true });
  const rows = database.prepare('SELECT * FROM accounts WHERE deadAt IS NULL');
  const accounts = { count: 0, unopened: new Set<string>(), damaged: 0 };
  for (const row of rows.iterate()) {
    const result = checkDecryption(row, keyring);
    accounts.count += 1;
    if (result !== 'complete') accounts.damaged += 1;
    if (result === 'none') accounts.unopened.add(String(row['uid']));
  }
  return accounts;
}

/** Returns the time of the first migration, which distinguishes a recreated database from the original. */
function readCreationTime(file: string): string {
  using database = new DatabaseSync(file, { readOnly: true });
  return String(database.prepare('SELECT min(timestamp) AS time FROM kysely_migration').get()?.['time']);
}

/**
 * Revokes every session, token and code, because any of them may have been revoked after the backup. Passwords are
 * unchanged. An account's `generation` (password version) is also unchanged, because its secrets could not be decrypted
 * with a different value.
 * @param now ms since the epoch
 * @throws MigrationRefused if a newer release wrote the database
 */
export function revokeAllCredentials(file: string, now: number): Promise<void> {
  return withSqlite(file, ({ database }) =>
    withoutNotingChanges(database, async (transaction) => {
      for (const table of ['sessions', 'oneTimeTokens'] as const)
        await transaction.updateTable(table).set({ deadAt: now }).where('deadAt', 'is', null).execute();
      // Queued emails are deleted too, because they contain codes.
      for (const table of ['devices', 'deviceCommands', 'mails'] as const)
        await transaction.deleteFrom(table).execute();
    }),
  );
}

/** Opens a staged database of accounts, and migrates it. */
export async function withSqlite<Value>(
  file: string,
  step: (connection: SqlConnection) => Promise<Value>,
): Promise<Value> {
  const connection = openSqlite({ file, readOnly: false });
  try {
    await migrateToLatest(connection.database);
    return await step(connection);
  } finally {
    await connection.close();
  }
}

/** Returns the last Sync uid that a database has assigned. */
export function readLastUid(file: string): number {
  using database = new DatabaseSync(file, { readOnly: true });
  return Number(database.prepare("SELECT seq FROM sqlite_sequence WHERE name = 'users'").get()?.['seq'] ?? 0);
}

/** Makes a database assign only higher Sync uids than `uid`. */
export function skipUidsUpTo(file: string, uid: number): void {
  using database = new DatabaseSync(file);
  database.exec(`BEGIN; DELETE FROM sqlite_sequence WHERE name = 'users';
    INSERT INTO sqlite_sequence VALUES ('users', ${uid}); COMMIT`);
}

/** Returns the uids of all Sync users whose data is still needed. */
export function usersWithData(file: string): readonly number[] {
  using database = new DatabaseSync(file, { readOnly: true });
  const users = database.prepare('SELECT uid FROM users WHERE nodeid <> 0').all();
  return users.map(({ uid }) => Number(uid));
}
