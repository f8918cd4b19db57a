/** Reads how new a data folder is, and which of its accounts have changed. */

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { AccountRow } from '../../../storage/sql/schema.ts';
import { ACCOUNTS_FILE, RECORDS_FILE, realPathOf } from '../../data-folder/layout.ts';
import { immutableUri } from '../contents/databases.ts';
import type { AccountChange } from './change-record.ts';

/** Both values only ever rise while a folder is in use. Each is undefined if its database is not in the folder. */
export interface DataPosition {
  /** The number of the latest account change. */
  readonly lastChange: number | undefined;
  /** The latest Sync timestamp. */
  readonly lastSyncWrite: number | undefined;
}

export function readLastChange(folder: string): number | undefined {
  return readHighest(join(folder, ACCOUNTS_FILE), 'accountChanges', 'number');
}

/** Reads every Sync user's row. */
export function readLastSyncWrite(folder: string): number | undefined {
  return readHighest(join(folder, RECORDS_FILE), 'users', 'modified');
}

/** Returns the oldest changes whose numbers are above `after`. */
export function readChangesAfter(folder: string, after: number, limit: number): readonly AccountChange[] {
  using database = openForReading(join(folder, ACCOUNTS_FILE));
  const select = database.prepare('SELECT number, uid FROM accountChanges WHERE number > ? ORDER BY number LIMIT ?');
  const rows = select.all(after, limit) as unknown as readonly AccountChange[];
  const accounts = findAccounts(database, rows);
  return rows.map(({ number, uid }) => ({ number, uid, account: accounts.get(uid) }));
}

/** Returns the present rows of the changed accounts by uid, without the deleted ones. */
export function readAccounts(folder: string, changes: readonly AccountChange[]): ReadonlyMap<string, AccountRow> {
  using database = openForReading(join(folder, ACCOUNTS_FILE));
  return findAccounts(database, changes);
}

function findAccounts(database: DatabaseSync, changes: readonly AccountChange[]): ReadonlyMap<string, AccountRow> {
  const select = database.prepare('SELECT * FROM accounts WHERE uid = ? AND deadAt IS NULL');
  const rows = changes.flatMap(({ uid }) => select.all(uid)) as unknown as readonly AccountRow[];
  return new Map(rows.map((row) => [row.uid, { ...row }]));
}

function readHighest(file: string, table: string, column: string): number | undefined {
  if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) === 0) return undefined;
  using database = openForReading(file);
  if (database.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?').get(table) === undefined) return 0;
  return Number(database.prepare(`SELECT max(${column}) AS highest FROM ${table}`).get()?.['highest']);
}

/** A database without a log has no writer. It is opened as immutable, so that no empty log stays behind. */
function openForReading(file: string): DatabaseSync {
  return new DatabaseSync(existsSync(`${realPathOf(file)}-wal`) ? file : immutableUri(file), { readOnly: true });
}
