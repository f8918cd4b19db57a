/** Opens the SQLite, Cassandra or MySQL store that a service's settings select. */

import type { Log } from '../platform/log/log.ts';
import type { AssignmentReader, AssignmentStore } from './assignment-ports.ts';
import { createCassandraAssignmentReader } from './cassandra/assignments/reader.ts';
import { connectCassandra } from './cassandra/connect.ts';
import { createCassandraReader } from './cassandra/reader.ts';
import { createCassandraStore } from './cassandra/store.ts';
import { createLazyStore } from './lazy-store.ts';
import { connectMysql, MYSQL_FEED } from './mysql/connect.ts';
import type { AccountReader, AccountStore } from './ports.ts';
import type { StoreSettings } from './settings.ts';
import { createAssignmentReader } from './sql/assignments/reader.ts';
import type { SqlConnection } from './sql/dialect/dialect.ts';
import { lockForWriting, openSqlite } from './sql/dialect/sqlite.ts';
import { MigrationRefused, migrateToLatest, pendingMigrations } from './sql/migrate.ts';
import { createSqlReader } from './sql/reader.ts';
import type { Database } from './sql/schema.ts';
import { createSqlStore } from './sql/store.ts';
import { accountsGaps, assertNoGaps } from './sqlite/completeness.ts';
import { withDamageCheck } from './sqlite/damage.ts';

/**
 * Maximum backoff between attempts to open the store. It is longer for Cassandra, because each attempt logs in, and a
 * login costs the server a password hash.
 */
const MAX_BACKOFF_MS = { sqlite: 250, cassandra: 5000, mysql: 1000 } as const;

interface OpenReaderOptions {
  readonly settings: StoreSettings;
  readonly now: () => number;
  /** Logs why the store cannot be opened. */
  readonly log: Log;
}

/** Opens an account reader for read-only services. Returns immediately and connects lazily. */
export function openReader({ settings, now, log }: OpenReaderOptions): AccountReader {
  const open = async () => {
    switch (settings.STORE) {
      case 'sqlite':
        return openSqliteReader(settings.SQLITE_FILE, createSqlReader);
      case 'cassandra':
        return createCassandraReader(await connectCassandra({ settings, now, log }));
      case 'mysql':
        return createSqlReader(await connectMysql(settings, { readOnly: true }));
    }
  };
  return createLazyStore(open, { now, log, maxBackoffMs: MAX_BACKOFF_MS[settings.STORE] });
}

/** Opens an assignment reader for token servers, like {@link openReader}. */
export function openAssignmentReader({ settings, now, log }: OpenReaderOptions): AssignmentReader {
  const open = async () => {
    switch (settings.STORE) {
      case 'sqlite':
        return openSqliteReader(settings.SQLITE_FILE, createAssignmentReader);
      case 'cassandra':
        return createCassandraAssignmentReader({ ...(await connectCassandra({ settings, now, log })), now });
      case 'mysql':
        return createAssignmentReader(await connectMysql(settings, { readOnly: true }));
    }
  };
  return createLazyStore(open, { now, log, maxBackoffMs: MAX_BACKOFF_MS[settings.STORE] });
}

function openSqliteReader<Reader extends AccountReader | AssignmentReader>(
  file: string,
  create: (connection: SqlConnection) => Reader,
): Reader {
  return withDamageCheck(create(openSqlite({ file, readOnly: true })), file);
}

interface OpenStoreOptions extends OpenReaderOptions {
  readonly region: string;
  /** The host in `UID@HOST`, the identifier by which token servers know our accounts. */
  readonly accountsHost: string;
  /** Whether to migrate a SQLite schema first. Otherwise, and always on other stores, an outdated schema is an error. */
  readonly migrate: boolean;
  /** Idle timeout of sessions without a device. The store may delete them after it. */
  readonly sessionIdleMs: number;
}

export type Store = AccountStore & AssignmentStore;

/** Opens the writable store, for dbwriters. Only one process at a time can write to a SQLite file. */
export function openStore({ settings, migrate, now, log, ...options }: OpenStoreOptions): Store {
  const open = async () => {
    switch (settings.STORE) {
      case 'sqlite':
        return openSqliteStore(settings.SQLITE_FILE, { ...options, migrate, now, log });
      case 'cassandra':
        return createCassandraStore({
          ...(await connectCassandra({ settings, now, log })),
          region: options.region,
          sessionIdleMs: options.sessionIdleMs,
          now,
        });
      case 'mysql': {
        const connection = await connectMysql(settings, { readOnly: false });
        return createSqlStore({ connection, region: MYSQL_FEED, accountsHost: options.accountsHost, now });
      }
    }
  };
  return createLazyStore(open, { now, log, maxBackoffMs: MAX_BACKOFF_MS[settings.STORE] });
}

async function openSqliteStore(
  file: string,
  { migrate, log, ...options }: Pick<OpenStoreOptions, 'region' | 'accountsHost' | 'migrate' | 'now' | 'log'>,
): Promise<Store> {
  const unlock = lockForWriting(file);
  let store: Store | undefined;
  const close = async () => {
    await store?.close();
    unlock();
  };
  try {
    const connection = openSqlite({ file, readOnly: false, log });
    store = createSqlStore({ connection, ...options });
    assertNoGaps(file, await accountsGaps(file));
    await (migrate ? migrateToLatest(connection.database) : assertSchemaIsCurrent(connection.database));
    return withDamageCheck({ ...store, close }, file);
  } catch (error) {
    await close();
    throw error;
  }
}

async function assertSchemaIsCurrent(database: Database): Promise<void> {
  const pending = await pendingMigrations(database);
  if (pending.length > 0)
    throw new MigrationRefused(`the store's schema lacks ${pending.join(', ')}: migrate it first`);
}
