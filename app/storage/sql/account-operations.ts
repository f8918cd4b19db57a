/**
 * Creates, updates and deletes accounts in a SQL store. "Sealed" columns are encrypted, and `deadAt` marks a deleted or
 * revoked row.
 */

import type { Transaction } from 'kysely';
import type { AccountStore } from '../ports.ts';
import type { SealedAccountRecord } from '../records.ts';
import { ERASED_VALUES, sealedAccountRecord } from './account-columns.ts';
import { createBatchedInsert } from './batched-insert.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import { appendEvents } from './events.ts';
import type { AccountRow, Database, Tables } from './schema.ts';
import { createTransactionRunner, runTransaction, withStoreErrors } from './unavailable.ts';

type AccountOperations = Pick<
  AccountStore,
  | 'sealedAccountByUid'
  | 'sealedAccountByEmail'
  | 'confirmedAccount'
  | 'replicateAccount'
  | 'createAccount'
  | 'setPassword'
  | 'setSecurity'
  | 'isSecurityEnabled'
  | 'resealSecrets'
  | 'rememberSpelling'
  | 'markVerified'
  | 'lockAccount'
  | 'unlockAccount'
  | 'backfillLocale'
  | 'deleteAccount'
>;

export function createAccountOperations(context: SqlStoreContext): AccountOperations {
  const { database } = context.connection;
  const { inTransaction, withLock } = createTransactionRunner(context.connection);
  const insertAccount = createBatchedInsert(context, 'accounts');

  return {
    sealedAccountByUid: (uid) => withStoreErrors(() => findSealedAccount(database, 'uid', uid)),
    sealedAccountByEmail: (email) => withStoreErrors(() => findSealedAccount(database, 'normalizedEmail', email)),
    // Dbwriters read from the only writable server, so every read is authoritative.
    confirmedAccount: ({ uid }) => withStoreErrors(() => findSealedAccount(database, 'uid', uid)),
    replicateAccount: async () => [],

    createAccount: (account, { replacesUid, events }) =>
      withStoreErrors(async () => {
        const row = accountRow(account);
        try {
          if (replacesUid === undefined) {
            await insertAccount({ row, events });
            return 'created';
          }
          return await runTransaction(context.connection, ['account', replacesUid], async (transaction) => {
            const deletion = { uid: replacesUid, deadAt: account.createdAt, onlyUnverified: true };
            if (!(await softDeleteAccount(transaction, deletion))) return 'email-taken';
            await transaction.insertInto('accounts').values(row).execute();
            await appendEvents(transaction, context, events);
            return 'created';
          });
        } catch (error) {
          if (context.connection.isUniqueViolation(error)) return 'email-taken';
          throw error;
        }
      }),

    setPassword: ({ uid }, { seenGeneration, password, security, events }) =>
      withLock(['account', uid], async (transaction) => {
        const { numUpdatedRows } = await transaction
          .updateTable('accounts')
          .set({ ...password, ...(security && { sealedSecurity: security.sealedSecurity }) })
          .$if(security !== undefined, (update) =>
            update.where('sealedSecurity', security?.seen === undefined ? 'is' : '=', security?.seen ?? null),
          )
          .where('uid', '=', uid)
          .where('generation', '=', seenGeneration)
          .where('deadAt', 'is', null)
          .executeTakeFirst();
        if (numUpdatedRows === 0n) {
          const account = await findSealedAccount(transaction, 'uid', uid);
          return account === undefined ? 'unknown-account' : 'generation-moved';
        }
        // A generation is the time at which the password was set.
        await revokeTokens(transaction, { uid, deadAt: password.generation });
        await appendEvents(transaction, context, events);
        return 'set';
      }),

    setSecurity: ({ uid }, { seen, sealedSecurity, events }) =>
      inTransaction(async (transaction) => {
        const { numUpdatedRows } = await transaction
          .updateTable('accounts')
          .set({ sealedSecurity })
          .where('uid', '=', uid)
          .where('sealedSecurity', seen === undefined ? 'is' : '=', seen ?? null)
          .where('deadAt', 'is', null)
          .executeTakeFirst();
        if (numUpdatedRows === 0n) return 'conflict';
        await appendEvents(transaction, context, events);
        return 'set';
      }),
    // Older releases reject the migration that added the column.
    isSecurityEnabled: async () => true,

    resealSecrets: ({ uid }, { seen, sealedSecrets }) =>
      withStoreErrors(async () => {
        await database
          .updateTable('accounts')
          .set({ sealedSecrets })
          .where('uid', '=', uid)
          .where('sealedSecrets', '=', seen)
          .execute();
      }),

    rememberSpelling: ({ uid }, { generation, spelling }) =>
      withStoreErrors(async () => {
        await database
          .updateTable('accounts')
          .set({ spelling, spellingGeneration: generation })
          .where('uid', '=', uid)
          .where('generation', '=', generation)
          .where('deadAt', 'is', null)
          .execute();
      }),

    markVerified: ({ uid }, { unlock, events }) =>
      inTransaction(async (transaction) => {
        const { numUpdatedRows } = await transaction
          .updateTable('accounts')
          .set({ verified: 1 })
          .where('uid', '=', uid)
          .where('verified', '=', 0)
          .where('deadAt', 'is', null)
          .executeTakeFirst();
        if (unlock) await unlockAccount(transaction, uid);
        if (numUpdatedRows === 0n) {
          const account = await findSealedAccount(transaction, 'uid', uid);
          return account === undefined ? 'unknown-account' : 'already-verified';
        }
        await appendEvents(transaction, context, events);
        return 'verified';
      }),

    lockAccount: ({ uid }, { lockedAt, sealedUnlockCode }) =>
      inTransaction(async (transaction) => {
        const { numUpdatedRows } = await transaction
          .updateTable('accounts')
          .set({ lockedAt, sealedUnlockCode })
          .where('uid', '=', uid)
          .where('lockedAt', 'is', null)
          .where('deadAt', 'is', null)
          .executeTakeFirst();
        if (numUpdatedRows === 1n) return 'locked';
        const account = await findSealedAccount(transaction, 'uid', uid);
        return account === undefined ? 'unknown-account' : 'already-locked';
      }),

    unlockAccount: ({ uid }) => withStoreErrors(() => unlockAccount(database, uid)),

    backfillLocale: ({ uid }, locale) =>
      withStoreErrors(async () => {
        await database
          .updateTable('accounts')
          .set({ locale })
          .where('uid', '=', uid)
          .where('locale', 'is', null)
          .where('deadAt', 'is', null)
          .execute();
      }),

    deleteAccount: ({ uid }, { deadAt, onlyUnverified, events }) =>
      withLock(['account', uid], async (transaction) => {
        if (await softDeleteAccount(transaction, { uid, deadAt, onlyUnverified })) {
          await appendEvents(transaction, context, events);
          return 'deleted';
        }
        const account = await findSealedAccount(transaction, 'uid', uid);
        return account === undefined ? 'unknown-account' : 'verified-account';
      }),
  };
}

