/** Checks and migrates the MySQL database of a box (the single-host deployment), before any service starts. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { SealingKeyring } from '../../domain/accounts/sealing.ts';
import type { Log } from '../../platform/log/log.ts';
import type { Child } from '../../platform/process/child.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import { incompleteMysql } from '../../storage/mysql/completeness.ts';
import { MysqlUnreachable } from '../../storage/mysql/connection-file.ts';
import { MysqlError } from '../../storage/mysql/errors.ts';
import { withFix } from '../../storage/mysql/fixes.ts';
import { migrateMysql } from '../../storage/mysql/migrate.ts';
import { MysqlUnsupported } from '../../storage/mysql/server-check.ts';
import { MigrationRefused } from '../../storage/sql/migrate.ts';
import type { Database } from '../../storage/sql/schema.ts';
import {
  evidenceOfUse,
  type FolderContents,
  hasSyncData,
  readFolderContents,
  undecryptableWarnings,
  wrongKeyringError,
} from '../data-folder/data-checks.ts';
import { type DataFolder, DataFolderInvalid, DataFolderRefused, makePrivate } from '../data-folder/data-folder.ts';
import { pendingSqliteMigrations } from '../data-folder/pending-migrations.ts';
import { bindFolderToAccounts } from '../external-accounts/external-accounts.ts';
import type { BoxConfig } from '../options/config.ts';
import { makesBackups } from '../options/mode.ts';
import type { MysqlAccess } from '../plan/role-settings.ts';
import { DatabaseUnavailable } from '../processes/database-process.ts';
import { writeRoleLogins } from './logins.ts';
import { type BoxMysql, openBoxMysql, writeStoreFile } from './open.ts';
import { adoptDatabase, testKeyring } from './ownership.ts';

interface StartOptions {
  readonly config: BoxConfig;
  /** The paths of the files in the data folder. */
  readonly data: DataFolder;
  readonly keyring: SealingKeyring;
  readonly log: Log;
  /**
   * Makes a backup. It is called if MySQL or the SQLite database of Sync records has pending migrations.
   * @param steps the pending migrations of MySQL alone
   */
  readonly beforeMigrations?: (steps: readonly string[]) => Promise<void>;
}

export interface StartedMysql extends MysqlAccess {
  /** Lets the box close the database at shutdown, in the same way as it stops its child processes. */
  readonly child: Child;
  /** Whether the databases are `new` (never used by a box), `empty` (without users) or `used`. */
  readonly contents: FolderContents;
  /** The number of Sync users, by the URL of their storage node. */
  readonly usersByNode: ReadonlyMap<string, number>;
}

/**
 * Connects to the operator's MySQL server, or starts a local one, and prepares its database for the services.
 * @throws DataFolderInvalid if the operator must fix something, or DataFolderRefused if a restart may help
 */
export async function startBoxMysql(options: StartOptions): Promise<StartedMysql> {
  const { config, data, keyring, log } = options;
  const mysqlFolder = join(config.BOX_DATA_FOLDER, 'mysql');
  const mysql = await openMysql(mysqlFolder, options);
  const { database } = mysql.connection;
  try {
    const contents = await checkAndMigrate(mysql, options);
    // Refuses a change of the accounts service (`--accounts`) once there are users.
    await bindFolderToAccounts(config, data, () => contents);

    // All checks have passed. Write the services' logins, and record in both the database and the data folder that
    // they belong together.
    await makePrivate(mysqlFolder);
    await writeRoleLogins(mysqlFolder, mysql);
    await adoptDatabase(config.BOX_DATA_FOLDER, mysql, keyring);
    const readers = mysql.reader?.username ?? 'read-only users that the box created';
    log.info(`the accounts are in ${mysql.url}; webheads and token servers log in as ${readers}`);

    const nodes = await database.selectFrom('nodes').select(['node', 'current_load']).execute();
    const usersByNode = new Map(nodes.map((row) => [row.node, row.current_load]));
    // `mysql.close` also stops a local server, so the box needs no process id and no notice of its exit.
    const child: Child = { name: 'mysql', pid: () => undefined, expectExit: () => undefined, stop: mysql.close };
    return { url: mysql.url, folder: mysqlFolder, contents, child, usersByNode };
  } catch (error) {
    await mysql.close();
    return throwStartError(error);
  }
}

