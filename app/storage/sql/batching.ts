/**
 * Combines the lookups or inserts of one event loop iteration into one statement. On a database server, the round trip
 * costs several times as much CPU time as reading or writing a row. SQLite runs in this process, and is not batched.
 */

import type { CompiledQuery } from 'kysely';
import { withTimeout } from '../../platform/concurrency/bounded-calls.ts';
import type { SqlConnection } from './dialect/dialect.ts';

/** Lookups are padded to a power of two, so a connection prepares at most six statements for each query. */
const BATCH_SIZE_MAX = 32;

interface BatchOptions {
  /**
   * How long a batch keeps collecting items while the previous one runs. This makes batches grow with the load, and the
   * limit keeps one stalled connection from delaying all callers.
   * @default 0
   */
  readonly maxWaitMs?: number;
}

interface QueryOptions<Row> extends BatchOptions {
  /** Builds the query for a list of keys, which must be its only parameters. */
  readonly query: (keys: readonly string[]) => CompiledQuery<Row>;
}

interface LookupOptions<Row> extends QueryOptions<Row> {
  readonly keyOf: (row: Row) => string;
}

/** Like {@link createBatchedQuery}, for a query that has at most one row for each key. */
export function createBatchedLookup<Row>(
  connection: SqlConnection,
  { keyOf, ...options }: LookupOptions<Row>,
): (key: string) => Promise<Row | undefined> {
  if (connection.dialect === 'sqlite') {
    const read = connection.prepareFirst(options.query(['']));
    return (key) => read([key]);
  }
  const readBatch = createBatchedQuery(connection, options);
  return async (key) => (await readBatch(key)).find((row) => keyOf(row) === key);
}

/**
 * A call never joins a query that was already sent, so it sees every write that committed before the call.
 * @returns a function that resolves to the rows of all keys in its batch
 */
export function createBatchedQuery<Row>(
  connection: SqlConnection,
  { query, ...options }: QueryOptions<Row>,
): (key: string) => Promise<readonly Row[]> {
  const statements: ((keys: readonly string[]) => Promise<readonly Row[]>)[] = [];
  const read = (keys: string[]) => {
    const exponent = Math.ceil(Math.log2(keys.length));
    while (keys.length < 2 ** exponent) keys.push(keys[0] as string);
    statements[exponent] ??= connection.prepareAll(query(keys));
    return statements[exponent](keys);
  };
  return connection.dialect === 'sqlite' ? (key) => read([key]) : batched(read, options);
}

/** Returns a function that adds an item to the current batch, and resolves to the result of that whole batch. */
export function batched<Item, Result>(
  run: (items: Item[]) => Promise<Result>,
  { maxWaitMs = 0 }: BatchOptions = {},
): (item: Item) => Promise<Result> {
  let batch: { readonly items: Item[]; readonly result: Promise<Result> } | undefined;
  let running: Promise<Result> | undefined;
  const runLater = async (items: Item[]) => {
    if (running !== undefined && maxWaitMs > 0) await withTimeout(running, maxWaitMs).catch(() => undefined);
    await new Promise((resolve) => setImmediate(resolve));
    if (batch?.items === items) batch = undefined;
    const result = run(items);
    running = result;
    try {
      return await result;
    } finally {
      if (running === result) running = undefined;
    }
  };
  return (item) => {
    if (batch === undefined || batch.items.length === BATCH_SIZE_MAX) {
      const items: Item[] = [];
      batch = { items, result: runLater(items) };
    }
    batch.items.push(item);
    return batch.result;
  };
}
