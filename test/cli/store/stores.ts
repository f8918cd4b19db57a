/** Stores for move tests: each can be opened for a move, and as a dbwriter opens it. */

import { join } from 'node:path';
import type { CassandraClient } from '../../../app/storage/cassandra/client.ts';
import type { MoveMarker } from '../../../app/storage/move-marker.ts';
import type { Store } from '../../../app/storage/open.ts';
import { type MoveOptions, moveStore } from '../../../app/store-move/move.ts';
import type { MovableStore } from '../../../app/store-move/ports.ts';
import { openSqliteStore } from '../../../app/store-move/sql/sqlite.ts';
import { createCassandraExport } from '../../../cli/store/cassandra/export.ts';
import { createCassandraImport } from '../../../cli/store/cassandra/import.ts';
import type { Scan } from '../../../cli/store/cassandra/scan.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { TABLES } from '../../app/storage/cassandra/cql-parser.ts';
import { simulatedCassandra } from '../../app/storage/cassandra/simulated-cassandra.ts';
import { storeOver, withFastClock } from '../../app/storage/cassandra/test-store.ts';
import { openEmbedded } from '../../app/storage/sql/temporary.ts';
import { PUBLIC_URL } from '../../support/store-fixture.ts';
import { tempDir } from '../../support/temp-dir.ts';

export const HOST = new URL(PUBLIC_URL).host;

export interface TestStore {
  open(cleanup: AsyncDisposableStack): Promise<MovableStore>;
  dbwriter(region?: string): Store | Promise<Store>;
}

export async function asDbwriter<Result>(tested: TestStore, use: (store: Store) => Promise<Result>, region?: string) {
  const store = await tested.dbwriter(region);
  return use(store).finally(() => store.close());
}

export function sqliteStore(file = join(tempDir(memoryTmpdir()), 'accounts.sqlite')): TestStore & { file: string } {
  return { file, open: (cleanup) => openSqliteStore(file, cleanup), dbwriter: () => openEmbedded(file) };
}

/** The model has neither roles nor TRUNCATE, so its marker is a variable. */
export function cassandraStore(now = Date.now): TestStore & { client: CassandraClient } {
  const client = simulatedCassandra({ now });
  const scan: Scan = async ({ table, columns }, after = '', rowsMax) => {
    const { partitionKey = [], clusteringKey = [] } = TABLES.get(table) ?? {};
    const all = await client.read(`SELECT ${columns} FROM ${table}`, []);
    const page = all
      .map((row) => ({ row, key: [...partitionKey, ...clusteringKey].map((column) => row[column]).join() }))
      .filter(({ key }) => key > after)
      .sort((one, other) => (one.key < other.key ? -1 : 1))
      .slice(0, rowsMax);
    return { rows: page.map(({ row }) => row), next: page[rowsMax - 1]?.key, share: 1 };
  };
  const access = { client, scan, regions: ['east', 'west'], now };
  const importPort = createCassandraImport(access);
  let marker: MoveMarker | undefined;
  const setMarker = async (next: MoveMarker | undefined) => {
    marker = next;
  };
  const store: MovableStore = {
    name: 'the model',
    ...createCassandraExport(access),
    ...importPort,
    setMarker,
    write: (kind, records, next) => importPort.write(kind, records, next).then(() => setMarker(next)),
    clear: async () => void Object.assign(client, simulatedCassandra({ now })),
    readMarker: async () => marker,
    settle: async () => undefined,
  };
  const dbwriter = (region = 'east') => storeOver({ client: withFastClock(client) }, { region, now }).store;
  return { client, open: async () => store, dbwriter };
}

/** Opens both stores with pages of two rows, so that every kind has page boundaries. */
export async function withBoth<Result>(
  stores: readonly [TestStore, TestStore],
  use: (source: MovableStore, target: MovableStore) => Promise<Result>,
): Promise<Result> {
  await using cleanup = new AsyncDisposableStack();
  const open = async (tested: TestStore): Promise<MovableStore> => {
    const store = await tested.open(cleanup);
    return { ...store, read: (kind, after) => store.read(kind, after, 2) };
  };
  return await use(await open(stores[0]), await open(stores[1]));
}

export function move(from: TestStore, to: TestStore, options: Partial<MoveOptions> = {}) {
  const defaults = { open: true, overwrite: false, accountsHost: HOST, now: Date.now, onProgress: () => undefined };
  return withBoth([from, to], (source, target) => moveStore({ source, target, ...defaults, ...options }));
}
