/**
 * Removes expired and deleted records in the background. It works in small steps, because each step blocks all
 * requests.
 */

import type { DatabaseSync, SQLInputValue } from 'node:sqlite';
import { BATCH_LIFETIME, ID_BYTE_COST, RECORD_OVERHEAD_BYTES, SHORT_ID_BYTES } from '../rules.ts';
import { checkpointIfSmall } from './checkpoints.ts';
import { prepareCommitStep } from './commits.ts';
import { inTransaction, rowsForOneStep, STEP_RECORDS, type Steps } from './steps.ts';

/** Pages to release per incremental vacuum. The number is small, because SQLite searches its freelist for each page. */
const VACUUM_PAGES_PER_STEP = 64;
/**
 * The maximum number of pages (2 MiB) to release between checkpoints. A checkpoint truncates all released pages, and
 * blocks the event loop in proportion to their number.
 */
const TRUNCATED_PAGES_MAX = 512;

export interface Cleaner {
  /** Runs one cleanup step. @returns whether more work may remain */
  clean(): boolean;
  /** Removes the records of a user's deleted collections until `bytes` bytes are freed or no such records remain. */
  reclaim(uid: number, bytes: number): Steps;
  /** Removes all records of a deleted collection. */
  finishDeletion(collectionId: number): Steps;
}

/** @param now hundredths of a second since the epoch */
export function createCleaner(database: DatabaseSync, now: () => number): Cleaner {
  const applyCommitStep = prepareCommitStep(database);
  const deleteExpired = prepareDeletion(database, 'records', 'expires <= ?');
  const deleteCollectionRecords = prepareDeletion(database, 'records', 'collection = ?');
  const deleteBatchRecords = prepareDeletion(database, 'batchRecords', 'batch = ?');
  const selectDeletedCollection = database.prepare('SELECT number FROM deletedCollections LIMIT 1');
  const selectUserDeletedCollection = database.prepare('SELECT number FROM deletedCollections WHERE uid = ? LIMIT 1');
  const findDeletedCollection = database.prepare('SELECT 1 FROM deletedCollections WHERE number = ?');
  const deleteCollectionRow = database.prepare('DELETE FROM deletedCollections WHERE number = ?');
  // Records that expired before this cutoff can be deleted. The cutoff is normally the current time. If a batch upload
  // is committed but not yet applied, the cutoff is its commit time, because the batch may extend the TTL of a record
  // that has expired since then.
  const selectExpiryCutoff = database.prepare(
    "SELECT min(?1, ifnull(min(committedAt), ?1)) AS time FROM batches WHERE state = 'committed'",
  );
  const selectExpiredBatch = database.prepare(
    "SELECT id FROM batches WHERE startedAt <= ? AND state != 'committed' ORDER BY startedAt LIMIT 1",
  );
  const discardBatch = database.prepare("UPDATE batches SET state = 'discarded' WHERE id = ?");
  const deleteBatchRow = database.prepare('DELETE FROM batches WHERE id = ?');
  const pageCount = database.prepare('PRAGMA page_count');

  const cleanExpired = () => !deleteExpired(Number(selectExpiryCutoff.get(now())?.['time'])).isDone;
  const cleanCollection = (collectionId: number) => {
    const { bytes, isDone } = deleteCollectionRecords(collectionId);
    if (isDone) deleteCollectionRow.run(collectionId);
    return bytes;
  };
  const cleanAnyCollection = () => {
    const collectionId = selectDeletedCollection.get()?.['number'];
    if (collectionId !== undefined) cleanCollection(Number(collectionId));
    return collectionId !== undefined;
  };
  const cleanBatch = () => {
    const id = selectExpiredBatch.get(now() - BATCH_LIFETIME)?.['id'];
    if (typeof id !== 'string') return false;
    (deleteBatchRecords(id).isDone ? deleteBatchRow : discardBatch).run(id);
    return true;
  };
  let pagesToTruncate = 0;
  const shrinkFile = () => {
    if (pagesToTruncate >= TRUNCATED_PAGES_MAX) {
      // If a running backup blocks the checkpoint, try again in the next cleanup run.
      if (!checkpointIfSmall(database)) return false;
      pagesToTruncate = 0;
      return true;
    }
    const before = Number(pageCount.get()?.['page_count']);
    database.exec(`PRAGMA incremental_vacuum(${VACUUM_PAGES_PER_STEP})`);
    const freed = before - Number(pageCount.get()?.['page_count']);
    pagesToTruncate += freed;
    return freed > 0;
  };

  return {
    clean: () => {
      const hasMore = inTransaction(database, () =>
        [cleanExpired(), cleanAnyCollection(), cleanBatch()].includes(true),
      );
      // Also finish commits that a crash interrupted. Otherwise they would wait for the user's next request.
      return hasMore || applyCommitStep() || shrinkFile();
    },
    *reclaim(uid, bytes) {
      for (let freed = 0; freed < bytes;) {
        const collectionId = selectUserDeletedCollection.get(uid)?.['number'];
        if (collectionId === undefined) return;
        freed += inTransaction(database, () => cleanCollection(Number(collectionId)));
        yield;
      }
    },
    *finishDeletion(collectionId) {
      while (findDeletedCollection.get(collectionId) !== undefined) {
        inTransaction(database, () => cleanCollection(collectionId));
        yield;
      }
    },
  };
}

/**
 * Returns a function that deletes as many matching rows as fit in one step. The function reports the bytes freed,
 * measured as for the quota.
 */
function prepareDeletion(database: DatabaseSync, table: string, where: string) {
  const find = database.prepare(
    `SELECT rowid AS row, ifnull(octet_length(payload), 0) + ${RECORD_OVERHEAD_BYTES} + ${ID_BYTE_COST} * max(0, length(id) - ${SHORT_ID_BYTES}) AS bytes
     FROM ${table} WHERE ${where} LIMIT ${STEP_RECORDS}`,
  );
  const remove = database.prepare(`DELETE FROM ${table} WHERE rowid = ?`);
  return (value: SQLInputValue): { readonly bytes: number; readonly isDone: boolean } => {
    const rows = find.all(value) as unknown as readonly { readonly row: number; readonly bytes: number }[];
    const step = rowsForOneStep(rows);
    for (const { row } of step) remove.run(row);
    const isDone = step.length === rows.length && rows.length < STEP_RECORDS;
    return { bytes: step.reduce((sum, { bytes }) => sum + bytes, 0), isDone };
  };
}
