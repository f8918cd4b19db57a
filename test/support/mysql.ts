/** A real MySQL server for the tests of one file, and stores on it. */

import { afterAll, beforeAll } from '@jest/globals';
import { sql } from 'kysely';
import { openAtStart } from '../../app/storage/lazy-store.ts';
import type { MysqlSettings } from '../../app/storage/mysql/connect.ts';
import { openReader, openStore, type Store } from '../../app/storage/open.ts';
import { type MysqlServer, startMysqlServer } from '../../tools/mysql/server.ts';
import { memoryTmpdir } from '../../tools/rigs/memory-tmpdir.ts';
import { PUBLIC_URL, SESSION_IDLE_MS, SILENT } from './store-fixture.ts';

/** Deadlines that a loaded host does not miss. */
const PATIENT = { MYSQL_REQUEST_MS_MAX: 60_000 };
const SCHEMA_TABLES = ['migrations', 'services', 'counters', 'replication'];
const DBWRITERS = 3;

/** Server defaults that must change nothing, because sessions override them or do not depend on them. */
const UNFRIENDLY_DEFAULTS = `autocommit = 0, completion_type = 'CHAIN', transaction_isolation = 'SERIALIZABLE',
  sql_mode = 'ANSI,TRADITIONAL', sql_safe_updates = 1, unique_checks = 0, auto_increment_increment = 7,
  auto_increment_offset = 3, lc_messages = 'ja_JP', sql_select_limit = 1, max_join_size = 1, sql_auto_is_null = 1,
  group_concat_max_len = 4, div_precision_increment = 0, max_sort_length = 4, sort_buffer_size = 32768,
  range_optimizer_max_mem_size = 1, time_zone = '+13:00', cte_max_recursion_depth = 0, sql_warnings = 1,
  sql_buffer_result = 1, default_storage_engine = 'MyISAM', sql_require_primary_key = 1,
  sql_generate_invisible_primary_key = 1, default_collation_for_utf8mb4 = 'utf8mb4_general_ci',
  session_track_gtids = 'ALL_GTIDS', session_track_state_change = 1, session_track_system_variables = '*',
  session_track_transaction_info = 'CHARACTERISTICS'`;

/** Applies to the connections that are opened later. */
export async function setUnfriendlyDefaults({ operator }: MysqlServer): Promise<void> {
  await sql.raw(`set global ${UNFRIENDLY_DEFAULTS}`).execute(operator.database);
}

/** Starts a server before the file's tests, and stops it afterwards. */
export function useMysql(options: Parameters<typeof startMysqlServer>[0] = {}): () => MysqlServer {
  let server: MysqlServer;
  beforeAll(async () => {
    server = await startMysqlServer({ parent: memoryTmpdir(), ...options });
  }, 600_000);
  afterAll(() => server?.stop());
  return () => server;
}

export async function emptyDatabase({ operator: { database } }: MysqlServer): Promise<void> {
  const { rows } = await sql<object>`show tables`.execute(database);
  for (const table of rows.flatMap(Object.values).filter((name) => !SCHEMA_TABLES.includes(name)))
    await sql`delete from ${sql.table(table)}`.execute(database);
}

/** Opens the store as one dbwriter does. */
export async function openMysqlStore(server: MysqlServer, changes: Partial<MysqlSettings> = {}, region = 'local') {
  const store = openStore({
    settings: { ...server.settings('dbwriter'), ...PATIENT, ...changes },
    region,
    accountsHost: new URL(PUBLIC_URL).host,
    sessionIdleMs: SESSION_IDLE_MS,
    migrate: false,
    now: Date.now,
    log: SILENT,
  });
  await openAtStart(store);
  return store;
}

/** Opens a webhead's reader, and a store that spreads its calls over several dbwriters. */
export async function openMysqlBacking(server: MysqlServer) {
  const stores = await Promise.all(Array.from({ length: DBWRITERS }, () => openMysqlStore(server)));
  const reader = openReader({ settings: { ...server.settings('webhead'), ...PATIENT }, now: Date.now, log: SILENT });
  await openAtStart(reader);
  const close = async () => void (await Promise.all([reader, ...stores].map((opened) => opened.close())));
  let calls = 0;
  const store = new Proxy({} as Store, {
    get: (_, name: keyof Store) => (name === 'close' ? close : stores[calls++ % DBWRITERS]?.[name]),
  });
  return { store, reader, close };
}
