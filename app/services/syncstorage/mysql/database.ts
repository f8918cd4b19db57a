/** What the MySQL store's operations share: their context, statements, and the size of a statement. */

import { CompiledQuery } from 'kysely';
import type { WorkQueue } from '../../../platform/concurrency/work-queue.ts';
import type { Log } from '../../../platform/log/log.ts';
import type { PreparedQuery } from '../../../storage/mysql/driver.ts';
import type { SqlConnection } from '../../../storage/sql/dialect/dialect.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import { ESSENTIAL_COLLECTIONS, ID_BYTE_COST, RECORD_OVERHEAD_BYTES } from '../rules.ts';
import type { WriteSlots } from './write-slots.ts';

/** These two limits keep a statement that copies or deletes records far below its timeout. */
export const CHUNK_RECORDS = 1000;
const CHUNK_BYTES = 8_388_608;
/**
 * More payload than this passes through `largeReads` or `largeWrites`. The exception is a shared upload, of at most 2 MB
 * per connection, which must not hold its users' locks behind another user's large upload.
 */
export const LARGE_BYTES = 262_144;

const DISK_BYTES = `ifnull(sum(bytes + records * ${RECORD_OVERHEAD_BYTES} + idBytes * ${ID_BYTE_COST}), 0)`;

/** The quota usage of the user `u`. @param locking a clause such as `for share` */
export function storedBytesSql(locking = ''): string {
  const sumOf = (table: string, index: string) =>
    `(select ${DISK_BYTES} from ${table} force index (${index}) where uid = u.uid ${locking})`;
  return `${sumOf('collections', 'primary')} + ${sumOf('batches', 'batchesByUser')}`;
}

/** The part of a user's quota usage that belongs to the essential collections. */
export async function readEssentialBytes(database: Database, uid: number): Promise<number> {
  const [row] = await query<{ bytes: number }>(
    database,
    `select (select ${DISK_BYTES} from collections where uid = ? and name in (?))
       + (select ${DISK_BYTES} from batches force index (batchesByUser) where uid = ? and collection in (?)) as bytes`,
    [uid, ESSENTIAL_COLLECTIONS, uid, ESSENTIAL_COLLECTIONS],
  );
  return row?.bytes ?? 0;
}

export interface Context {
  readonly connection: SqlConnection;
  readonly writeSlots: WriteSlots;
  readonly quotaBytes: number | undefined;
  readonly log: Log;
  /** A SQL expression for the current time, in hundredths of a second since the epoch. */
  readonly clock: () => string;
  /**
   * The driver makes several copies of a payload, which admission control does not count, so few large statements run
   * at once. One queue would deadlock: a read holds its place while it waits for a connection, and a write the reverse.
   */
  readonly largeReads: WorkQueue;
  readonly largeWrites: WorkQueue;
}

type Value = string | number | null;
/** The driver expands an array to a list, and an array of arrays to rows. */
export type Parameter = Value | readonly Value[] | readonly (readonly Value[])[];

/** Skips kysely's query builder, which would allocate several nodes for each of an upload's 600 values. */
export async function query<Row>(database: Database, text: string, parameters: Parameter[] = []): Promise<Row[]> {
  return (await database.executeQuery<Row>(CompiledQuery.raw(text, parameters))).rows;
}

/** Like {@link query}, for a {@link prepared} statement. */
export async function execute<Row>(database: Database, text: string, parameters: Parameter[]): Promise<Row[]> {
  return (await database.executeQuery<Row>(prepared(text, parameters))).rows;
}

/**
 * A statement that the server prepares once per connection. Use it only for frequent texts that embed no value and
 * have no list. A connection prepares up to 16: six for `info/collections`, six for lists and four for uploads. With
 * 17, the largest cluster's 1,000 connections would reach `max_prepared_stmt_count`.
 */
export function prepared<Row>(text: string, parameters: Parameter[]): PreparedQuery<Row> {
  return { ...CompiledQuery.raw(text, parameters), isPrepared: true };
}

/** Splits rows into non-empty groups whose payloads one statement can process. */
export function chunksOf<Row>(rows: readonly Row[], bytesOf: (row: Row) => number): Row[][] {
  const chunks: Row[][] = [];
  let bytes = CHUNK_BYTES;
  for (const row of rows) {
    if (bytes >= CHUNK_BYTES) {
      chunks.push([]);
      bytes = 0;
    }
    chunks.at(-1)?.push(row);
    bytes += bytesOf(row);
  }
  return chunks;
}

export function idsOf(rows: readonly { readonly id: string }[]): string[] {
  return rows.map(({ id }) => id);
}
