/**
 * Reads and updates accounts on Cassandra. Each update is one global LWT on the account's row, which is called its
 * claim. "Sealed" columns are encrypted.
 * After a timeout, a `judge` callback determines from the row whether the LWT was applied (`mine`), can be retried
 * (`as-seen`), lost a race (`moved`) or is hidden by later writes (`obscured`).
 */

import { StoreUnavailable } from '../errors.ts';
import type { AccountKey, AccountStore } from '../ports.ts';
import type { SealedAccountRecord } from '../records.ts';
import { claimByEmail, claimByUid } from './claims.ts';
import type { NamedValues, Row } from './client.ts';
import { isLive, numberOf, passwordValues, sealedAccountRecord, textOf } from './columns.ts';
import { deleteAccountMessages } from './device-command-operations.ts';
import type { EventFeed } from './events.ts';
import type { ChangeState, LwtOutcome } from './lwt.ts';
import { operationDeadline, runLwt, type StoreContext } from './operation.ts';
import { replicateAccount } from './replicate-account.ts';
import { isSecurityEnabled } from './security-gate.ts';
import { STATEMENTS } from './statements.ts';
import { repairEntry } from './uid-index.ts';

type AccountOperations = Pick<
  AccountStore,
  | 'sealedAccountByUid'
  | 'sealedAccountByEmail'
  | 'confirmedAccount'
  | 'replicateAccount'
  | 'setPassword'
  | 'canChangeEmail'
  | 'changeEmail'
  | 'setSecurity'
  | 'isSecurityEnabled'
  | 'resealSecrets'
  | 'rememberSpelling'
  | 'markVerified'
  | 'lockAccount'
  | 'unlockAccount'
  | 'backfillLocale'
>;

export function createAccountOperations(context: StoreContext, feed: EventFeed): AccountOperations {
  const { client, confirmations } = context;
  return {
    sealedAccountByUid: async (uid, requester) =>
      toSealedAccount(await claimByUid(context, 'readSealedAccount', { uid, requester })),
    sealedAccountByEmail: async (normalizedEmail, requester) => {
      const account = toSealedAccount(await claimByEmail(context, 'readSealedAccount', { normalizedEmail, requester }));
      if (account !== undefined) await repairEntry(client, account);
      return account;
    },
    confirmedAccount: async (account, requester) => {
      if (account.normalizedEmail === '') return undefined;
      const [row] = await confirmations.claims(STATEMENTS.readSealedAccount, keyOf(account), requester);
      return isLive(row, account.uid) ? sealedAccountRecord(row) : undefined;
    },
    replicateAccount: (normalizedEmail) => replicateAccount(context, normalizedEmail),

    setPassword: (account, { events, ...options }) =>
      feed.withEvents('set', { account, events }, (deadline) =>
        setPassword(context, { account, ...options, deadline }),
      ),
    canChangeEmail: async () => false,
    changeEmail: () => Promise.reject(new RangeError('Cassandra cannot change an email address')),
    setSecurity: (account, { events, ...options }) =>
      feed.withEvents('set', { account, events }, (deadline) =>
        setSecurity(context, { account, ...options, deadline }),
      ),
    isSecurityEnabled: () => isSecurityEnabled(client),
    markVerified: (account, { events, unlock }) =>
      feed.withEvents('verified', { account, events }, (deadline) =>
        markVerified(context, { account, unlock, deadline }),
      ),
    lockAccount: async (account, { lockedAt, sealedUnlockCode }) => {
      const result = await updateAccountRow(context, account, {
        cql: STATEMENTS.lockAccount,
        values: { locked_at: lockedAt, sealed_unlock_code: sealedUnlockCode },
        judge: (row) => {
          if (textOf(row, 'sealed_unlock_code') === sealedUnlockCode) return 'mine';
          return numberOf(row, 'locked_at') === 0 ? 'as-seen' : 'moved';
        },
      });
      if (result.outcome === 'done') return 'locked';
      return isLive(result.row, account.uid) ? 'already-locked' : 'unknown-account';
    },
    unlockAccount: (account) => unlock(context, account, operationDeadline(context)),

    resealSecrets: (account, { seen, sealedSecrets }) =>
      updateBestEffort(context, account, {
        cql: STATEMENTS.resealSecrets,
        values: { sealed_secrets: sealedSecrets, seen_sealed_secrets: seen },
      }),
    rememberSpelling: (account, { generation, spelling }) =>
      updateBestEffort(context, account, {
        cql: STATEMENTS.setPasswordSpelling,
        values: { spelling, spelling_generation: generation },
      }),
    backfillLocale: (account, locale) =>
      updateBestEffort(context, account, { cql: STATEMENTS.setLocale, values: { locale } }),
  };
}

function toSealedAccount(claim: Row | undefined): SealedAccountRecord | undefined {
  return claim === undefined ? undefined : sealedAccountRecord(claim);
}

type UpdateOptions<Operation extends 'setPassword' | 'setSecurity' | 'markVerified'> = {
  readonly account: AccountKey;
  readonly deadline: number;
} & Omit<Parameters<AccountStore[Operation]>[1], 'events'>;

async function setPassword(
  context: StoreContext,
  options: UpdateOptions<'setPassword'>,
): Promise<'set' | 'generation-moved' | 'unknown-account'> {
  const { account, seenGeneration, password, security, deadline } = options;
  const result =
    security === undefined
      ? await swapPassword(context, options)
      : await swapSecurity(context, {
          account,
          deadline,
          ...security,
          statement: 'setPasswordAndSecurity',
          values: { ...passwordValues(password), seen_generation: seenGeneration },
          seenGeneration,
        });
  if (result.outcome !== 'done') return isLive(result.row, account.uid) ? 'generation-moved' : 'unknown-account';
  await deleteAccountMessages(context.client, account.uid);
  return 'set';
}

