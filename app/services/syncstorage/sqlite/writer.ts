/** Write operations of the storage service. Each is atomic and gets a timestamp that strictly increases per user. */

import type { DatabaseSync } from 'node:sqlite';
import type { RecordChange, Replaced, UserCollection } from '../ports.ts';
import { createBatches, prepareBatchUpsert } from './batches.ts';
import { DELETION_TTL, prepareCommitStep, upsertSql } from './commits.ts';
import { inTransaction, STEP_BYTES, type Steps } from './steps.ts';

/**
 * Each write runs in one SQL transaction, and returns its timestamp in hundredths of a second since the epoch.
 *
 * Committing a batch is a Sync operation, not a SQL `COMMIT`: it only sets the batch's state and timestamp, and leaves
 * its records to be copied into the collection later. A write that is too large for one short transaction is stored as
 * such a batch too. After a write, run `applyCommittedBatch` before accessing the user's records again.
 */
export interface StorageWriter {
  /** Inserts or updates records. See `Upload` for `restoresOver`. */
  write(target: UserCollection, changes: readonly RecordChange[], restoresOver?: Replaced): number;
  /** Marks an open batch as committed. */
  commitBatch(target: UserCollection, batch: string): number;
  /** Deletes records but keeps their collection. Unknown ids are ignored. */
  deleteRecords(target: UserCollection, ids: readonly string[]): number;
  /** Deletes one collection, or all collections and batches. Does not require `applyCommittedBatch` before or after. */
  deleteCollections(uid: number, collection?: string): number;
  /** Copies the records of the user's committed batch, if there is one, into their collection. */
  applyCommittedBatch(uid: number): Steps;
}

interface WriteTimes {
  /** The wall-clock time, from which expiry is computed. */
  readonly wallClock: number;
  /** The write's timestamp. It is the wall-clock time, unless that is no later than the user's previous write. */
  readonly modified: number;
}

interface CollectionRow {
  /** The `number` column, by which records refer to their collection. */
  readonly id: number | bigint;
  /** The size of all payloads in the collection. */
  readonly bytes: number;
}

