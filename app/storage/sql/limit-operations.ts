/** Rate limit counters in a SQL store. */

import type { AccountStore } from '../ports.ts';
import type { LimitRecord } from '../records.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import { lazily } from './reader.ts';
import type { Database } from './schema.ts';
import { runTransaction, withStoreErrors } from './unavailable.ts';

export function createLimitOperations({ connection }: SqlStoreContext): Pick<AccountStore, 'changeLimit'> {
  const limitByKey = lazily(() => connection.prepareFirst(limitQuery(connection.database, '').compile()));
  return {
    changeLimit: (limitKey, { now, change }) =>
      withStoreErrors(async () => {
        const apply = (stored: LimitRecord | undefined) =>
          change(stored !== undefined && stored.expiresAt > now ? stored : undefined);
        // Most calls only read the counter, which needs no transaction.
        const seen = await limitByKey()([limitKey]);
        if (apply(seen) === seen) return seen;
        return runTransaction(connection, ['limit', limitKey], async (transaction) => {
          const stored = await limitQuery(transaction, limitKey).executeTakeFirst();
          const changed = apply(stored);
          if (changed !== stored) await replaceLimit(transaction, limitKey, changed);
          return changed;
        });
      }),
  };
}

function limitQuery(database: Database, limitKey: string) {
  return database
    .selectFrom('limits')
    .select(['hits', 'windowStartedAt', 'blockedUntil', 'expiresAt'])
    .where('limitKey', '=', limitKey);
}

async function replaceLimit(database: Database, limitKey: string, record: LimitRecord | undefined): Promise<void> {
  if (record === undefined) {
    await database.deleteFrom('limits').where('limitKey', '=', limitKey).execute();
    return;
  }
  await database
    .insertInto('limits')
    .values({ ...record, limitKey })
    .onConflict((conflict) => conflict.column('limitKey').doUpdateSet({ ...record }))
    .execute();
}
