/** Finds the schema migrations that the services are about to run on the SQLite databases of the data folder. */

import { existsSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { MIGRATIONS as RECORDS_MIGRATIONS } from '../../services/syncstorage/sqlite/database.ts';
import { MIGRATIONS as ACCOUNTS_MIGRATIONS } from '../../storage/sql/migrate.ts';
import { appliedAccountsMigrations, openSnapshot, recordsVersion } from '../../storage/sqlite/completeness.ts';
import { type BoxConfig, storeKindOf } from '../options/config.ts';
import type { DataFolder } from './data-folder.ts';

/** Names the pending migrations. A database without a schema has none, because it has nothing to lose. */
export function pendingSqliteMigrations(
  { sqliteFile, recordsFile }: Pick<DataFolder, 'sqliteFile' | 'recordsFile'>,
  config: BoxConfig,
): readonly string[] {
  const accountsSteps = Object.keys(ACCOUNTS_MIGRATIONS).map((name) => `accounts ${name}`);
  const recordsSteps = RECORDS_MIGRATIONS.map((_sql, index) => `records ${index + 1}`);
  return [
    ...(storeKindOf(config) === 'sqlite' ? remainingSteps(sqliteFile, accountsSteps, countAccountsSteps) : []),
    ...(config.BOX_STORAGE_NODE === undefined ? remainingSteps(recordsFile, recordsSteps, recordsVersion) : []),
  ];
}

function remainingSteps(
  file: string,
  steps: readonly string[],
  countApplied: (database: DatabaseSync) => number,
): readonly string[] {
  if (!existsSync(file)) return [];
  using database = openSnapshot(file);
  const applied = countApplied(database);
  return applied === 0 ? [] : steps.slice(applied);
}

function countAccountsSteps(database: DatabaseSync): number {
  return appliedAccountsMigrations(database).length;
}
