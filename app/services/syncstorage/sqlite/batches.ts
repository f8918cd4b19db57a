/**
 * Sync batch uploads, which span several requests and stay invisible until they are committed. A batch's states are:
 * - `open`: the batch accepts records and can be committed.
 * - `filling`: one request's records are being added in several transactions. An interruption leaves the batch
 * unusable.
 * - `committed`: the records are being copied into their collection (see commits.ts).
 * - `discarded`: the background cleaner is deleting the batch.
 */

import type { DatabaseSync } from 'node:sqlite';
import { INTERNAL_LIMITS } from '../limits.ts';
import type { RecordChange, UserCollection } from '../ports.ts';
import { BATCH_LIFETIME, type BatchSize, newBatchId, sizeOfChanges } from '../rules.ts';
import { inTransaction, rowsForOneStep, type Steps } from './steps.ts';

export interface Batches {
  start(target: UserCollection): string;
  /** Counts the user's batches. Up to `userBatches` discarded ones are exempt, which bounds the cleaner's backlog. */
  count(uid: number): number;
  /** @returns undefined if the batch is unknown, committed or expired, or belongs to another user or collection */
  sizeOf(batch: string, target: UserCollection): BatchSize | undefined;
  /** Adds changes. Omitted fields keep their earlier values. @throws if the batch is discarded meanwhile */
  add(batch: string, changes: readonly RecordChange[]): Steps;
}

/** @param now hundredths of a second since the epoch */
export function createBatches(database: DatabaseSync, now: () => number): Batches {
  const insertBatch = database.prepare(
    'INSERT INTO batches (id, uid, collection, startedAt, records, bytes) VALUES (?, ?, ?, ?, 0, 0)',
  );
  const countBatches = database.prepare(
    `SELECT max(total(state != 'discarded'), count(*) - ${INTERNAL_LIMITS.userBatches}) AS count FROM batches WHERE uid = ?`,
  );
  const findBatch = database.prepare(
    "SELECT records, bytes, idBytes FROM batches WHERE id = ? AND uid = ? AND collection = ? AND startedAt > ? AND state = 'open'",
  );
  const growBatch = database.prepare(
    `UPDATE batches SET records = records + ?, bytes = bytes + ?, idBytes = idBytes + ?, state = ?
     WHERE id = ? AND state IN ('open', 'filling')`,
  );
  const selectExistingSizes = database.prepare(
    'SELECT id, octet_length(payload) AS bytes FROM batchRecords WHERE batch = ? AND id IN (SELECT value FROM json_each(?))',
  );
  const upsertChanges = prepareBatchUpsert(database);
  const addStep = (batch: string, changes: readonly RecordChange[], isLast: boolean) => {
    const { records, bytes, idBytes } = sizeOfChanges(changes);
    if (growBatch.run(records, bytes, idBytes, isLast ? 'open' : 'filling', batch).changes === 0)
      throw new Error('the batch expired while records were added to it');
    upsertChanges(batch, changes);
  };
  return {
    start: ({ uid, collection }) => {
      const id = newBatchId();
      insertBatch.run(id, uid, collection, now());
      return id;
    },
    count: (uid) => Number(countBatches.get(uid)?.['count']),
    sizeOf: (batch, { uid, collection }) =>
      findBatch.get(batch, uid, collection, now() - BATCH_LIFETIME) as BatchSize | undefined,
    *add(batch, changes) {
      // Size each transaction by the existing payloads that it rewrites. Even a small request is slow if it updates
      // large records in the batch.
      const existing = selectExistingSizes.all(batch, JSON.stringify(changes.map(({ id }) => id)));
      const sizes = new Map(existing.map(({ id, bytes }) => [id, Number(bytes)]));
      const remaining = changes.map((change) => ({ change, bytes: sizes.get(change.id) ?? 0 }));
      while (remaining.length > 0) {
        const step = remaining.splice(0, rowsForOneStep(remaining).length).map(({ change }) => change);
        inTransaction(database, () => addStep(batch, step, remaining.length === 0));
        if (remaining.length > 0) yield;
      }
    },
  };
}

/** Returns a function that upserts changes into a batch, preserving omitted fields. Call it inside a transaction. */
export function prepareBatchUpsert(database: DatabaseSync): (batch: string, changes: readonly RecordChange[]) => void {
  const keepIfOmitted = (field: string) => `${field} = coalesce(excluded.${field}, batchRecords.${field})`;
  const insertRecord = database.prepare(
    `INSERT INTO batchRecords (batch, id, sortindex, ttl, payload) VALUES (?, ?, ?, ?, ?)
     ON CONFLICT (batch, id) DO UPDATE SET ${['sortindex', 'ttl', 'payload'].map(keepIfOmitted).join(', ')}`,
  );
  return (batch, changes) => {
    for (const { id, payload = null, sortindex = null, ttl = null } of changes)
      insertRecord.run(batch, id, sortindex, ttl, payload);
  };
}
