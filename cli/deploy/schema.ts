/** Reads a store's schema version, and decides which releases can use that schema. */

import { sql } from 'kysely';
import { MIGRATIONS as SYNC_MYSQL_MIGRATIONS } from '../../app/services/syncstorage/mysql/schema.ts';
import { MIGRATIONS as SYNC_SQLITE_MIGRATIONS } from '../../app/services/syncstorage/sqlite/database.ts';
import { MIGRATIONS as CASSANDRA_MIGRATIONS, migrationTitle } from '../../app/storage/cassandra/migrations/list.ts';
import { recordedMigrations } from '../../app/storage/cassandra/schema-version.ts';
import { MARKER_MIGRATION } from '../../app/storage/move-marker.ts';
import { MIGRATIONS as MYSQL_MIGRATIONS } from '../../app/storage/mysql/migrate.ts';
import type { Migration } from '../../app/storage/mysql/migration-runner.ts';
import { MIGRATIONS as SQLITE_MIGRATIONS } from '../../app/storage/sql/migrate.ts';
import type { Environment, StoreKind } from '../../regions/schema.ts';
import { openTarget } from '../cassandra/cluster/open-target.ts';
import { openSession } from '../cassandra/ring/session.ts';
import { openAurora, reachWriter } from '../mysql/aurora/access.ts';
import { logInToWriter } from '../mysql/aurora/setup.ts';
import { reachSyncDatabase } from '../mysql/sync/connect.ts';

/** The accounts stores, and the database of Sync storage. */
export type RemoteStore = StoreKind | 'sync';
export type Store = RemoteStore | 'sqlite';
/** A version is a number of migrations. */
export type SchemaVersions = Readonly<Record<Store, number>>;

export interface SchemaState {
  readonly store: Store;
  /** The number of migrations that have finished. */
  readonly applied: number;
  /** The version that a release needs in order to use the store. */
  readonly required: number;
}

const withRequired = ({ name, compatible }: Migration, index: number) => ({
  name,
  required: compatible ? 0 : index + 1,
});

/** Each migration of these sources, with the version that a release needs once it has run. */
const MIGRATIONS: Readonly<Record<Store, readonly { readonly name: string; readonly required: number }[]>> = {
  cassandra: CASSANDRA_MIGRATIONS.map((entry) => ({ name: migrationTitle(entry), required: entry.compatibleWith })),
  mysql: MYSQL_MIGRATIONS.map(withRequired),
  sync: SYNC_MYSQL_MIGRATIONS.map(withRequired),
  // A box migrates both of its databases when it starts, and refuses any migration that it does not know.
  sqlite: [...Object.keys(SQLITE_MIGRATIONS), ...SYNC_SQLITE_MIGRATIONS].map((_, index) => ({
    name: String(index + 1),
    required: index + 1,
  })),
};

export const SCHEMA_OF_SOURCES: SchemaVersions = {
  cassandra: MIGRATIONS.cassandra.length,
  mysql: MIGRATIONS.mysql.length,
  sync: MIGRATIONS.sync.length,
  sqlite: MIGRATIONS.sqlite.length,
};

export function pendingMigrations({ store, applied }: SchemaState): readonly string[] {
  return MIGRATIONS[store].slice(applied).map(({ name }) => name);
}

/** Whether all migrations of these sources have finished, and no other one has started. */
export function isMigrated({ store, applied, required }: SchemaState): boolean {
  return applied >= Math.max(required, SCHEMA_OF_SOURCES[store]);
}

/** Returns the state after the migrations of these sources have run. */
export function afterMigrations({ store, applied, required }: SchemaState): SchemaState {
  return {
    store,
    applied: Math.max(applied, SCHEMA_OF_SOURCES[store]),
    required: Math.max(required, ...MIGRATIONS[store].map((migration) => migration.required)),
  };
}

/** Returns the state of a store that has all migrations of these sources, and no others. */
export function fullyMigrated(store: Store): SchemaState {
  const emptyStore = { store, applied: 0, required: 0 };
  return afterMigrations(emptyStore);
}

/** Reads the state through a tunnel. @throws Error if the store is unreachable, or MySQL has no schema. */
export async function readSchema(environment: Environment, store: RemoteStore, region?: string): Promise<SchemaState> {
  await using cleanup = new AsyncDisposableStack();
  if (store !== 'cassandra') {
    const writer =
      store === 'sync'
        ? reachSyncDatabase(environment, cleanup, region)
        : openAurora(environment, cleanup).then(reachWriter);
    const { database } = await logInToWriter(await writer, cleanup);
    const history = sql.table(store === 'sync' ? 'versions' : 'migrations');
    const { rows } = await sql<{ compatible: number }>`select compatible from ${history} order by name`.execute(
      database,
    );
    return { store, applied: rows.length, required: rows.findLastIndex(({ compatible }) => compatible === 0) + 1 };
  }
  const target = await openTarget({ environment: environment.name, ring: undefined, contact: undefined });
  const session = cleanup.adopt(await openSession(target, await target.login('operator')), (opened) => opened.close());
  const recorded = ((await recordedMigrations(session)) ?? []).filter(({ number }) => number !== MARKER_MIGRATION);
  return {
    store,
    applied: recorded.filter(({ isRunning }) => !isRunning).length,
    required: Math.max(0, ...recorded.map(({ compatibleWith }) => compatibleWith)),
  };
}
