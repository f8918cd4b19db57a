/**
 * Copies committed Sync batches into the `records` table, one short transaction at a time.
 *
 * The commit itself is a single transaction that sets the batch's state and timestamp. After that, the batch is always
 * rolled forward, even after a crash. The batch appears atomic because every reader finishes applying it first.
 * Requests do so before they access the user's records, and a restore does so when it opens a snapshot with
 * `openRecords`.
 */

import type { DatabaseSync } from 'node:sqlite';
import { inTransaction, rowsForOneStep, STEP_RECORDS } from './steps.ts';

/** A sentinel `ttl` that marks a batch record as a deletion. Clients cannot send a negative ttl. */
export const DELETION_TTL = -1;

/**
 * Below this size, each of a collection's indexes has a few hundred pages, and any step rewrites most of them. Longer
 * steps then cost little more than short ones.
 */
const SMALL_COLLECTION_RECORDS = 30_000;
const SMALL_COLLECTION_STEP_RECORDS = 2000;

/**
 * SQL condition for an expired record. Such a record counts as absent, so a partial update must not revive its other
 * fields. The condition uses the wall clock (parameter ?1), as reads do. It does not use the write's timestamp, which
 * is ahead of the wall clock after the clock is set back.
 */
const IS_EXPIRED = 'coalesce(records.expires <= ?1, 0)';
const keepIfOmitted = (field: string) =>
  `${field} = coalesce(excluded.${field}, iif(${IS_EXPIRED}, NULL, records.${field}))`;
/** Changing only the ttl does not update `modified`, because other devices need not download the record again. */
const ON_CONFLICT_UPDATE = `ON CONFLICT (collection, id) DO UPDATE SET ${['payload', 'sortindex', 'expires'].map(keepIfOmitted).join(', ')},
  modified = iif(excluded.payload IS NULL AND excluded.sortindex IS NULL AND NOT ${IS_EXPIRED}, records.modified, excluded.modified)`;

/**
 * Builds the upsert statement for records. Bind the wall-clock time to ?1.
 * @param source a VALUES clause, or a SELECT with a WHERE clause, that yields collection, id, modified, sortindex, expires and payload
 */
export function upsertSql(source: string): string {
  return `INSERT INTO records (collection, id, modified, sortindex, expires, payload) ${source} ${ON_CONFLICT_UPDATE}`;
}

interface Commit {
  readonly batch: string;
  readonly collection: number;
  readonly committedAt: number;
  readonly modified: number;
  /** The size of the collection. */
  readonly records: number;
}

interface BatchRow {
  readonly row: number;
  /** Combined size of the new payload and the replaced one. */
  readonly bytes: number;
}

/**
 * Returns a function that applies the next part of a committed batch. If `uid` is given, only that user's batch is
 * considered. The function returns false if no batch remains to be applied.
 */
export function prepareCommitStep(database: DatabaseSync): (uid?: number) => boolean {
  const committedBatchSql = `SELECT id AS batch, number AS collection, committedAt, batches.modified, collections.records
    FROM batches INDEXED BY committedBatches CROSS JOIN collections ON collections.uid = batches.uid AND name = batches.collection
    WHERE state = 'committed'`;
  const selectAnyCommit = database.prepare(`${committedBatchSql} LIMIT 1`);
  const selectUserCommit = database.prepare(`${committedBatchSql} AND batches.uid = ? LIMIT 1`);
  // In upload order, because the rows of one step then fill whole pages. In id order, each step would rewrite most of the
  // batch's pages to delete a row from each. The `+` makes SQLite use the batch's index instead of scanning the table.
  const nextRows = database.prepare(
    `SELECT sent.rowid AS row, ifnull(octet_length(sent.payload), 0) + ifnull(octet_length(records.payload), 0) AS bytes
     FROM batchRecords AS sent LEFT JOIN records ON collection = ? AND records.id = sent.id
     WHERE sent.rowid IN (SELECT rowid FROM batchRecords WHERE batch = ? ORDER BY +rowid LIMIT ?)`,
  );
  const stepRows = (rowids: string) => `batchRecords WHERE rowid IN (SELECT value FROM json_each(${rowids}))`;
  const writeRecords = database.prepare(
    upsertSql(
      `SELECT ?3, id, ?4, sortindex, ?1 + ttl * 100, payload FROM ${stepRows('?2')} AND ttl IS NOT ${DELETION_TTL}`,
    ),
  );
  const deleteRecords = database.prepare(
    `DELETE FROM records WHERE collection = ?1 AND id IN (SELECT id FROM ${stepRows('?2')} AND ttl = ${DELETION_TTL})`,
  );
  const dropRows = database.prepare(`DELETE FROM ${stepRows('?')}`);
  const dropIfEmpty = database.prepare(
    'DELETE FROM batches WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM batchRecords WHERE batch = ?1)',
  );
  const apply = ({ batch, collection, committedAt, modified, records }: Commit) => {
    const limit = records < SMALL_COLLECTION_RECORDS ? SMALL_COLLECTION_STEP_RECORDS : STEP_RECORDS;
    const rows = nextRows.all(collection, batch, limit) as unknown as readonly BatchRow[];
    const step = JSON.stringify(rowsForOneStep(rows).map(({ row }) => row));
    writeRecords.run(committedAt, step, collection, modified);
    deleteRecords.run(collection, step);
    dropRows.run(step);
    dropIfEmpty.run(batch);
  };
  return (uid) => {
    const commit = (uid === undefined ? selectAnyCommit.get() : selectUserCommit.get(uid)) as Commit | undefined;
    if (commit === undefined) return false;
    inTransaction(database, () => apply(commit));
    return true;
  };
}
