/** Reads a whole Cassandra table from all replicas, in pages with a position that can be stored. */

import type cassandra from 'cassandra-driver';
import { plainRow, type Row } from '../../../app/storage/cassandra/client.ts';

export interface ScannedTable {
  readonly table: string;
  /** The columns of the partition key, separated by commas. */
  readonly key: string;
  readonly columns: string;
}

/** `share` is the part of the token ring that has been read, from 0 to 1. */
export type Scan = (
  table: ScannedTable,
  after: string | undefined,
  rowsMax: number,
) => Promise<{ readonly rows: readonly Row[]; readonly next: string | undefined; readonly share: number }>;

const MIN_TOKEN = -(2n ** 63n);
const MAX_TOKEN = 2n ** 63n - 1n;
const RING_SIZE = 2n ** 64n;
/** The narrowest token range. A table then needs at least 65,536 queries. */
const MIN_SPAN = 2n ** 48n;
const CONSISTENCY_ALL = 0x5;

/**
 * A query fails if it passes too many tombstones, and tables with short TTLs consist mostly of them. After a failure,
 * the scan therefore continues in narrower token ranges.
 */
export function createScan(client: Pick<cassandra.Client, 'execute'>): Scan {
  return async ({ table, key, columns }, after, fetchSize) => {
    const [start = MIN_TOKEN, lastSpan = RING_SIZE, pageState] = after?.split(' ') ?? [];
    const cql = `SELECT ${columns}, CAST(token(${key}) AS text) AS ring_token FROM ${table}
      WHERE token(${key}) >= ? AND token(${key}) <= ?`;
    const options = { prepare: true, consistency: CONSISTENCY_ALL, fetchSize, ...(pageState ? { pageState } : {}) };
    for (let span = BigInt(lastSpan); ; span /= 16n) {
      const end = BigInt(start) + span < MAX_TOKEN ? BigInt(start) + span : MAX_TOKEN;
      const result = await client.execute(cql, [String(start), String(end)], options).catch((cause: unknown) => {
        if (span <= MIN_SPAN) throw new Error(`${table} cannot be read from all replicas`, { cause });
      });
      if (result !== undefined) return toPage(result, { start: BigInt(start), end, span });
    }
  };
}

function toPage(result: cassandra.types.ResultSet, { start, end, span }: Record<'start' | 'end' | 'span', bigint>) {
  const rows = result.rows.map(plainRow);
  const reached = result.pageState ? BigInt(String(rows.at(-1)?.['ring_token'] ?? start)) : end + 1n;
  const next = reached > MAX_TOKEN ? undefined : `${reached} ${span} ${result.pageState ?? ''}`;
  return { rows, next, share: Number(reached - MIN_TOKEN) / Number(RING_SIZE) };
}
