/** Finds what a SQLite file lacks, by running its recorded migrations in memory and comparing the two schemas. */

import { DatabaseSync } from 'node:sqlite';
import { type Kysely, sql } from 'kysely';
import { DatabaseIncomplete } from '../completeness.ts';
import { openSqlite } from '../sql/dialect/sqlite.ts';
import { MIGRATIONS } from '../sql/migrate.ts';

/** A process left over from a killed run may still hold a lock. */
const BUSY_TIMEOUT_MS = 5000;
const LIST_OBJECTS = `SELECT 'table ' || tbl_name AS parent, type || ' ' || name AS name
    FROM sqlite_schema WHERE name NOT LIKE 'sqlite%' AND name NOT LIKE 'kysely%'
  UNION ALL SELECT 'table ' || t.name, 'column ' || t.name || '.' || c.name
    FROM sqlite_schema t, pragma_table_info(t.name) c
    WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite%' AND t.name NOT LIKE 'kysely%'`;

type SchemaObjects = readonly Readonly<Record<string, unknown>>[];

/** Lists the missing tables, columns, indexes and triggers of an accounts database. A newer schema is not judged. */
export async function accountsGaps(file: string): Promise<readonly string[]> {
  const { applied, found } = readAccountsSchema(file);
  if (applied.some((name) => !Object.hasOwn(MIGRATIONS, name))) return [];
  const { database, close } = openSqlite({ file: ':memory:', readOnly: false });
  try {
    for (const migration of Object.values(MIGRATIONS).slice(0, applied.length))
      await migration.up(database as Kysely<unknown>);
    const { rows } = await sql.raw<SchemaObjects[number]>(LIST_OBJECTS).execute(database);
    return compare(rows, found);
  } finally {
    await close();
  }
}

/** The same for the Sync records, whose `user_version` counts the migrations that have run. */
export function recordsGaps(file: string, migrations: readonly string[]): readonly string[] {
  using database = openSnapshot(file);
  const version = recordsVersion(database);
  if (version > migrations.length) return [];
  using reference = new DatabaseSync(':memory:');
  for (const migration of migrations.slice(0, version)) reference.exec(migration);
  return compare(reference.prepare(LIST_OBJECTS).all(), database.prepare(LIST_OBJECTS).all());
}

/** @throws DatabaseIncomplete */
export function assertNoGaps(file: string, gaps: readonly string[]): void {
  if (gaps.length > 0)
    throw new DatabaseIncomplete(
      file,
      gaps,
      'Run `picl-idp restore BACKUP`, or move the file to another folder and copy the whole one back',
    );
}

export function openSnapshot(file: string): DatabaseSync {
  const database = new DatabaseSync(file, { readOnly: true, timeout: BUSY_TIMEOUT_MS });
  database.exec('BEGIN');
  return database;
}

function readAccountsSchema(file: string): { applied: readonly string[]; found: SchemaObjects } {
  using database = openSnapshot(file);
  return { applied: appliedAccountsMigrations(database), found: database.prepare(LIST_OBJECTS).all() };
}

export function appliedAccountsMigrations(database: DatabaseSync): readonly string[] {
  const hasHistory = database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'kysely_migration'").get();
  const history = hasHistory ? database.prepare('SELECT name FROM kysely_migration').all() : [];
  return history.map(({ name }) => String(name));
}

/** The number of migrations that have run on the Sync records. */
export function recordsVersion(database: DatabaseSync): number {
  return Number(database.prepare('PRAGMA user_version').get()?.['user_version']);
}

function compare(expected: SchemaObjects, found: SchemaObjects): readonly string[] {
  // A migration is one transaction, so an interrupted one leaves no tables.
  if (expected.length === 0 && found.length > 0) return ['its migration history'];
  const names = new Set(found.map(({ name }) => name));
  return expected
    .filter(({ name, parent }) => !names.has(name) && (name === parent || names.has(parent)))
    .map(({ name }) => String(name));
}
