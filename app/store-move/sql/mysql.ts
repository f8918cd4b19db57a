/**
 * Opens a MySQL store for a move. Services with their own users lose table privileges, which MySQL checks for every
 * statement, on open connections too. If they share the operator's user instead, the source database becomes read-only.
 */

import { MINUTE_MS } from '../../platform/durations.ts';
import { isReadable, isSource, type MoveMarker, readSqlMarker } from '../../storage/move-marker.ts';
import { MYSQL_FEED } from '../../storage/mysql/connect.ts';
import { logInToMysql } from '../../storage/mysql/connection-file.ts';
import { type MysqlLogin, parseMysqlUrl } from '../../storage/mysql/login.ts';
import { migrateMysql, readMysqlMarker } from '../../storage/mysql/migrate.ts';
import { raiseSequences } from '../../storage/mysql/sequences.ts';
import { openSession } from '../../storage/mysql/session.ts';
import type { Database } from '../../storage/sql/schema.ts';
import type { MovableStore } from '../ports.ts';
import { createSqlExport, query } from './export.ts';
import { createSqlImport, dataTables, writeSqlMarker } from './import.ts';

/** Allows for counting the rows of a large table. */
const STATEMENT_TIMEOUT_MS = 15 * MINUTE_MS;
/** The server frees the lock of a command that has been silent for this long, for example after a power failure. */
const LOCK_TIMEOUT_SECONDS = 180;
const LOCK_RENEWAL_MS = 20_000;
const TABLES = dataTables('accounts');

interface MysqlStoreOptions {
  readonly url: string;
  readonly login: MysqlLogin;
  /** @default the URL */
  readonly name?: string;
  /** Whether dbwriters use `login` too. That is also assumed if no dbwriter's user is found. */
  readonly isLoginShared: boolean;
  /** For the target of a restore, which may have lost tables or rows. */
  readonly allowIncomplete?: boolean;
}

/** Creates or migrates the tables if necessary. @throws Error if another move has the database open. */
export async function openMysqlStore(options: MysqlStoreOptions, cleanup: AsyncDisposableStack): Promise<MovableStore> {
  const { url, name = url, isLoginShared, allowIncomplete = false } = options;
  const connection = await logInToMysql(options, STATEMENT_TIMEOUT_MS);
  cleanup.defer(connection.close);
  const assertLocked = await lockDatabase(options, cleanup);
  const { database } = connection;
  if ((await readMysqlMarker(database)) === undefined) await migrateMysql(database, { allowIncomplete });
  const hasDbwriters = (await usersOf(database, 'locks')).length > 0;
  const setReadOnly = (value: 0 | 1) =>
    query(database, `alter database \`${parseMysqlUrl(url).database}\` read only = ${value}`);
  const accountsTable = () => 'accounts';
  return {
    name,
    ...createSqlExport(connection, accountsTable),
    ...createSqlImport(connection, { region: MYSQL_FEED, accountsTable }),
    sequences: async () => {
      const [counter] = await query(database, "select value from counters where name = 'uid'");
      // `information_schema` caches this value for a day.
      const [table] = await query(database, 'show create table deviceCommands');
      const [, next = 1] = /AUTO_INCREMENT=(\d+)/.exec(String(table?.['Create Table'])) ?? [];
      return { uid: Number(counter?.['value']), messageIndex: Number(next) - 1 };
    },
    raiseSequences: (sequences) => raiseSequences(connection, sequences),
    readMarker: () => readSqlMarker(database),
    setMarker: async (marker) => {
      await assertLocked();
      if (marker === undefined) await setPrivileges(database, marker);
      const flag =
        "select 1 from information_schema.schemata_extensions where schema_name = database() and options != ''";
      if ((await query(database, flag)).length > 0) await setReadOnly(0);
      await writeSqlMarker(database, marker);
      if (isSource(marker) && (isLoginShared || !hasDbwriters)) await setReadOnly(1);
      if (marker !== undefined) await setPrivileges(database, marker);
    },
    // A transaction that wrote before its privileges were revoked can still commit. A table lock waits for it.
    settle: async () => {
      if (!hasDbwriters) return;
      await database.connection().execute(async (session) => {
        await query(session, `lock tables ${TABLES.map((table) => `${table} read`)}`);
        await query(session, 'unlock tables');
      });
    },
  };
}

/** @returns a function that throws if the lock was lost with its connection. */
async function lockDatabase({ url, login, name = url }: MysqlStoreOptions, cleanup: AsyncDisposableStack) {
  const timeouts = { timeoutMs: LOCK_TIMEOUT_SECONDS * 1000, waitTimeoutSeconds: LOCK_TIMEOUT_SECONDS };
  const session = await openSession({ url, login, ...timeouts });
  cleanup.defer(session.close);
  const lock = async () => {
    const rows = await session.query("select get_lock(left(concat('move ', database()), 64), 2) as granted");
    if ((rows as { granted: number }[])[0]?.granted !== 1) throw new Error(`another move is running on ${name}`);
  };
  await lock();
  cleanup.adopt(
    setInterval(() => void lock().catch(session.close), LOCK_RENEWAL_MS),
    clearInterval,
  );
  return lock;
}

/**
 * Finds the users by a table that they can still read during a move: `locks` for dbwriters, `mails` for dbwriters and
 * webheads, and `node_meta` for dbwriters and token servers.
 */
async function setPrivileges(database: Database, marker: MoveMarker | undefined): Promise<void> {
  const rules = [
    { readersOf: 'locks', privileges: 'insert, update, delete', tables: TABLES, isGranted: marker === undefined },
    { readersOf: 'mails', privileges: 'select', tables: ['accounts'], isGranted: isReadable(marker) },
    { readersOf: 'node_meta', privileges: 'select', tables: ['users'], isGranted: isReadable(marker) },
  ];
  for (const { readersOf, privileges, tables, isGranted } of rules) {
    const [verb, preposition] = isGranted ? ['grant', 'to'] : ['revoke if exists', 'from'];
    for (const user of await usersOf(database, readersOf))
      for (const table of tables) await query(database, `${verb} ${privileges} on ${table} ${preposition} ?@?`, user);
  }
}

/** Lists the name and host of the services' users that may read a table. Every service may read `migrations`. */
async function usersOf(database: Database, table: string): Promise<string[][]> {
  const rows = await query<{ name: string }>(
    database,
    `select grantee as name from information_schema.table_privileges
      where table_schema = database() and table_name in (?, 'migrations') and privilege_type = 'SELECT'
      group by grantee having count(*) = 2`,
    [table],
  );
  return rows.map(({ name }) => name.slice(1, -1).split("'@'"));
}
