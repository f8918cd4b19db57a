/** Runs the numbered schema migrations of a SQL store. */

import { sql } from 'kysely';
import { DEFAULT_MIGRATION_TABLE, type Migration, Migrator } from 'kysely/migration';
import { startNotingChanges } from './account-changes.ts';
import { up as makeAccounts } from './migrations/0001-accounts.ts';
import { up as makeAssignments } from './migrations/0002-assignments.ts';
import { up as addOauth } from './migrations/0003-oauth.ts';
import { up as addSpellings } from './migrations/0004-spellings.ts';
import { up as addMails } from './migrations/0005-mails.ts';
import { up as addSyncTimes } from './migrations/0006-sync-times.ts';
import { up as addLineage } from './migrations/0007-lineage.ts';
import { up as indexSignUps } from './migrations/0008-expired-sign-ups.ts';
import { up as addSecurity } from './migrations/0009-security.ts';
import type { Database } from './schema.ts';

/** Never edit a migration that has run anywhere. Add one with the next number instead. */
export const MIGRATIONS: Readonly<Record<string, Migration>> = {
  '0001-accounts': { up: makeAccounts },
  '0002-assignments': { up: makeAssignments },
  '0003-oauth': { up: addOauth },
  '0004-spellings': { up: addSpellings },
  '0005-mails': { up: addMails },
  '0006-sync-times': { up: addSyncTimes },
  '0007-lineage': { up: addLineage },
  '0008-expired-sign-ups': { up: indexSignUps },
  '0009-security': { up: addSecurity },
};

/**
 * The store was written by a newer release, or its recorded migrations are unknown or out of order. Nothing was
 * changed.
 */
export class MigrationRefused extends Error {
  override readonly name = 'MigrationRefused';
}

/** Lists the migrations that have not run yet. Read-only. @throws MigrationRefused */
export async function pendingMigrations(database: Database): Promise<readonly string[]> {
  const known = Object.keys(MIGRATIONS).sort();
  const executed = await executedMigrations(database);
  if (executed.some((name, index) => name !== known[index])) {
    throw new MigrationRefused(
      `the store's schema is incompatible with this release: it ran ${executed.join(', ')}; this release knows ${known.join(', ')}`,
    );
  }
  return known.slice(executed.length);
}

async function executedMigrations(database: Database): Promise<readonly string[]> {
  const tables = await database.introspection.getTables({ withInternalKyselyTables: true });
  if (!tables.some(({ name }) => name === DEFAULT_MIGRATION_TABLE)) return [];
  const table = sql.table(DEFAULT_MIGRATION_TABLE);
  const { rows } = await sql<{ name: string }>`select name from ${table} order by name`.execute(database);
  return rows.map(({ name }) => name);
}

/** Runs pending migrations in order. @returns their names. @throws MigrationRefused */
export async function migrateToLatest(database: Database): Promise<readonly string[]> {
  await pendingMigrations(database);
  const { error, results = [] } = await createMigrator(database).migrateToLatest();
  if (error !== undefined) {
    throw new MigrationRefused("the store's schema could not be migrated", { cause: error });
  }
  await startNotingChanges(database);
  return results.map(({ migrationName }) => migrationName);
}

function createMigrator(database: Database): Migrator {
  return new Migrator({ db: database, provider: { getMigrations: async () => ({ ...MIGRATIONS }) } });
}
