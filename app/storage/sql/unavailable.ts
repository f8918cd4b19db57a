/** Converts SQL driver errors to StoreUnavailable. */

import type { Transaction } from 'kysely';
import { StoreUnavailable } from '../errors.ts';
import type { Database, Tables } from './schema.ts';

/** Runs a store operation. Any error is rethrown as StoreUnavailable, with the original as its cause. */
export async function storeStep<Value>(step: () => Promise<Value>): Promise<Value> {
  try {
    return await step();
  } catch (cause) {
    if (cause instanceof StoreUnavailable) throw cause;
    throw new StoreUnavailable('a SQL store operation failed', { cause });
  }
}

/** Creates a function that runs a callback in a transaction, and converts errors like {@link storeStep}. */
export function transactionsOf(
  database: Database,
): <Value>(steps: (transaction: Transaction<Tables>) => Promise<Value>) => Promise<Value> {
  return (steps) => storeStep(() => database.transaction().execute(steps));
}
