/** The steps of backup and restore for a box whose accounts are or were in MySQL. They only read the database. */

import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseAccountUser } from '../../../domain/assignments/account-users.ts';
import { assertNoMove, pendingMysqlMigrations } from '../../../storage/mysql/migrate.ts';
import { openSqlite } from '../../../storage/sql/dialect/sqlite.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import { MYSQL_STORE_FILE } from '../../data-folder/data-folder.ts';
import { ACCOUNTS_FILE } from '../../data-folder/layout.ts';
import { type BoxMysql, openBoxMysql, writeStoreFile } from '../../mysql/open.ts';
import { testKeyring } from '../../mysql/ownership.ts';
import { BackupRefused, USER_LIST_FILE } from '../archive/manifest.ts';
import { isUsableStore } from './accounts.ts';
import { immutableUri } from './databases.ts';
import { hasAllKeys, readFolderKeyring, undecryptableWarnings } from './keyrings.ts';
import { KEYRING } from './secret-files.ts';
import { PAGE_ROWS, paged, readUserIndex, type UserIndex } from './user-index.ts';
import { readUserList, type UserList } from './user-list.ts';

export function usesMysql(folder: string): boolean {
  return existsSync(join(folder, MYSQL_STORE_FILE));
}

/** Adds the user list to a copy of the folder. Call it after copying the records, so that each has a known owner. */
export function writeUserList(folder: string, copyFolder: string): Promise<void> {
  return withMysql(folder, undefined, async (mysql) => {
    // The caller reports a lost keyring, without which the accounts cannot be counted.
    const hasKeyring = (await readFolderKeyring(copyFolder)) !== undefined;
    const { opened, failed } = hasKeyring ? await chooseKeyring(mysql, [copyFolder]) : { opened: 0, failed: 0 };
    const owners = await readOwners(mysql.connection.database);
    const list: UserList = { accounts: opened + failed, unopenedAccounts: failed, owners };
    await writeFile(join(copyFolder, USER_LIST_FILE), JSON.stringify(list), { mode: 0o600 });
  });
}

interface RestoreOptions {
  /** The unpacked backup. */
  readonly staging: string;
  readonly folder: string;
  /** The value of `--mysql`. */
  readonly file: string | undefined;
  /** Whether the backup was made from this folder. */
  readonly isFolderNewer: boolean;
}

interface MatchedAccounts {
  readonly keepsKeyring: boolean;
  /** The Sync uids whose data is still needed. */
  readonly users: readonly number[];
  readonly userIndex: UserIndex;
  readonly warnings: readonly string[];
}

/** The database with the current accounts. For SQLite, `url` is the file's path. */
type AccountsDatabase = Pick<BoxMysql, 'url' | 'connection'>;

/**
 * Compares a backup with the current accounts. Sync data is restored only for a uid that still belongs to the same
 * user. The accounts may have moved between SQLite and MySQL since the backup, in either direction.
 */
export async function matchCurrentAccounts(options: RestoreOptions): Promise<MatchedAccounts> {
  const { staging, folder, file, isFolderNewer } = options;
  // The folder's keyring would accept the backup of an unrelated box, so use it only if both belong together.
  const isRelated = isFolderNewer || hasAllKeys(await readFolderKeyring(folder), await readFolderKeyring(staging));
  const ownersThen = new Map(await readBackupOwners(staging));
  const match = async (current: AccountsDatabase, reason: string): Promise<MatchedAccounts> => {
    const { from, failed } = await chooseKeyring(current, isRelated ? [folder, staging] : [staging]);
    const owners = await readOwners(current.connection.database);
    const users = owners.filter(([uid, owner]) => (ownersThen.get(uid) ?? owner) === owner).map(([uid]) => uid);
    const dropped = ownersThen.size - users.filter((uid) => ownersThen.has(uid)).length;
    const warnings = [
      `The accounts in ${current.url} were not changed: ${reason}.`,
      ...(dropped === 0
        ? []
        : [`Users whose Sync data was not restored because it is no longer assigned to them: ${dropped}.`]),
      ...undecryptableWarnings(failed),
    ];
    return {
      keepsKeyring: from === folder,
      users,
      userIndex: await readUserIndex(current.connection.database),
      warnings,
    };
  };
  if (usesMysql(folder) || !existsSync(join(folder, ACCOUNTS_FILE)))
    return withMysql(folder, file, async (mysql) => {
      if (file !== undefined) await writeStoreFile(staging, mysql);
      return match(mysql, 'that database has its own backups');
    });
  const sqlite = await openMovedAccounts(options, isRelated);
  return match(sqlite, 'the backup has none, because they were in MySQL').finally(sqlite.connection.close);
}

/** Opens the SQLite database of a folder that has left MySQL. @throws BackupRefused */
async function openMovedAccounts({ folder, file }: RestoreOptions, isRelated: boolean): Promise<AccountsDatabase> {
  const path = join(folder, ACCOUNTS_FILE);
  if (!isRelated)
    throw new BackupRefused(
      `it needs accounts in MySQL, but ${path} belongs to another box: restore into a new folder`,
    );
  if (file !== undefined)
    throw new BackupRefused(`${folder} has its accounts in SQLite: omit --mysql, or restore into a new folder`);
  if (!(await isUsableStore(path)))
    throw new BackupRefused(
      `it has no accounts, and ${path} is damaged or too new: first restore a backup that has accounts`,
    );
  return { url: path, connection: openSqlite({ file: path, readOnly: true }) };
}

export async function withMysql<Value>(
  folder: string,
  file: string | undefined,
  step: (mysql: BoxMysql) => Promise<Value>,
): Promise<Value> {
  const mysql = await openBoxMysql(folder, { file });
  try {
    // Rejects a database that this release must not use.
    await pendingMysqlMigrations(mysql.connection.database);
    await assertNoMove(mysql.connection.database);
    return await step(mysql);
  } finally {
    await mysql.close();
  }
}

/** Finds the folder whose keyring decrypts the most accounts. The first wins a tie. @throws BackupRefused */
async function chooseKeyring({ url, connection }: AccountsDatabase, folders: readonly string[]) {
  let best: { from: string; opened: number; failed: number } | undefined;
  for (const from of folders) {
    const keyring = await readFolderKeyring(from);
    if (keyring === undefined || best?.failed === 0) continue;
    const { owner, ...counts } = await testKeyring(connection.database, keyring, Number.POSITIVE_INFINITY);
    if (owner === 'none') throw new BackupRefused(`${url} is empty: restore that database from its own backup first`);
    if (owner === 'this' && counts.opened > (best?.opened ?? -1)) best = { from, ...counts };
  }
  if (best === undefined) throw new BackupRefused(`${KEYRING} is missing, or does not open the accounts in ${url}`);
  return best;
}

async function readBackupOwners(staging: string): Promise<UserList['owners']> {
  if (existsSync(join(staging, USER_LIST_FILE))) return (await readUserList(staging)).owners;
  const { database, close } = openSqlite({ file: immutableUri(join(staging, ACCOUNTS_FILE)), readOnly: true });
  return readOwners(database).finally(close);
}

/** Owners are named without the host, which changes with the box's URL. */
async function readOwners(database: Database): Promise<UserList['owners']> {
  const owners: UserList['owners'] = [];
  const query = database
    .selectFrom('users')
    .select(['uid', 'email'])
    .where('nodeid', '!=', 0)
    .orderBy('uid')
    .limit(PAGE_ROWS);
  for await (const { uid, email } of paged(-1, (last: number) => query.where('uid', '>', last).execute()))
    owners.push([uid, parseAccountUser(email)?.name ?? email]);
  return owners;
}
