/** Runs and checks the numbered schema migrations of a MySQL database. */

import { describeMarker, isReadable, type MoveMarker, readSqlMarker } from '../move-marker.ts';
import { MigrationRefused } from '../sql/migrate.ts';
import type { Database } from '../sql/schema.ts';
import { historyGaps, incompleteMysql, rowGaps, schemaGaps } from './completeness.ts';
import { ERRNO, hasErrno } from './errors.ts';
import {
  type Migration,
  type MysqlSchema,
  runMigrations,
  runStatements,
  unrecordedMigrations,
} from './migration-runner.ts';
import { STATEMENTS as INITIAL_SCHEMA } from './migrations/0001-schema.ts';
import { assertSupportedServer } from './server-check.ts';

/** Never edit a migration that has run anywhere. Add one with the next number instead. */
export const MIGRATIONS: readonly Migration[] = [
  { name: '0001-schema', statements: INITIAL_SCHEMA, compatible: false },
  { name: '0002-security', statements: ['alter table accounts add column sealedSecurity text'], compatible: false },
];
const SCHEMA: MysqlSchema = { subject: 'the MySQL schema', table: 'migrations', migrations: MIGRATIONS };

/** How many Sync users a check may count. Services have a statement timeout of seconds, and commands of minutes. */
const COUNTED_USERS_MAX = { service: 50_000, command: 20_000_000 } as const;

/**
 * Lists the migrations that have not run yet. Read-only.
 * @throws MigrationRefused if the schema is too new, or DatabaseIncomplete
 */
export async function pendingMysqlMigrations(
  database: Database,
  caller: keyof typeof COUNTED_USERS_MAX = 'command',
): Promise<readonly string[]> {
  const pending = (await unrecordedMigrations(database, SCHEMA)).map(({ name }) => name);
  const isNew = pending[0] === MIGRATIONS[0]?.name;
  const applied = MIGRATIONS.flatMap(({ name, statements }) => (pending.includes(name) ? [] : statements));
  const gaps = isNew ? await historyGaps(database) : await schemaGaps(database, applied);
  // The target of a move is still being filled.
  if (!isNew && gaps.length === 0 && (await readMysqlMarker(database)) === undefined)
    gaps.push(...(await rowGaps(database, COUNTED_USERS_MAX[caller])));
  if (gaps.length > 0) throw incompleteMysql(gaps);
  return pending;
}

/** @throws MigrationRefused or DatabaseIncomplete */
export async function assertMysqlSchema(database: Database): Promise<void> {
  const marker = await readMysqlMarker(database);
  if (marker !== undefined && !isReadable(marker)) throw closedForMove(marker);
  const pending = await pendingMysqlMigrations(database, 'service');
  if (pending.length > 0)
    throw new MigrationRefused(
      `the MySQL schema lacks ${pending.join(', ')}: run picl-idp migrate --store mysql --mysql FILE, or on AWS picl-idp cluster migrate ENV`,
    );
}

interface MigrateOptions {
  /** Runs only the checks. */
  readonly dryRun?: boolean;
  /** For a database whose contents a restore is about to replace. */
  readonly allowIncomplete?: boolean;
}

/**
 * Runs pending migrations in order.
 * @returns their names.
 * @throws MysqlUnsupported, MigrationRefused or DatabaseIncomplete
 */
export async function migrateMysql(database: Database, options: MigrateOptions = {}): Promise<readonly string[]> {
  await assertSupportedServer(database);
  await assertNoMove(database);
  // This throws if the database is incomplete.
  if (!options.allowIncomplete) await pendingMysqlMigrations(database);
  const pending = await unrecordedMigrations(database, SCHEMA);
  if (!options.dryRun) await runMigrations(database, SCHEMA, pending);
  return pending.map(({ name }) => name);
}

/** Repeats every migration, so that a restore can fill a table that was dropped by mistake. */
export async function recreateMissingTables(database: Database): Promise<void> {
  for (const { statements } of MIGRATIONS) await runStatements(database, statements);
}

/** Also accepts a database that has no tables yet. */
export function readMysqlMarker(database: Database): Promise<MoveMarker | undefined> {
  return readSqlMarker(database).catch((error: unknown) =>
    hasErrno(error, ERRNO.noSuchTable) ? undefined : Promise.reject(error),
  );
}

/** @throws MigrationRefused if the database was moved, or is part of an unfinished move. */
export async function assertNoMove(database: Database): Promise<void> {
  const marker = await readMysqlMarker(database);
  if (marker !== undefined) throw closedForMove(marker);
}

function closedForMove(marker: MoveMarker): MigrationRefused {
  return new MigrationRefused(`the MySQL database is closed: ${describeMarker(marker)}`);
}
