/** Stages a batch's records in MySQL, and copies them to their collection within the committing transaction. */

import { CompiledQuery } from 'kysely';
import type { WriteResult } from '../../../storage/mysql/driver.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import type { RecordChange, UserCollection } from '../ports.ts';
import { type BatchSize, bytesOnDisk } from '../rules.ts';
import { CHUNK_RECORDS, chunksOf, idsOf, query } from './database.ts';
import {
  growthOf,
  NO_GROWTH,
  type Replacement,
  type SizedRecord,
  sizeOf,
  touchedBytes,
  upsertSql,
  type Write,
} from './records.ts';

interface BatchGrowth {
  readonly batch: string;
  readonly target: UserCollection;
  readonly clock: number;
  readonly added: BatchSize;
}

/** Creates the batch if it is new. */
export async function growBatch(transaction: Database, { batch, target, clock, added }: BatchGrowth): Promise<void> {
  await query(
    transaction,
    `insert into batches (id, uid, collection, startedAt, records, bytes, idBytes) values (?) as added
     on duplicate key update records = batches.records + added.records, bytes = batches.bytes + added.bytes,
       idBytes = batches.idBytes + added.idBytes`,
    [[batch, target.uid, target.collection, clock, added.records, added.bytes, added.idBytes]],
  );
}

/** Makes the user's batches unusable, and leaves their records to the cleaner. */
export async function expireBatches(transaction: Database, uid: number): Promise<void> {
  await query(transaction, 'update batches force index (batchesByUser) set startedAt = 0 where uid = ?', [uid]);
}

/**
 * Omitted fields keep their values from the batch's earlier requests.
 * @param staged those of the changed records that the batch already has
 */
export async function stageRecords(
  transaction: Database,
  batch: string,
  changes: readonly RecordChange[],
  staged: readonly SizedRecord[],
): Promise<void> {
  const stagedBytes = new Map(staged.map(({ id, bytes }) => [id, bytes]));
  const merge = (field: string) => `${field} = coalesce(sent.${field}, batchRecords.${field})`;
  for (const chunk of chunksOf(changes, ({ id }) => stagedBytes.get(id) ?? 0))
    await query(
      transaction,
      `insert into batchRecords (batch, id, sortindex, ttl, payload) values ? as sent
       on duplicate key update ${merge('sortindex')}, ${merge('ttl')}, ${merge('payload')}`,
      [chunk.map(({ id, sortindex = null, ttl = null, payload = null }) => [batch, id, sortindex, ttl, payload])],
    );
}

/** Moves the records inside the server, and deletes the batch. @returns the collection's growth */
export async function applyBatch({ transaction, collection, clock, time }: Write, batch: string): Promise<BatchSize> {
  const expires = `${clock} + sent.ttl * 100`;
  const source = `select ?, sent.id, ?, sent.sortindex, ${expires}, sent.payload from batchRecords sent
    where sent.batch = ? and sent.id between ? and ?`;
  let growth = NO_GROWTH;
  for await (const staged of readStaged(transaction, batch, collection)) {
    growth = growthOf(staged, clock, growth);
    for (const ids of chunksOf(staged, touchedBytes).map(idsOf)) {
      const range = [batch, ids[0] ?? '', ids.at(-1) ?? ''];
      const upsert = CompiledQuery.raw(upsertSql(source, { time: '?', expires, clock }), [
        collection,
        time,
        ...range,
        time,
      ]);
      const { numSourceRows }: WriteResult = await transaction.executeQuery<never>(upsert);
      // Fail rather than lose records: devices never resend an acknowledged one.
      if (numSourceRows !== ids.length)
        throw new Error(`MySQL copied ${numSourceRows} of ${ids.length} staged records`);
      await query(transaction, 'delete from batchRecords where batch = ? and id between ? and ?', range);
    }
  }
  await query(transaction, 'delete from batches where id = ?', [batch]);
  return growth;
}

/** Measures what the changes and their batch would free. A record that is in both counts once. */
export async function measureReplaced(
  transaction: Database,
  changes: readonly Replacement[],
  { batch, collection }: { batch: string | undefined; collection: number | null },
): Promise<number> {
  const freed = new Map<string, number>();
  const add = ({ id, newBytes, oldBytes }: Replacement) => {
    if (oldBytes !== null) freed.set(id, newBytes === null ? (freed.get(id) ?? 0) : oldBytes);
  };
  changes.forEach(add);
  if (batch !== undefined && collection !== null)
    for await (const staged of readStaged(transaction, batch, collection)) staged.forEach(add);
  return bytesOnDisk(sizeOf(Array.from(freed, ([id, bytes]) => ({ id, bytes }))));
}

async function* readStaged(transaction: Database, batch: string, collection: number): AsyncGenerator<Replacement[]> {
  let rows: Replacement[] = [];
  do {
    rows = await query<Replacement>(
      transaction,
      `select sent.id, sent.bytes as newBytes, r.bytes as oldBytes, r.expires as oldExpires
       from batchRecords sent left join records r force index (primary) on r.collection = ? and r.id = sent.id
       where sent.batch = ? and sent.id > ? order by sent.id limit ${CHUNK_RECORDS}`,
      [collection, batch, rows.at(-1)?.id ?? ''],
    );
    yield rows;
  } while (rows.length === CHUNK_RECORDS);
}
