/** Transactions, and the size of one step: SQLite calls block the event loop, so long work is split into short steps. */

import type { DatabaseSync } from 'node:sqlite';

/** Work that yields between its steps, where other users can be served. No transaction or statement is open at a `yield`. */
export type Steps<Result = void> = Generator<void, Result, void>;

/** Records that one step writes or deletes. Each can change a page in every index. */
export const STEP_RECORDS = 250;
/** Payload bytes after which a step ends. SQLite reads a whole payload to delete its record, or to change any field of it. */
export const STEP_BYTES = 1_048_576;

/** @returns the leading rows that fit in one step; at least one, if there is any */
export function firstStepOf<Row extends { readonly bytes: number }>(rows: readonly Row[]): readonly Row[] {
  let bytes = 0;
  const last = rows.findIndex((row) => {
    bytes += row.bytes;
    return bytes >= STEP_BYTES;
  });
  return last < 0 ? rows : rows.slice(0, last + 1);
}

/** Runs statements that take effect together, or not at all. */
export function inTransaction<Value>(database: DatabaseSync, statements: () => Value): Value {
  database.exec('BEGIN IMMEDIATE');
  try {
    const value = statements();
    database.exec('COMMIT');
    return value;
  } catch (error) {
    // SQLite rolls back by itself when a disk is full or fails.
    if (database.isTransaction) database.exec('ROLLBACK');
    throw error;
  }
}
