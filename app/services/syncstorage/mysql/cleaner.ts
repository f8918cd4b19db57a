/**
 * Removes expired records, deleted collections and expired batches from MySQL in short transactions. Every instance
 * cleans. Each finds candidates without a lock, skips users that are locked, and reads again under the user's lock.
 */

import { isLockConflict } from '../../../storage/mysql/errors.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import { runTransaction } from '../../../storage/sql/unavailable.ts';
import { BATCH_LIFETIME, bytesOnDisk } from '../rules.ts';
import { CHUNK_RECORDS, type Context, chunksOf, idsOf, type Parameter, query } from './database.ts';
import { deleteRecords, type SizedRecord, sizeOf } from './records.ts';

/** The number of deleted collections, and of expired batches, that one step works on. */
const CANDIDATES_MAX = 20;

interface Job {
  readonly uid: number;
  run(transaction: Database): Promise<unknown>;
}

/** Runs one step. @returns whether more work may remain */
export async function clean(context: Context): Promise<boolean> {
  let hasWorked = false;
  for (const job of await findJobs(context))
    if (await context.writeSlots.run(() => tryJob(context, job))) hasWorked = true;
  return hasWorked;
}

/** @returns false if the user or one of their rows is locked */
async function tryJob({ connection }: Context, { uid, run }: Job): Promise<boolean> {
  try {
    return await runTransaction(connection, undefined, async (transaction) => {
      const locked = await query(transaction, 'select uid from users where uid = ? for update skip locked', [uid]);
      if (locked.length === 0) return false;
      await run(transaction);
      return true;
    });
  } catch (error) {
    if (isLockConflict(error)) return false;
    throw error;
  }
}

/** Removes the records of a locked user's deleted collections until `bytes` bytes are freed or none remain. */
export async function reclaim(transaction: Database, uid: number, bytes: number): Promise<void> {
  for (let freed = 0; freed < bytes;) {
    const [deleted] = await query<{ number: number }>(
      transaction,
      'select number from deletedCollections where uid = ? limit 1',
      [uid],
    );
    if (deleted === undefined) return;
    freed += await cleanCollection(transaction, deleted.number);
  }
}

async function findJobs({ connection: { database }, clock }: Context): Promise<readonly Job[]> {
  const expired = await query<{ uid: number; number: number; ids: string[] }>(
    database,
    `select c.uid, c.number, json_arrayagg(r.id) as ids
     from (select collection, id from records force index (recordsByEnd) where expires <= ${clock()} limit ${CHUNK_RECORDS}) r
     straight_join collections c on c.number = r.collection group by c.uid, c.number`,
  );
  const deleted = await query<{ uid: number; number: number }>(
    database,
    `select uid, number from deletedCollections limit ${CANDIDATES_MAX}`,
  );
  const batches = await query<{ uid: number; id: string }>(
    database,
    `select uid, id from batches where startedAt <= ${clock()} - ${BATCH_LIFETIME} limit ${CANDIDATES_MAX}`,
  );
  return [
    ...expired.map(
      ({ uid, number, ids }): Job => ({ uid, run: (locked) => cleanExpired(locked, number, ids, clock()) }),
    ),
    ...deleted.map(({ uid, number }): Job => ({ uid, run: (locked) => cleanCollection(locked, number) })),
    ...batches.map(({ uid, id }): Job => ({ uid, run: (locked) => cleanBatch(locked, id) })),
  ];
}

async function cleanExpired(transaction: Database, collection: number, ids: string[], clock: string): Promise<void> {
  const source = `records force index (primary) where collection = ? and id in (?) and expires <= ${clock}`;
  const { chunk } = await readChunk(transaction, source, [collection, ids]);
  const { records, bytes, idBytes } = await deleteRecords(transaction, collection, chunk);
  await query(
    transaction,
    'update collections set records = records + ?, bytes = bytes + ?, idBytes = idBytes + ? where number = ?',
    [records, bytes, idBytes, collection],
  );
}

/** @returns the bytes freed, measured as for the quota */
async function cleanCollection(transaction: Database, collection: number): Promise<number> {
  const { chunk, isLast } = await readChunk(transaction, 'records where collection = ?', [collection]);
  await deleteRecords(transaction, collection, chunk);
  if (isLast) await query(transaction, 'delete from deletedCollections where number = ?', [collection]);
  return bytesOnDisk(sizeOf(chunk));
}

async function cleanBatch(transaction: Database, batch: string): Promise<void> {
  const { chunk, isLast } = await readChunk(transaction, 'batchRecords where batch = ?', [batch]);
  if (chunk.length > 0)
    await query(transaction, 'delete from batchRecords where batch = ? and id in (?)', [batch, idsOf(chunk)]);
  // A partly removed batch must stay expired, even if the clock is set back.
  await query(transaction, `${isLast ? 'delete from batches' : 'update batches set startedAt = 0'} where id = ?`, [
    batch,
  ]);
}

async function readChunk(transaction: Database, source: string, parameters: Parameter[]) {
  const select = `select id, ifnull(bytes, 0) as bytes from ${source} limit ${CHUNK_RECORDS}`;
  const rows = await query<SizedRecord>(transaction, select, parameters);
  const [chunk = []] = chunksOf(rows, ({ bytes }) => bytes);
  return { chunk, isLast: chunk.length === rows.length && rows.length < CHUNK_RECORDS };
}
