/** Changes an account's email address in a SQL store. */

import type { Transaction } from 'kysely';
import type { AccountStore, EmailChange } from '../ports.ts';
import { revokeOneTimeTokens, softDeleteAccount } from './account-operations.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import { appendEvents } from './events.ts';
import type { Tables } from './schema.ts';
import { runTransaction, withStoreErrors } from './unavailable.ts';

export function createEmailChangeOperations(
  context: SqlStoreContext,
): Pick<AccountStore, 'canChangeEmail' | 'changeEmail'> {
  const { connection } = context;
  return {
    canChangeEmail: async () => true,
    changeEmail: ({ uid }, change) =>
      withStoreErrors(async () => {
        try {
          return await runTransaction(connection, ['account', uid], (transaction) =>
            applyChange(context, transaction, { uid, ...change }),
          );
        } catch (error) {
          if (connection.isUniqueViolation(error)) return 'email-taken';
          throw error;
        }
      }),
  };
}

async function applyChange(
  context: SqlStoreContext,
  transaction: Transaction<Tables>,
  { uid, seenGeneration, password, security, address, replacesUid, events }: EmailChange & { readonly uid: string },
): Promise<'set' | 'conflict'> {
  const { generation } = password;
  const { numUpdatedRows } = await transaction
    .updateTable('accounts')
    .set({ ...password, sealedSecurity: security.sealedSecurity })
    .where('uid', '=', uid)
    .where('generation', '=', seenGeneration)
    .where('sealedSecurity', '=', security.seen)
    .where('deadAt', 'is', null)
    .executeTakeFirst();
  if (numUpdatedRows === 0n) return 'conflict';

  if (replacesUid !== undefined) {
    await context.connection.lock(transaction, ['account', replacesUid]);
    await softDeleteAccount(transaction, { uid: replacesUid, deadAt: generation, onlyUnverified: true });
  }
  // If another account still has the address, the unique index rolls the whole transaction back.
  await transaction.updateTable('accounts').set(address).where('uid', '=', uid).execute();

  await transaction
    .updateTable('sessions')
    .set({ generation })
    .where('uid', '=', uid)
    .where('generation', '=', seenGeneration)
    .where('deadAt', 'is', null)
    .execute();
  await revokeOneTimeTokens(transaction, { uid, deadAt: generation });
  await appendEvents(transaction, context, events);
  return 'set';
}
