/** Statements that change a collection's records, and the resulting change in its size. They need the user's lock. */

import type { Database } from '../../../storage/sql/schema.ts';
import type { RecordChange } from '../ports.ts';
import { type BatchSize, extraIdBytes } from '../rules.ts';
import { chunksOf, idsOf, query } from './database.ts';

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

/**
 * Builds the upsert of records. Omitted fields keep their values unless the record has expired, and a change of only the
 * ttl keeps `modified`. `expires` is assigned last, because MySQL's assignments see the earlier ones.
 * Its last parameter is the write's timestamp.
 * @param source yields the inserted columns from a table named `sent`
 * @param expires the new expiry time
 */
export function upsertSql(source: string, { expires, clock }: { expires: string; clock: number }): string {
  const isLive = `(records.expires is null or records.expires > ${clock})`;
  const merge = (field: string, sent = `sent.${field}`) =>
    `records.${field} = coalesce(${sent}, if(${isLive}, records.${field}, null))`;
  return `insert into records (collection, id, modified, sortindex, expires, payload) ${source} on duplicate key update
    records.modified = if(sent.payload is null and sent.sortindex is null and ${isLive}, records.modified, ?),
    ${merge('payload')}, ${merge('sortindex')}, ${merge('expires', expires)}`;
}

/** @returns the collection's growth */
export async function writeRecords(write: Write, changes: readonly (RecordChange & Replacement)[]): Promise<BatchSize> {
  const { transaction, collection, clock, time } = write;
  const upsert = upsertSql('values ? as sent', { expires: 'sent.expires', clock });
  for (const chunk of chunksOf(changes, touchedBytes)) {
    const rows = chunk.map(({ id, sortindex = null, ttl, payload = null }) => {
      const expires = ttl === undefined ? null : clock + ttl * 100;
      return [collection, id, time, sortindex, expires, payload];
    });
    await query(transaction, upsert, [rows, time]);
  }
  return growthOf(changes, clock);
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
