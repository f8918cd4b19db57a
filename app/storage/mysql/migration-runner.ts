/** Runs numbered migrations on a MySQL database, and records them in one of its tables. */

import { sql } from 'kysely';
import { MigrationRefused } from '../sql/migrate.ts';
import type { Database } from '../sql/schema.ts';
import { ERRNO, hasErrno } from './errors.ts';

export interface Migration {
  readonly name: string;
  /** MySQL commits each DDL statement by itself, so each must be safe to repeat, also after later migrations. */
  readonly statements: readonly string[];
  /** Whether releases that do not know this migration may keep running, as they do during a rolling deploy. */
  readonly compatible: boolean;
}

export interface MysqlSchema {
  /** For messages, such as `the Sync database`. */
  readonly subject: string;
  /** The table that records the migrations. The first migration creates it. */
  readonly table: string;
  readonly migrations: readonly Migration[];
}

/** Returns all migrations if the table is missing. @throws MigrationRefused if the schema is too new */
export async function unrecordedMigrations(database: Database, schema: MysqlSchema): Promise<readonly Migration[]> {
  const { subject, table, migrations } = schema;
  const { rows } = await sql<{ name: string; compatible: number }>`select name, compatible from ${sql.raw(table)}`
    .execute(database)
    .catch((error: unknown) => {
      if (hasErrno(error, ERRNO.noSuchTable)) return { rows: [] };
      throw error;
    });
  const blocking = rows.find((row) => row.compatible === 0 && !migrations.some(({ name }) => name === row.name));
  if (blocking !== undefined)
    throw new MigrationRefused(`${subject} has migration ${blocking.name}, which needs a newer release`);
  return migrations.filter(({ name }) => !rows.some((row) => row.name === name));
}

/** Runs and records the migrations in order. Safe to repeat. */
export async function runMigrations(
  database: Database,
  { table }: MysqlSchema,
  pending: readonly Migration[],
): Promise<void> {
  for (const { name, statements, compatible } of pending) {
    await runStatements(database, statements);
    await sql`insert ignore into ${sql.raw(table)} values (${name}, ${Number(compatible)})`.execute(database);
  }
}

export async function runStatements(database: Database, statements: readonly string[]): Promise<void> {
  for (const statement of statements)
    await sql
      .raw(statement)
      .execute(database)
      .catch((error: unknown) => {
        // MySQL has no `add column if not exists`.
        if (!hasErrno(error, ERRNO.duplicateColumn)) throw error;
      });
}