/** @param now hundredths of a second since the epoch */
export function createStorageWriter(database: DatabaseSync, now: () => number): StorageWriter {
  // No statement uses RETURNING, for which SQLite creates a temporary table each time.
  const findUser = database.prepare('SELECT modified FROM users WHERE uid = ?');
  const upsertUser = database.prepare(
    'INSERT INTO users (uid, modified) VALUES (?1, ?2) ON CONFLICT (uid) DO UPDATE SET modified = ?2',
  );
  // These are two statements instead of one upsert. An upsert would write the page of the AUTOINCREMENT counter every
  // time, even though the collection nearly always exists.
  const insertCollection = database.prepare('INSERT INTO collections (uid, name, modified) VALUES (?, ?, ?)');
  const updateCollection = database.prepare('UPDATE collections SET modified = ? WHERE number = ?');
  const sumPayloadBytes = database.prepare(
    'SELECT total(octet_length(payload)) AS bytes FROM records WHERE collection = ? AND id IN (SELECT value FROM json_each(?))',
  );
  const markCommitted = database.prepare(
    "UPDATE batches SET state = 'committed', committedAt = ?, modified = ? WHERE id = ? AND state = 'open'",
  );
  const findCollection = database.prepare('SELECT number AS id, bytes FROM collections WHERE uid = ? AND name = ?');
  const collectionFilter = 'uid = ?1 AND (?2 IS NULL OR name = ?2)';
  const markDeleted = database.prepare(
    `INSERT INTO deletedCollections (number, uid) SELECT number, uid FROM collections WHERE ${collectionFilter}`,
  );
  const deleteCollection = database.prepare(`DELETE FROM collections WHERE ${collectionFilter}`);
  // Setting `startedAt` to 0 makes the batch count as expired, so the cleaner removes it.
  const discardBatches = database.prepare(
    `UPDATE batches SET state = 'discarded', startedAt = 0
     WHERE uid = ?1 AND (?2 IS NULL OR (state = 'committed' AND collection = ?2))`,
  );
  // A tombstone is marked as expired. The upsert then keeps none of its fields, and the password history ignores it.
  const prepareForRestore = database.prepare(
    "UPDATE records SET expires = iif(?3 = 'tombstones' OR expires <= ?4, 0, NULL) WHERE collection = ?1 AND id = ?2",
  );
  const applyChange = prepareRecordChange(database);
  const batches = createBatches(database, now);
  const fillBatch = prepareBatchUpsert(database);
  const applyNextBatchStep = prepareCommitStep(database);
  const committedUsers = database.prepare("SELECT uid FROM batches WHERE state = 'committed'");
  /**
   * Users who may have a committed batch that is not fully applied. The set saves a query for all other users. It is
   * reliable because this process is the only writer.
   */
  const usersWithPendingCommit = new Set(committedUsers.all().map(({ uid }) => Number(uid)));

  const allocateTimestamp = (uid: number): WriteTimes => {
    const wallClock = now();
    const previous = Number(findUser.get(uid)?.['modified'] ?? -1);
    const modified = Math.max(wallClock, previous + 1);
    upsertUser.run(uid, modified);
    return { wallClock, modified };
  };
  /** Sets the collection's timestamp, and creates the collection if it does not exist. */
  const touchCollection = ({ uid, collection }: UserCollection, modified: number): CollectionRow => {
    const found = findCollection.get(uid, collection) as CollectionRow | undefined;
    if (found === undefined) return { id: insertCollection.run(uid, collection, modified).lastInsertRowid, bytes: 0 };
    updateCollection.run(modified, found.id);
    return found;
  };
  const markBatchCommitted = (uid: number, batch: string, { wallClock, modified }: WriteTimes) => {
    usersWithPendingCommit.add(uid);
    const result = markCommitted.run(wallClock, modified, batch);
    if (result.changes === 0) throw new Error('the batch expired before its commit');
  };
  /**
   * Whether the changes overwrite or delete too many stored bytes for one short transaction. Even a small request can
   * affect 100 stored records of 2.5 MiB each.
   */
  const needsSeveralSteps = (collection: CollectionRow, changes: readonly RecordChange[]) => {
    // A single change cannot be split, and a small collection needs no query to rule it out.
    if (changes.length <= 1 || collection.bytes <= STEP_BYTES) return false;
    const ids = JSON.stringify(changes.map(({ id }) => id));
    const affectedBytes = Number(sumPayloadBytes.get(collection.id, ids)?.['bytes']);
    return affectedBytes > STEP_BYTES;
  };
  const writeChanges = (target: UserCollection, changes: readonly RecordChange[], restoresOver?: Replaced) => {
    const times = allocateTimestamp(target.uid);
    const collection = touchCollection(target, times.modified);
    if (needsSeveralSteps(collection, changes)) {
      const batch = batches.start(target);
      fillBatch(batch, changes);
      markBatchCommitted(target.uid, batch, times);
    } else {
      for (const change of changes) {
        if (restoresOver !== undefined) prepareForRestore.run(collection.id, change.id, restoresOver, times.wallClock);
        applyChange(collection, change, times);
      }
    }
    return times.modified;
  };

  return {
    write: (target, changes, restoresOver) =>
      inTransaction(database, () => writeChanges(target, changes, restoresOver)),
    commitBatch: (target, batch) =>
      inTransaction(database, () => {
        const times = allocateTimestamp(target.uid);
        touchCollection(target, times.modified);
        markBatchCommitted(target.uid, batch, times);
        return times.modified;
      }),
    deleteRecords: (target, ids) =>
      inTransaction(database, () => {
        const collectionExists = findCollection.get(target.uid, target.collection) !== undefined;
        if (!collectionExists) return allocateTimestamp(target.uid).modified;
        // A deletion is expressed as a change with a sentinel ttl, so that it can be stored in a batch like any other.
        const deletions = ids.map((id) => ({ id, payload: undefined, sortindex: undefined, ttl: DELETION_TTL }));
        return writeChanges(target, deletions);
      }),
    deleteCollections: (uid, collection = undefined) =>
      inTransaction(database, () => {
        // The password history's trigger reads the timestamp, so it comes first.
        const { modified } = allocateTimestamp(uid);
        for (const statement of [discardBatches, markDeleted, deleteCollection]) statement.run(uid, collection ?? null);
        return modified;
      }),
    *applyCommittedBatch(uid) {
      if (!usersWithPendingCommit.has(uid)) return;
      // The call returns false once it finds nothing left to apply.
      while (applyNextBatchStep(uid)) yield;
      usersWithPendingCommit.delete(uid);
    },
  };
}

/** Returns a function that inserts, updates or deletes one record. Call it inside a transaction. */
function prepareRecordChange(database: DatabaseSync) {
  // The columns are collection, id, modified, sortindex, expires and payload. `expires` is the wall-clock time (?1)
  // plus the ttl (?6), converted from seconds to hundredths.
  const upsertRecord = database.prepare(upsertSql('VALUES (?2, ?3, ?4, ?5, ?1 + ?6 * 100, ?7)'));
  const deleteRecord = database.prepare('DELETE FROM records WHERE collection = ? AND id = ?');
  return (collection: CollectionRow, change: RecordChange, times: WriteTimes): void => {
    const { id, payload = null, sortindex = null, ttl = null } = change;
    if (ttl === DELETION_TTL) deleteRecord.run(collection.id, id);
    else upsertRecord.run(times.wallClock, collection.id, id, times.modified, sortindex, ttl, payload);
  };
}
