/** Inserts load test accounts into MySQL. Each batch is one transaction, so the service can keep running. */

import { accountRow } from '../../storage/sql/account-operations.ts';
import type { SqlConnection } from '../../storage/sql/dialect/dialect.ts';
import type { Database } from '../../storage/sql/schema.ts';
import { createTransactionRunner } from '../../storage/sql/unavailable.ts';
import type { SeedTarget } from './seed.ts';

export function createMysqlTarget(connection: SqlConnection, close = connection.close): SeedTarget {
  const { withLock } = createTransactionRunner(connection);
  return {
    maxBatchSize: 1024,
    readCount: (key) => readCount(connection.database, key),
    insert: (batch, { key, count }) =>
      withLock(['limit', key], async (transaction) => {
        // The count commits with its accounts, so it shows which of them an earlier attempt has inserted.
        const missing = count - (await readCount(transaction, key));
        if (missing <= 0) return;
        const rows = batch.slice(-missing);
        await transaction
          .insertInto('accounts')
          .values(rows.map(({ account }) => accountRow(account)))
          .execute();
        await transaction
          .insertInto('sessions')
          .values(rows.map(({ session }) => session))
          .execute();
        await transaction
          .insertInto('devices')
          .values(rows.map(({ device }) => device))
          .execute();
        await transaction
          .replaceInto('limits')
          .values({
            limitKey: key,
            hits: count,
            windowStartedAt: 0,
            blockedUntil: 0,
            expiresAt: Number.MAX_SAFE_INTEGER,
          })
          .execute();
      }),
    close,
  };
}

/** The number of seeded accounts is stored in the rate limit table, as a counter that never expires. */
async function readCount(database: Database, key: string): Promise<number> {
  return (await database.selectFrom('limits').select('hits').where('limitKey', '=', key).executeTakeFirst())?.hits ?? 0;
}
