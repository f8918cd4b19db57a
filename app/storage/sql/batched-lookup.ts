/**
 * Combines the lookups of one event loop iteration into one query. On a database server, the round trip costs several
 * times as much CPU time as reading a row by its key.
 */

import type { CompiledQuery } from 'kysely';
import type { SqlConnection } from './dialect/dialect.ts';

/** Batches are padded to a power of two, so a connection prepares at most six statements. */
const BATCH_SIZE_MAX = 32;

interface LookupOptions<Row> {
  /** Builds the query for a list of keys, which must be its only parameters. */
  readonly query: (keys: readonly string[]) => CompiledQuery<Row>;
  readonly keyOf: (row: Row) => string;
}

/** A lookup never joins a query that was already sent, so it sees every write that committed before the call. */
export function createBatchedLookup<Row>(
  connection: Pick<SqlConnection, 'prepareAll'>,
  { query, keyOf }: LookupOptions<Row>,
): (key: string) => Promise<Row | undefined> {
  const statements: ((keys: readonly string[]) => Promise<readonly Row[]>)[] = [];
  let batch: { readonly keys: string[]; readonly rows: Promise<readonly Row[]> } | undefined;

  const read = async (keys: string[]) => {
    await new Promise((resolve) => setImmediate(resolve));
    if (batch?.keys === keys) batch = undefined;
    const exponent = Math.ceil(Math.log2(keys.length));
    while (keys.length < 2 ** exponent) keys.push(keys[0] as string);
    statements[exponent] ??= connection.prepareAll(query(keys));
    return statements[exponent](keys);
  };
  return async (key) => {
    if (batch === undefined || batch.keys.length === BATCH_SIZE_MAX) {
      const keys: string[] = [];
      batch = { keys, rows: read(keys) };
    }
    batch.keys.push(key);
    return (await batch.rows).find((row) => keyOf(row) === key);
  };
}
