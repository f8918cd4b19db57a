/** Session and one-time token operations in a SQL store. */

import type { AccountStore } from '../ports.ts';
import { isReplacedByNext } from '../records.ts';
import { createBatchedInsert } from './batched-insert.ts';
import { deleteDevice, revokeSession } from './device-operations.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import { createTransactionRunner, withStoreErrors } from './unavailable.ts';

type TokenOperations = Pick<
  AccountStore,
  | 'createSession'
  | 'countSessions'
  | 'touchSession'
  | 'killSession'
  | 'createOneTimeToken'
  | 'newestForgotTokenAt'
  | 'takeOneTimeToken'
  | 'spendTry'
>;

export function createTokenOperations(context: SqlStoreContext): TokenOperations {
  const { database } = context.connection;
  const { inTransaction, withLock } = createTransactionRunner(context.connection);
  const insertSession = createBatchedInsert(context, 'sessions');
  const insertToken = createBatchedInsert(context, 'oneTimeTokens');
  return {
    createSession: ({ passwordOnlyAt, ...row }, { events }) => withStoreErrors(() => insertSession({ row, events })),

    countSessions: ({ uid }) =>
      withStoreErrors(async () => {
        const { count } = await database
          .selectFrom('sessions')
          .select(({ fn }) => fn.countAll<number>().as('count'))
          .where('uid', '=', uid)
          .where('deadAt', 'is', null)
          .executeTakeFirstOrThrow();
        return count;
      }),

    touchSession: (storedId, usage) =>
      withStoreErrors(async () => {
        await database
          .updateTable('sessions')
          .set(usage)
          .where('storedId', '=', storedId)
          .where('deadAt', 'is', null)
          .where('lastAccessAt', '<=', usage.lastAccessAt)
          .execute();
      }),

    killSession: (storedId, { deadAt }) =>
      inTransaction(async (transaction) => {
        const session = await transaction
          .selectFrom('sessions')
          .select('uid')
          .where('storedId', '=', storedId)
          .executeTakeFirst();
        if (session === undefined) return;
        await context.connection.lock(transaction, ['account', session.uid]);
        await revokeSession(transaction, context, { uid: session.uid, storedId, deadAt });
        const device = await transaction
          .selectFrom('devices')
          .select(['uid', 'id'])
          .where('sessionStoredId', '=', storedId)
          .executeTakeFirst();
        if (device !== undefined) await deleteDevice(transaction, device);
      }),

    createOneTimeToken: (token) => {
      if (!isReplacedByNext(token.kind)) return withStoreErrors(() => insertToken({ row: token, events: [] }));
      return withLock(['account', token.uid], async (transaction) => {
        await transaction
          .updateTable('oneTimeTokens')
          .set({ deadAt: token.createdAt })
          .where('uid', '=', token.uid)
          .where('kind', '=', token.kind)
          .where('deadAt', 'is', null)
          .execute();
        await transaction.insertInto('oneTimeTokens').values(token).execute();
      });
    },

    newestForgotTokenAt: ({ uid, generation }) =>
      withStoreErrors(async () => {
        const token = await database
          .selectFrom('oneTimeTokens')
          .select('createdAt')
          .where('uid', '=', uid)
          .where('kind', '=', 'passwordForgotToken')
          .where('deadAt', 'is', null)
          .where('generation', '=', generation)
          .orderBy('createdAt', 'desc')
          .limit(1)
          .executeTakeFirst();
        return token?.createdAt ?? null;
      }),

    takeOneTimeToken: (kind, storedId, { deadAt }) =>
      withStoreErrors(async () => {
        const { numUpdatedRows } = await database
          .updateTable('oneTimeTokens')
          .set({ deadAt })
          .where('storedId', '=', storedId)
          .where('kind', '=', kind)
          .where('deadAt', 'is', null)
          .executeTakeFirst();
        return numUpdatedRows === 1n;
      }),

    spendTry: (storedId) =>
      inTransaction(async (transaction) => {
        // Decrement in SQL, so that two concurrent guesses cannot count as one.
        await transaction
          .updateTable('oneTimeTokens')
          .set(({ eb }) => ({ triesLeft: eb('triesLeft', '-', 1) }))
          .where('storedId', '=', storedId)
          .where('deadAt', 'is', null)
          .where('triesLeft', '>', 0)
          .execute();
        return transaction
          .selectFrom('oneTimeTokens')
          .select('triesLeft')
          .where('storedId', '=', storedId)
          .where('kind', '=', 'passwordForgotToken')
          .where('deadAt', 'is', null)
          .executeTakeFirst();
      }),
  };
}
