/** Runs SQL operations and transactions, and converts driver errors to StoreUnavailable. */

import type { Transaction } from 'kysely';
import { StoreUnavailable } from '../errors.ts';
import type { Lock, SqlConnection } from './dialect/dialect.ts';
import type { Tables } from './schema.ts';

/** Explicit locks prevent most deadlocks, but MySQL's locks on index entries can still cause one. */
export const DEADLOCK_RETRIES = 4;

/** Runs a store operation. Any error is rethrown as StoreUnavailable, with the original as its cause. */
export async function withStoreErrors<Value>(operation: () => Promise<Value>): Promise<Value> {
  try {
    return await operation();
  } catch (cause) {
    if (cause instanceof StoreUnavailable) throw cause;
    throw new StoreUnavailable('a SQL store operation failed', { cause });
  }
}

type Work<Value> = (transaction: Transaction<Tables>) => Promise<Value>;

/** Runs `work` in a transaction that first takes the lock, if any. After a deadlock, `work` runs again. */
export async function runTransaction<Value>(
  connection: SqlConnection,
  lock: Lock | undefined,
  work: Work<Value>,
): Promise<Value> {
  for (let retries = 0; ; retries += 1) {
    try {
      return await connection.database.transaction().execute(async (transaction) => {
        if (lock !== undefined) await connection.lock(transaction, lock);
        return work(transaction);
      });
    } catch (error) {
      if (retries === DEADLOCK_RETRIES || !connection.isDeadlock(error)) throw error;
    }
  }
}

/** Combines {@link runTransaction} and {@link withStoreErrors} for a connection. */
export function createTransactionRunner(connection: SqlConnection): {
  inTransaction<Value>(work: Work<Value>): Promise<Value>;
  withLock<Value>(lock: Lock, work: Work<Value>): Promise<Value>;
} {
  return {
    inTransaction: (work) => withStoreErrors(() => runTransaction(connection, undefined, work)),
    withLock: (lock, work) => withStoreErrors(() => runTransaction(connection, lock, work)),
  };
}