async function findSealedAccount(
  database: Database | Transaction<Tables>,
  keyColumn: 'uid' | 'normalizedEmail',
  value: string,
): Promise<SealedAccountRecord | undefined> {
  const row = await database.selectFrom('accounts').selectAll().where(keyColumn, '=', value).executeTakeFirst();
  return sealedAccountRecord(row);
}

async function unlockAccount(database: Database | Transaction<Tables>, uid: string): Promise<void> {
  await database
    .updateTable('accounts')
    .set({ lockedAt: null, sealedUnlockCode: null })
    .where('uid', '=', uid)
    .where('deadAt', 'is', null)
    .execute();
}

export function accountRow(account: SealedAccountRecord): AccountRow {
  return {
    ...account,
    verified: account.verified ? 1 : 0,
    deadAt: null,
    sealedSecurity: null,
    spelling: null,
    spellingGeneration: null,
  };
}

/** Erases an account's data and frees its email. The row is retained with `deadAt` until it is pruned. */
export async function softDeleteAccount(
  transaction: Transaction<Tables>,
  { uid, deadAt, onlyUnverified }: { uid: string; deadAt: number; onlyUnverified: boolean },
): Promise<boolean> {
  const update = transaction
    .updateTable('accounts')
    .set({ ...ERASED_VALUES, deadAt })
    .where('uid', '=', uid)
    .where('deadAt', 'is', null);
  const { numUpdatedRows } = await (onlyUnverified ? update.where('verified', '=', 0) : update).executeTakeFirst();
  if (numUpdatedRows === 0n) return false;
  await revokeTokens(transaction, { uid, deadAt });
  return true;
}

/**
 * Marks an account's tokens as revoked, and deletes its devices. The password change or deletion has already
 * invalidated the tokens; setting `deadAt` lets them be pruned.
 */
export async function revokeTokens(
  transaction: Transaction<Tables>,
  { uid, deadAt }: { uid: string; deadAt: number },
): Promise<void> {
  await transaction
    .updateTable('sessions')
    .set({ deadAt })
    .where('uid', '=', uid)
    .where('deadAt', 'is', null)
    .execute();
  await revokeOneTimeTokens(transaction, { uid, deadAt });
  await transaction.deleteFrom('devices').where('uid', '=', uid).execute();
  await transaction.deleteFrom('deviceCommands').where('uid', '=', uid).execute();
}

export async function revokeOneTimeTokens(
  transaction: Transaction<Tables>,
  { uid, deadAt }: { uid: string; deadAt: number },
): Promise<void> {
  await transaction
    .updateTable('oneTimeTokens')
    .set({ deadAt })
    .where('uid', '=', uid)
    .where('deadAt', 'is', null)
    .execute();
}
