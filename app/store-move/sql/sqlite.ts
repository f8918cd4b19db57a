/**
 * Opens the SQLite store of a stopped box for a move. Older releases do not read the marker, so a marked store is also
 * closed in three ways that they cannot ignore: dbwriters reject an unknown migration, readers miss a table or column,
 * and `restore` cannot open the lock file, which has become a directory.
 */

import { mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { describeMarker, MARKER_KEY, MARKER_MIGRATION, readSqlMarker } from '../../storage/move-marker.ts';
import { closedNoticeFile, lockForWriting, openSqlite } from '../../storage/sql/dialect/sqlite.ts';
import { migrateToLatest } from '../../storage/sql/migrate.ts';
import { accountsGaps, assertNoGaps } from '../../storage/sqlite/completeness.ts';
import type { MovableStore } from '../ports.ts';
import { createSqlExport, query } from './export.ts';
import { createSqlImport, writeSqlMarker } from './import.ts';

const MIGRATION = `${MARKER_MIGRATION}-${MARKER_KEY}`;
const CLOSE = [
  `insert into kysely_migration values ('${MIGRATION}', '9999-12-31T00:00:00.000Z')`,
  'alter table accounts rename to closed_accounts',
  'alter table services rename column pattern to closed_pattern',
];
const REOPEN = [
  `delete from kysely_migration where name = '${MIGRATION}'`,
  'alter table closed_accounts rename to accounts',
  'alter table services rename column closed_pattern to pattern',
];

/** Creates or migrates the database if necessary. The caller must hold the lock on the data folder. */
export async function openSqliteStore(file: string, cleanup: AsyncDisposableStack): Promise<MovableStore> {
  const lockPath = dirname(closedNoticeFile(file));
  const isLockBlocked = () => statSync(lockPath, { throwIfNoEntry: false })?.isDirectory() === true;
  if (!isLockBlocked()) cleanup.defer(lockForWriting(file));
  const connection = openSqlite({ file, readOnly: false });
  cleanup.defer(connection.close);
  const { database } = connection;
  let isClosed = (await query(database, "select 1 from sqlite_schema where name = 'closed_accounts'")).length > 0;
  assertNoGaps(file, await accountsGaps(file));
  if (!isClosed) await migrateToLatest(database);
  const accountsTable = () => (isClosed ? 'closed_accounts' : 'accounts');
  const sequenceOf = async (table: string) =>
    Number((await query(database, 'select seq from sqlite_sequence where name = ?', [table]))[0]?.['seq'] ?? 0);
  return {
    name: file,
    ...createSqlExport(connection, accountsTable),
    ...createSqlImport(connection, { region: 'local', accountsTable }),
    sequences: async () => ({ uid: await sequenceOf('users'), messageIndex: await sequenceOf('deviceCommands') }),
    raiseSequences: async ({ uid, messageIndex }) => {
      for (const [table, value] of Object.entries({ users: uid, deviceCommands: messageIndex })) {
        const add = 'insert into sqlite_sequence select ?, 0 where ? not in (select name from sqlite_sequence)';
        await query(database, add, [table, table]);
        await query(database, 'update sqlite_sequence set seq = max(seq, ?) where name = ?', [BigInt(value), table]);
      }
    },
    readMarker: () => readSqlMarker(database),
    setMarker: async (marker) => {
      const closes = marker !== undefined;
      if (!closes && isLockBlocked()) rmSync(lockPath, { recursive: true });
      await database.transaction().execute(async (transaction) => {
        if (closes !== isClosed) for (const statement of closes ? CLOSE : REOPEN) await query(transaction, statement);
        await writeSqlMarker(transaction, marker);
      });
      isClosed = closes;
      if (!closes) return;
      if (!isLockBlocked()) rmSync(lockPath, { force: true });
      mkdirSync(lockPath, { recursive: true });
      writeFileSync(closedNoticeFile(file), describeMarker(marker), { flush: true });
    },
    settle: async () => undefined,
  };
}
