/** Converts SQL driver errors to StoreUnavailable. */

import type { Transaction } from 'kysely';
import { StoreUnavailable } from '../errors.ts';
import type { Database, Tables } from './schema.ts';

/** Runs a store operation. Any error is rethrown as StoreUnavailable, with the original as its cause. */
export async function withStoreErrors<Value>(operation: () => Promise<Value>): Promise<Value> {
  try {
    return await operation();
  } catch (cause) {
    if (cause instanceof StoreUnavailable) throw cause;
    throw new StoreUnavailable('a SQL store operation failed', { cause });
  }
}

/** Creates a function that runs a callback in a transaction, and converts errors like {@link withStoreErrors}. */
export function createTransactionRunner(
  database: Database,
): <Value>(work: (transaction: Transaction<Tables>) => Promise<Value>) => Promise<Value> {
  return (work) => withStoreErrors(() => database.transaction().execute(work));
}
