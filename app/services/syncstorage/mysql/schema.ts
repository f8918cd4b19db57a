/** Creates and checks the schema and the login of the storage service's MySQL database. */

import { sql } from 'kysely';
import { DatabaseIncomplete, declaredColumns } from '../../../storage/completeness.ts';
import { schemaGaps } from '../../../storage/mysql/completeness.ts';
import type { MysqlLogin } from '../../../storage/mysql/login.ts';
import {
  type Migration,
  type MysqlSchema,
  runMigrations,
  unrecordedMigrations,
} from '../../../storage/mysql/migration-runner.ts';
import { ensureUser } from '../../../storage/mysql/roles.ts';
import { assertSupportedServer } from '../../../storage/mysql/server-check.ts';
import { MigrationRefused } from '../../../storage/sql/migrate.ts';
import type { Database } from '../../../storage/sql/schema.ts';

/** Escaping can double the size of the largest upload. */
const PACKET_BYTES_MIN = 16_777_216;

/**
 * The tables mean the same as on SQLite (see sqlite/database.ts), but transactions maintain the sizes, and revocations
 * are in the user's row. `versions` is created first and dumped last, which tells an interrupted migration from an
 * interrupted import. The names of later tables must sort before it.
 */
const INITIAL_TABLES = {
  versions: 'name varchar(64) primary key, compatible tinyint not null',
  users: `uid bigint primary key, modified bigint not null default 0,
    revokedAt bigint not null default 0, revokedBefore bigint not null default 0`,
  collections: `uid bigint, name varchar(32), number bigint not null auto_increment unique, modified bigint not null,
    records bigint not null default 0, bytes bigint not null default 0, idBytes bigint not null default 0,
    primary key (uid, name)`,
  deletedCollections: 'number bigint primary key, uid bigint not null, index deletedCollectionsByUser (uid)',
  records: `collection bigint, id varchar(64), modified bigint not null, sortindex integer, expires bigint,
    payload mediumblob,
    bytes integer as (ifnull(length(payload), 0)) stored not null,
    ranking integer as (ifnull(sortindex, -1000000000)) stored not null,
    primary key (collection, id),
    index recordsByTime (collection, modified, id, expires, bytes),
    index recordsByRank (collection, ranking, id, expires, modified, bytes),
    index recordsByEnd (expires)`,
  batches: `id varchar(22) primary key, uid bigint not null, collection varchar(32) not null, startedAt bigint not null,
    records bigint not null, bytes bigint not null, idBytes bigint not null,
    index batchesByStart (startedAt), index batchesByUser (uid)`,
  batchRecords: `batch varchar(22), id varchar(64), sortindex integer, ttl integer, payload mediumblob,
    bytes integer as (length(payload)) stored,
    primary key (batch, id)`,
};

/** Never edit a migration that has run anywhere. Add one with the next number instead. */
export const MIGRATIONS: readonly Migration[] = [
  {
    name: '0001-records',
    statements: Object.entries(INITIAL_TABLES).map(
      ([name, body]) => `create table if not exists ${name} (${body}) engine = InnoDB`,
    ),
    compatible: false,
  },
  {
    name: '0002-owners',
    statements: ['alter table users add column owner varchar(255), add index usersByOwner (owner)'],
    compatible: true,
  },
  { name: '0003-leases', statements: ['alter table users add column lease varchar(1024)'], compatible: true },
  {
    name: '0004-sign-outs',
    statements: [
      `create table if not exists signOuts (sessionId varchar(64) primary key, signedOutAt bigint not null,
        index signOutsByTime (signedOutAt)) engine = InnoDB`,
    ],
    compatible: true,
  },
];
const SCHEMA: MysqlSchema = { subject: 'the Sync database', table: 'versions', migrations: MIGRATIONS };
const STATEMENTS = MIGRATIONS.flatMap(({ statements }) => statements);

/**
 * Migrates an existing database, and creates the service's user or sets its password. Idempotent and resumable.
 * @param database an administrator's connection
 * @returns the names of the migrations that ran
 * @throws MysqlUnsupported, MigrationRefused, DatabaseIncomplete or MysqlError
 */
export async function setUpRecordsDatabase(database: Database, login: MysqlLogin): Promise<readonly string[]> {
  await assertSupportedServer(database, PACKET_BYTES_MIN);
  const pending = await pendingMigrations(database);
  await runMigrations(database, SCHEMA, pending);
  await assertComplete(database);
  const written = [...declaredColumns(STATEMENTS).keys()].filter((table) => table !== SCHEMA.table);
  await ensureUser(database, login, { select: [SCHEMA.table], 'select, insert, update, delete': written });
  return pending.map(({ name }) => name);
}

/** @throws MysqlUnsupported, MigrationRefused, DatabaseIncomplete or MysqlError */
export async function assertRecordsDatabase(database: Database): Promise<void> {
  await assertSupportedServer(database, PACKET_BYTES_MIN);
  const [pending] = await pendingMigrations(database);
  if (pending !== undefined)
    throw new MigrationRefused(
      `the Sync database lacks migration ${pending.name}: run picl-idp storage setup, or on AWS picl-idp sync migrate`,
    );
  await assertComplete(database);
}

async function pendingMigrations(database: Database): Promise<readonly Migration[]> {
  const tables = (await sql<object>`show tables`.execute(database)).rows.flatMap(Object.values);
  if (tables.length > 0 && !tables.includes(SCHEMA.table)) throw incomplete([`table ${SCHEMA.table}`]);
  return unrecordedMigrations(database, SCHEMA);
}

async function assertComplete(database: Database): Promise<void> {
  const gaps = await schemaGaps(database, STATEMENTS);
  if (gaps.length > 0) throw incomplete(gaps);
}

function incomplete(gaps: readonly string[]): DatabaseIncomplete {
  return new DatabaseIncomplete(SCHEMA.subject, gaps, 'Use an empty database, or import the whole dump into one');
}
