/** Saves and loads the contents of MySQL and Cassandra that a copy of the data folder does not preserve. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sql } from 'kysely';
import { type CqlSession, openCqlSession } from '../../app/cassandra/admin/cql-session.ts';
import type { Database } from '../../app/storage/sql/schema.ts';

/** Cells that expire sooner, such as rate limits and codes, are no part of a user's expected state. */
const TTL_SECONDS_MIN = 7 * 86_400;

type Row = Readonly<Record<string, unknown>>;

interface MysqlTable {
  readonly name: string;
  readonly definition: string;
  readonly rows: readonly Row[];
}

interface ExpiringCell {
  readonly table: string;
  /** The primary key and the cell's column. */
  readonly row: Row;
  /** In microseconds since the epoch. */
  readonly writtenAt: number;
  readonly ttlSeconds: number;
}

/** A dump is used because even an empty MySQL data directory has over 100 MB. */
export async function dumpMysql(database: Database): Promise<readonly MysqlTable[]> {
  const read = async (text: string) => (await sql.raw<Row>(text).execute(database)).rows;
  const tables: MysqlTable[] = [];
  for (const name of (await read('show tables')).flatMap(Object.values)) {
    const [created] = await read(`show create table ${name}`);
    tables.push({ name, definition: String(created?.['Create Table']), rows: await read(`select * from ${name}`) });
  }
  return tables;
}

/** Fills an empty database, and refreshes its sessions so that none has expired. */
export async function loadMysql(database: Database, tables: readonly MysqlTable[]): Promise<void> {
  for (const { name, definition, rows } of tables) {
    await sql.raw(definition).execute(database);
    for (const row of rows)
      await sql`insert into ${sql.table(name)} values (${sql.join(Object.values(row))})`.execute(database);
  }
  await sql`update sessions set lastAccessAt = ${Date.now()}`.execute(database);
}

/** Reads the cells with a TTL from the Cassandra node of a running box. In the SSTables, they expire as the fixture ages. */
export function dumpExpiringCells(dataFolder: string): Promise<readonly ExpiringCell[]> {
  return withCassandra(dataFolder, async (session) => {
    const columns = await session.read("SELECT * FROM system_schema.columns WHERE keyspace_name = 'picl'");
    const keyColumns = columns.filter(({ kind }) => kind !== 'regular');
    const cells: ExpiringCell[] = [];
    for (const { table_name, column_name } of columns.filter(({ kind }) => kind === 'regular')) {
      const table = `picl.${table_name}`;
      const key = keyColumns.filter((column) => column['table_name'] === table_name).map((one) => one['column_name']);
      const times = `WRITETIME(${column_name}) AS "writtenAt", TTL(${column_name}) AS "ttlSeconds"`;
      for (const found of await session.read(`SELECT JSON ${key}, ${column_name}, ${times} FROM ${table}`)) {
        const { '"writtenAt"': writtenAt, '"ttlSeconds"': ttlSeconds, ...row } = JSON.parse(String(found['[json]']));
        if (ttlSeconds >= TTL_SECONDS_MIN) cells.push({ table, row, writtenAt, ttlSeconds });
      }
    }
    return cells;
  });
}

/** Restarts the TTL of each cell, and refreshes the sessions so that none has expired. */
export function renewExpiringCells(dataFolder: string, cells: readonly ExpiringCell[]): Promise<void> {
  return withCassandra(dataFolder, async (session) => {
    for (const { table, row, writtenAt, ttlSeconds } of cells) {
      const json = JSON.stringify('last_access_at' in row ? { ...row, last_access_at: Date.now() } : row);
      // With the same timestamp, the expired cell could win.
      const values = [json, writtenAt + 1, ttlSeconds];
      await session.write(`INSERT INTO ${table} JSON ? DEFAULT UNSET USING TIMESTAMP ? AND TTL ?`, values);
    }
  });
}

async function withCassandra<Value>(dataFolder: string, step: (session: CqlSession) => Promise<Value>): Promise<Value> {
  const read = (path: string) => readFileSync(join(dataFolder, path), 'utf8');
  const port = Number(/native_transport_port"?: (\d+)/.exec(read('ring/configuration/cassandra.yaml'))?.[1]);
  const login = JSON.parse(read('secrets/ring-role-operator.json'));
  const session = await openCqlSession({ host: '127.0.0.1', port, certificateName: undefined }, login);
  return step(session).finally(() => session.close());
}
