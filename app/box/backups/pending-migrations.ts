/** Finds the schema migrations that the services are about to run on the SQLite databases of the data folder. */

import { existsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { MIGRATIONS as RECORDS_MIGRATIONS } from '../../services/syncstorage/store/database.ts';
import { MIGRATIONS as ACCOUNTS_MIGRATIONS } from '../../storage/sql/migrate.ts';
import { type BoxConfig, storeKindOf } from '../config.ts';
import type { DataFolder } from '../data-folder.ts';

/** A process left over from a killed run may still hold a lock. */
const BUSY_TIMEOUT_MS = 5000;

/** Names the pending migrations. A database without a schema has none, because it has nothing to lose. */
export function pendingSqliteMigrations(
  { sqliteFile, recordsFile }: Pick<DataFolder, 'sqliteFile' | 'recordsFile'>,
  config: BoxConfig,
): readonly string[] {
  const accountsSteps = Object.keys(ACCOUNTS_MIGRATIONS).map((name) => `accounts ${name}`);
  const recordsSteps = RECORDS_MIGRATIONS.map((_sql, index) => `records ${index + 1}`);
  return [
    ...(storeKindOf(config) === 'sqlite' ? remainingSteps(sqliteFile, accountsSteps, countAccountsSteps) : []),
    ...(config.BOX_STORAGE_NODE === undefined ? remainingSteps(recordsFile, recordsSteps, countRecordsSteps) : []),
  ];
}

function remainingSteps(
  file: string,
  steps: readonly string[],
  countApplied: (database: DatabaseSync) => number,
): readonly string[] {
  if (!existsSync(file)) return [];
  using database = new DatabaseSync(file, { readOnly: true, timeout: BUSY_TIMEOUT_MS });
  const applied = countApplied(database);
  return applied === 0 ? [] : steps.slice(applied);
}

function countAccountsSteps(database: DatabaseSync): number {
  const hasHistory = database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'kysely_migration'").get();
  return hasHistory ? database.prepare('SELECT name FROM kysely_migration').all().length : 0;
}

function countRecordsSteps(database: DatabaseSync): number {
  return Number(database.prepare('PRAGMA user_version').get()?.['user_version']);
}
