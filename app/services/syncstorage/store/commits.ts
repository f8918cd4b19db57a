/**
 * Applies committed batches to the records, one short transaction at a time.
 *
 * A batch is committed by the one transaction that marks it and assigns its time. From then on it is only rolled forward, also after a
 * crash. It is atomic because nothing reads a user's records before that user's committed batch is applied: requests apply it first,
 * and so does `openRecords`, through which a restore reads a snapshot.
 */

import type { DatabaseSync } from 'node:sqlite';
import { firstStepOf, inTransaction, STEP_RECORDS } from './steps.ts';

/** The `ttl` of a batch record that deletes the stored record. Clients cannot send a negative one. */
export const DELETION_TTL = -1;

/**
 * An expired record counts as absent, so a partial update must not revive its other fields. Expiry uses the wall clock
 * (?1), as reads do. The change's timestamp can be later if the clock was set back.
 */
const IS_EXPIRED = 'coalesce(records.expires <= ?1, 0)';
const kept = (field: string) => `${field} = coalesce(excluded.${field}, iif(${IS_EXPIRED}, NULL, records.${field}))`;
/** Changing only the ttl does not update `modified`, because other devices need not download the record again. */
const UPDATE = `ON CONFLICT (collection, id) DO UPDATE SET ${['payload', 'sortindex', 'expires'].map(kept).join(', ')},
  modified = iif(excluded.payload IS NULL AND excluded.sortindex IS NULL AND NOT ${IS_EXPIRED}, records.modified, excluded.modified)`;

/** @param source yields collection, id, modified, sortindex, expires and payload; ?1 must be the clock */
export function upsertSql(source: string): string {
  return `INSERT INTO records (collection, id, modified, sortindex, expires, payload) ${source} ${UPDATE}`;
}

interface Commit {
  readonly batch: string;
  readonly collection: number;
  readonly committedAt: number;
  readonly modified: number;
}

interface BatchRow {
  readonly row: number;
  readonly id: string;
  readonly ttl: number | null;
  /** Combined size of the new payload and the replaced one. */
  readonly bytes: number;
}

/** @returns a function that applies one step of a committed batch of a user, or of any user, and returns false if there is none */
export function prepareCommitStep(database: DatabaseSync): (uid?: number) => boolean {
  const committed = `SELECT id AS batch, number AS collection, committedAt, batches.modified
    FROM batches INDEXED BY committedBatches CROSS JOIN collections ON collections.uid = batches.uid AND name = batches.collection
    WHERE state = 'committed'`;
  const ofAnyUser = database.prepare(`${committed} LIMIT 1`);
  const ofUser = database.prepare(`${committed} AND batches.uid = ? LIMIT 1`);
  const nextRows = database.prepare(
    `SELECT sent.rowid AS row, sent.id, ttl, ifnull(octet_length(sent.payload), 0) + ifnull(octet_length(records.payload), 0) AS bytes
     FROM batchRecords AS sent LEFT JOIN records ON collection = ? AND records.id = sent.id WHERE batch = ? LIMIT ${STEP_RECORDS}`,
  );
  const writeRecord = database.prepare(
    upsertSql('SELECT ?2, id, ?3, sortindex, ?1 + ttl * 100, payload FROM batchRecords WHERE rowid = ?4'),
  );
  const deleteRecord = database.prepare('DELETE FROM records WHERE collection = ? AND id = ?');
  const dropRow = database.prepare('DELETE FROM batchRecords WHERE rowid = ?');
  const dropIfEmpty = database.prepare(
    'DELETE FROM batches WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM batchRecords WHERE batch = ?1)',
  );
  const apply = ({ batch, collection, committedAt, modified }: Commit) => {
    for (const { row, id, ttl } of firstStepOf(nextRows.all(collection, batch) as unknown as readonly BatchRow[])) {
      if (ttl === DELETION_TTL) deleteRecord.run(collection, id);
      else writeRecord.run(committedAt, collection, modified, row);
      dropRow.run(row);
    }
    dropIfEmpty.run(batch);
  };
  return (uid) => {
    const commit = (uid === undefined ? ofAnyUser.get() : ofUser.get(uid)) as Commit | undefined;
    if (commit === undefined) return false;
    inTransaction(database, () => apply(commit));
    return true;
  };
}