function swapPassword(
  context: StoreContext,
  { account, seenGeneration, password, deadline }: UpdateOptions<'setPassword'>,
): Promise<LwtOutcome> {
  const { generation, authSalt } = password;
  return updateAccountRow(context, account, {
    deadline,
    cql: STATEMENTS.setPassword,
    values: { ...passwordValues(password), seen_generation: seenGeneration },
    judge: (row) => {
      // Compare the salt, which is unique per password. The secrets are not stable, because a login may re-encrypt
      // them. An operator's lock keeps the salt and raises only the generation.
      if (textOf(row, 'auth_salt') === authSalt && numberOf(row, 'generation') >= generation) return 'mine';
      if (numberOf(row, 'generation') === seenGeneration) return 'as-seen';
      // A later password change may have overwritten ours, unless `previous_generation` shows that it replaced a
      // password older than ours.
      const mayBeOverwritten =
        numberOf(row, 'generation') > generation && numberOf(row, 'previous_generation') >= generation;
      return mayBeOverwritten ? 'obscured' : 'moved';
    },
  });
}

async function setSecurity(
  context: StoreContext,
  { secondFactorAt = 0, ...options }: UpdateOptions<'setSecurity'>,
): Promise<'set' | 'conflict'> {
  const values = { second_factor_at: secondFactorAt };
  const { outcome } = await swapSecurity(context, { ...options, statement: 'setAccountSecurity', values });
  return outcome === 'done' ? 'set' : 'conflict';
}

interface SecuritySwap extends Omit<UpdateOptions<'setSecurity'>, 'secondFactorAt'> {
  readonly statement: 'setAccountSecurity' | 'setPasswordAndSecurity';
  /** The statement's other values. */
  readonly values: NamedValues;
  /** Set if the statement also compares the generation. */
  readonly seenGeneration?: number;
}

async function swapSecurity(
  context: StoreContext,
  { account, seen, sealedSecurity, statement, values, seenGeneration, deadline }: SecuritySwap,
): Promise<LwtOutcome> {
  const swapFrom = (expected: string | null) =>
    updateAccountRow(context, account, {
      deadline,
      cql: expected === null ? STATEMENTS[`${statement}OverNull`] : STATEMENTS[statement],
      values: { ...values, sealed_security: sealedSecurity, seen_sealed_security: expected ?? undefined },
      judge: ({ sealed_security: stored, generation }) => {
        if (stored === sealedSecurity) return 'mine';
        if (stored !== expected) return stored ? 'obscured' : 'moved';
        return seenGeneration === undefined || generation === seenGeneration ? 'as-seen' : 'moved';
      },
    });
  const result = await swapFrom(seen ?? null);
  // Without a record, the column is null, or empty if the row held an earlier account.
  return result.outcome === 'moved' && seen === undefined ? swapFrom('') : result;
}

async function markVerified(
  context: StoreContext,
  { account, unlock: shouldUnlock, deadline }: UpdateOptions<'markVerified'>,
): Promise<'verified' | 'already-verified' | 'unknown-account'> {
  const verifiedBy = context.newId();
  const result = await updateAccountRow(context, account, {
    deadline,
    cql: shouldUnlock ? STATEMENTS.markVerifiedAndUnlock : STATEMENTS.markVerified,
    values: { verified_by: verifiedBy },
    judge: (row) => {
      if (textOf(row, 'verified_by') === verifiedBy) return 'mine';
      return row['verified'] === true ? 'moved' : 'as-seen';
    },
  });
  if (result.outcome === 'done') return 'verified';
  if (!isLive(result.row, account.uid)) return 'unknown-account';
  if (shouldUnlock && numberOf(result.row, 'locked_at') > 0) await unlock(context, account, deadline);
  return 'already-verified';
}

async function unlock(context: StoreContext, account: AccountKey, deadline: number): Promise<void> {
  await updateAccountRow(context, account, {
    deadline,
    cql: STATEMENTS.unlockAccount,
    judge: (row) => (numberOf(row, 'locked_at') === 0 ? 'mine' : 'as-seen'),
  });
}

interface AccountUpdate {
  readonly cql: string;
  /** All values except the account's key. */
  readonly values?: NamedValues;
}

/** Updates the claim of a live account. `judge` is called only with rows that still belong to the account. */
function updateAccountRow(
  context: StoreContext,
  account: AccountKey,
  options: AccountUpdate & { judge: (row: Row) => ChangeState; deadline?: number },
): Promise<LwtOutcome> {
  const { cql, values, judge, deadline = operationDeadline(context) } = options;
  return runLwt(
    context,
    {
      scope: 'global',
      change: { cql, values: { ...values, ...keyOf(account) } },
      readBack: { cql: STATEMENTS.readSealedAccount, values: keyOf(account) },
      // If the account was deleted in the meantime, the row no longer shows whether the change was applied.
      classify: (row) => (isLive(row, account.uid) ? judge(row) : 'obscured'),
    },
    deadline,
  );
}

/**
 * Applies a best-effort update. The request succeeds even if the update fails, for example during a partition between
 * regions.
 */
async function updateBestEffort(
  { client }: StoreContext,
  account: AccountKey,
  { cql, values }: AccountUpdate,
): Promise<void> {
  try {
    await client.executeSerial(cql, { ...values, ...keyOf(account) }, 'global');
  } catch (error) {
    if (!(error instanceof StoreUnavailable)) throw error;
  }
}

function keyOf({ uid, normalizedEmail }: AccountKey) {
  return { uid, normalized_email: normalizedEmail };
}