function openMysql(mysqlFolder: string, { config, data, log }: StartOptions): Promise<BoxMysql> {
  const connectionFile = config.BOX_MYSQL_FILE;
  const isLocalServer = connectionFile === undefined;
  const localServerData = join(mysqlFolder, 'data');
  if (isLocalServer && !existsSync(localServerData)) assertFolderUnused(data, `${localServerData} is missing`);
  const server = { file: connectionFile, mysqld: config.BOX_MYSQLD, log };
  return openBoxMysql(config.BOX_DATA_FOLDER, server).catch(throwStartError);
}

/** Checks that the database belongs to this data folder, migrates it, and checks that it is complete. */
async function checkAndMigrate(mysql: BoxMysql, options: StartOptions): Promise<FolderContents> {
  const { data, keyring, log } = options;
  const { database } = mysql.connection;
  const pendingSteps = await migrateMysql(database, { dryRun: true });

  // A database's owner is the data folder whose keyring decrypts it. It has none until a box has used it.
  const { owner, ...decryptionCounts } = await testKeyring(database, keyring);
  const isNewDatabase = owner === 'none';
  const keyringFile = data.secrets.sealingKeyring;
  if (isNewDatabase) assertFolderUnused(data, `${mysql.url} is empty`);
  if (owner === 'other') throw wrongKeyringError(keyringFile, mysql.url);
  for (const warning of undecryptableWarnings(keyringFile, decryptionCounts)) log.warn(warning);

  if (!isNewDatabase) await backUpBeforeMigrations(mysql, pendingSteps, options);
  for (const step of await migrateMysql(database)) log.info({ step }, 'migrated the MySQL schema');

  if (hasSyncData(data)) await assertSyncUsersNotLost(database);
  if (isNewDatabase) return 'new';
  return (await hasUsers(database, data)) ? 'used' : 'empty';
}

/** Makes a backup, if backups are on and any database has pending migrations. */
async function backUpBeforeMigrations(
  mysql: BoxMysql,
  mysqlSteps: readonly string[],
  { config, data, beforeMigrations }: StartOptions,
): Promise<void> {
  if (!makesBackups(config)) return;
  const sqliteSteps = pendingSqliteMigrations(data, config);
  if (mysqlSteps.length === 0 && sqliteSteps.length === 0) return;
  // The backup reads MySQL's URL and login from a file in the data folder. Update that file first, because either may
  // have changed since the last start.
  await writeStoreFile(config.BOX_DATA_FOLDER, mysql);
  await beforeMigrations?.(mysqlSteps.map((step) => `MySQL ${step}`));
}

/** Whether MySQL, or any database in the data folder, has an account or a Sync user. */
async function hasUsers(database: Database, data: DataFolder): Promise<boolean> {
  for (const table of ['accounts', 'users'] as const)
    if (await database.selectFrom(table).select('uid').limit(1).executeTakeFirst()) return true;
  return readFolderContents(data) === 'used';
}

/** Refuses to start with a new database if any file shows that the data folder has had another one. */
function assertFolderUnused(data: DataFolder, problem: string): void {
  const evidence = evidenceOfUse(data);
  if (evidence !== undefined)
    throw new DataFolderInvalid(
      `${problem}, but ${evidence} shows that this folder has been used with another database. Start with that database, restore it, or move it with \`picl-idp store move\`. To start without accounts, choose a new folder with --data`,
    );
}

/**
 * For a data folder with Sync data: fails if MySQL has no Sync users because the import of a dump stopped halfway,
 * which leaves the remaining tables empty. A complete dump from before the first sync has no Sync users either, but is
 * accepted: it has a storage node, and its uid counter is 0.
 */
async function assertSyncUsersNotLost(database: Database): Promise<void> {
  if (await database.selectFrom('users').select('uid').limit(1).executeTakeFirst()) return;
  const node = await database.selectFrom('nodes').select('id').limit(1).executeTakeFirst();
  const counter = await database.selectFrom('counters').select('value').where('name', '=', 'uid').executeTakeFirst();
  const isFromBeforeFirstSync = node !== undefined && counter?.value === 0;
  if (!isFromBeforeFirstSync) throw incompleteMysql(["the users of this folder's Sync data"]);
}

/** Rethrows an error, classified by whether the operator must fix something or a restart may help. */
function throwStartError(error: unknown): never {
  // `withFix` turns a permanent MysqlError into a MysqlUnsupported, whose message says how to fix it.
  const cause = withFix(error);
  const { message } = cause as Error;
  if (cause instanceof MysqlUnsupported || cause instanceof MigrationRefused)
    throw new DataFolderInvalid(message, { cause });
  if ([MysqlUnreachable, MysqlError, DatabaseUnavailable, StoreUnavailable].some((type) => cause instanceof type))
    throw new DataFolderRefused(`MySQL is unavailable: ${message}`, { cause });
  throw cause;
}
