/** Statements that change a collection's records, and the resulting change in its size. They need the user's lock. */

import type { Database } from '../../../storage/sql/schema.ts';
import type { RecordChange } from '../ports.ts';
import { type BatchSize, extraIdBytes } from '../rules.ts';
import { chunksOf, execute, idsOf, query } from './database.ts';

export const NO_GROWTH: BatchSize = { records: 0, bytes: 0, idBytes: 0 };

export interface SizedRecord {
  readonly id: string;
  /** The size of the payload. */
  readonly bytes: number;
}

/** A change, and the stored record that it applies to. */
export interface Replacement {
  readonly id: string;
  /** Null if the change has no payload. */
  readonly newBytes: number | null;
  /** Null if there is no stored record. */
  readonly oldBytes: number | null;
  readonly oldExpires: number | null;
}

export interface Write {
  readonly transaction: Database;
  /** The collection's number. */
  readonly collection: number;
  /** The database's time, from which expiry is computed. */
  readonly clock: number;
  /** The write's timestamp, which is later than all of the user's earlier writes. */
  readonly time: number;
}

export interface RecordsWrite extends Pick<Write, 'collection' | 'time'> {
  readonly changes: readonly RecordChange[];
}

export interface FinishedWrite extends Pick<Write, 'collection' | 'time'> {
  readonly growth: BatchSize;
}

/**
 * Builds the upsert of records. Omitted fields keep their values unless the record has expired, and a change of only the
 * ttl keeps `modified`. `expires` is assigned last, because MySQL's assignments see the earlier ones.
 * @param source yields the inserted columns from a table named `sent`
 * @param time the write's timestamp
 * @param expires the new expiry time
 */
export function upsertSql(
  source: string,
  { time, expires, clock }: { time: string; expires: string; clock: number },
): string {
  const isLive = `(records.expires is null or records.expires > ${clock})`;
  const merge = (field: string, sent = `sent.${field}`) =>
    `records.${field} = coalesce(${sent}, if(${isLive}, records.${field}, null))`;
  return `insert into records (collection, id, modified, sortindex, expires, payload) ${source} on duplicate key update
    records.modified = if(sent.payload is null and sent.sortindex is null and ${isLive}, records.modified, ${time}),
    ${merge('payload')}, ${merge('sortindex')}, ${merge('expires', expires)}`;
}

/** @returns the collection's growth */
export async function writeRecords(write: Write, changes: readonly (RecordChange & Replacement)[]): Promise<BatchSize> {
  const { transaction, collection, clock, time } = write;
  for (const chunk of chunksOf(changes, touchedBytes))
    await upsertRecords(transaction, clock, [{ collection, time, changes: chunk }]);
  return growthOf(changes, clock);
}

/** Stores the changes of several collections with one statement. */
export async function upsertRecords(
  transaction: Database,
  clock: number,
  writes: readonly RecordsWrite[],
): Promise<void> {
  const rows = writes.flatMap(({ collection, time, changes }) =>
    changes.map(({ id, sortindex = null, ttl, payload = null }) => {
      const expires = ttl === undefined ? null : clock + ttl * 100;
      return [collection, id, time, sortindex, expires, payload];
    }),
  );
  const upsert = upsertSql('values ? as sent', { time: 'sent.modified', expires: 'sent.expires', clock });
  await query(transaction, upsert, [rows]);
}

/** Updates the timestamps and sizes of collections that each belong to another user. */
export async function finishWrites(transaction: Database, writes: readonly FinishedWrite[]): Promise<void> {
  const rows = writes.map(({ collection, time, growth }) => [
    collection,
    time,
    growth.records,
    growth.bytes,
    growth.idBytes,
  ]);
  await execute(
    transaction,
    `update json_table(?, '$[*]' columns (number bigint path '$[0]', time bigint path '$[1]',
         records bigint path '$[2]', bytes bigint path '$[3]', idBytes bigint path '$[4]')) sent
       straight_join collections c force index (number) on c.number = sent.number
       straight_join users u force index (primary) on u.uid = c.uid
     set u.modified = sent.time, c.modified = sent.time, c.records = c.records + sent.records,
       c.bytes = c.bytes + sent.bytes, c.idBytes = c.idBytes + sent.idBytes`,
    [JSON.stringify(rows)],
  );
}

/** @returns the collection's growth, which is negative */
export async function deleteRecords(
  transaction: Database,
  collection: number,
  stored: readonly SizedRecord[],
): Promise<BatchSize> {
  for (const chunk of chunksOf(stored, ({ bytes }) => bytes))
    await query(transaction, 'delete from records where collection = ? and id in (?)', [collection, idsOf(chunk)]);
  const { records, bytes, idBytes } = sizeOf(stored);
  return { records: -records, bytes: -bytes, idBytes: -idBytes };
}

export function sizeOf(records: readonly SizedRecord[]): BatchSize {
  return {
    records: records.length,
    bytes: records.reduce((sum, { bytes }) => sum + bytes, 0),
    idBytes: records.reduce((sum, { id }) => sum + extraIdBytes(id), 0),
  };
}

/** Adds the effect of {@link upsertSql} to `earlier`. */
export function growthOf(changes: readonly Replacement[], clock: number, earlier = NO_GROWTH): BatchSize {
  const growth = { ...earlier };
  for (const { id, newBytes, oldBytes, oldExpires } of changes) {
    const isExpired = oldExpires !== null && oldExpires <= clock;
    if (newBytes !== null || isExpired) growth.bytes += (newBytes ?? 0) - (oldBytes ?? 0);
    if (oldBytes !== null) continue;
    growth.records += 1;
    growth.idBytes += extraIdBytes(id);
  }
  return growth;
}

export function touchedBytes({ newBytes, oldBytes }: Replacement): number {
  return (newBytes ?? 0) + (oldBytes ?? 0);
}
