/**
 * Helpers for splitting long database work into short transactions ("steps"), because SQLite calls block the event
 * loop.
 */

import type { DatabaseSync } from 'node:sqlite';

/**
 * A generator that yields between steps, so that other users' requests can run. No transaction or statement may be open
 * at a `yield`.
 */
export type Steps<Result = void> = Generator<undefined, Result, void>;

/** The maximum number of records that one step writes or deletes. Each record can dirty a page in every index. */
export const STEP_RECORDS = 250;
/**
 * A step ends once it has processed this many payload bytes. SQLite reads a record's entire payload to delete the
 * record or update any field.
 */
export const STEP_BYTES = 1_048_576;

/** Returns the leading rows that fit in one step. The first row is always included. */
export function rowsForOneStep<Row extends { readonly bytes: number }>(rows: readonly Row[]): readonly Row[] {
  let bytes = 0;
  const lastIndex = rows.findIndex((row) => {
    bytes += row.bytes;
    return bytes >= STEP_BYTES;
  });
  return lastIndex < 0 ? rows : rows.slice(0, lastIndex + 1);
}

/**
 * Keeps SQLite's undo journal of a statement in memory instead of a temporary file. Only for a connection that works in
 * steps, because the journal is as large as what the statement changes.
 */
export function journalStatementsInMemory(database: DatabaseSync): void {
  database.exec('PRAGMA temp_store = MEMORY');
}

/** Not `isTransaction`, which stays true after a failed rollback. Joining that transaction would never commit. */
const databasesInTransaction = new WeakSet<DatabaseSync>();

/** Runs `statements` in a transaction, and rolls back if it throws. A nested call joins the outer transaction. */
export function inTransaction<Value>(database: DatabaseSync, statements: () => Value): Value {
  if (databasesInTransaction.has(database)) return statements();
  database.exec('BEGIN IMMEDIATE');
  databasesInTransaction.add(database);
  try {
    const value = statements();
    database.exec('COMMIT');
    return value;
  } catch (error) {
    // After a disk-full or I/O error, SQLite may already have rolled back.
    if (database.isTransaction) database.exec('ROLLBACK');
    throw error;
  } finally {
    databasesInTransaction.delete(database);
  }
}
