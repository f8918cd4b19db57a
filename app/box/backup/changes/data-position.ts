/** Reads how new a data folder is, and which of its accounts have changed. */

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { SELECT_LAST_UNNOTED_CHANGE } from '../../../storage/sql/account-changes.ts';
import type { AccountRow } from '../../../storage/sql/schema.ts';
import { isCorruptionError } from '../../../storage/sqlite/errors.ts';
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
  return readNumber(join(folder, ACCOUNTS_FILE), {
    accountChanges: 'SELECT max(number) AS number FROM accountChanges',
    accounts: SELECT_LAST_UNNOTED_CHANGE,
  });
}

/** Reads every Sync user's row. */
export function readLastSyncWrite(folder: string): number | undefined {
  return readNumber(join(folder, RECORDS_FILE), { users: 'SELECT max(modified) AS number FROM users' });
}

/** A damaged database counts as missing, so that it stops neither a restore nor the other users. */
export function unlessDamaged(read: () => number | undefined): number | undefined {
  try {
    return read();
  } catch (error) {
    if (isCorruptionError(error)) return undefined;
    throw error;
  }
}

/**
 * Selects the recorded changes that the folder's accounts lack. A change from a restored copy of the server may be
 * later and still hold an earlier state, so none is selected that would undo a new password or a deletion.
 * @param after the number up to which the folder has every change
 */
export function selectLacking(
  folder: string,
  changes: readonly AccountChange[],
  after: number,
): readonly AccountChange[] {
  using database = openForReading(join(folder, ACCOUNTS_FILE));
  const selectChangedAt = database.prepare(
    'SELECT max(generation, ifnull(deadAt, 0)) AS at FROM accounts WHERE uid = ?',
  );
  return changes.filter(
    ({ number, uid, account }) =>
      number > after && (account?.generation ?? Infinity) >= Number(selectChangedAt.get(uid)?.['at'] ?? 0),
  );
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

/** Runs the query of the first table that exists. */
function readNumber(file: string, queriesByTable: Readonly<Record<string, string>>): number | undefined {
  if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) === 0) return undefined;
  using database = openForReading(file);
  const findTable = database.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?');
  const [, query] = Object.entries(queriesByTable).find(([table]) => findTable.get(table) !== undefined) ?? [];
  return query === undefined ? 0 : Number(database.prepare(query).get()?.['number']);
}

/** A database without a log has no writer. It is opened as immutable, so that no empty log stays behind. */
function openForReading(file: string): DatabaseSync {
  return new DatabaseSync(existsSync(`${realPathOf(file)}-wal`) ? file : immutableUri(file), { readOnly: true });
}
