/** An operator's actions on an account's security. All are safe to repeat after a failure. */

import { nextGeneration } from '../../../domain/accounts/generation.ts';
import { openSecurity } from '../../../domain/accounts/security.ts';
import { likelySpellings } from '../../../domain/accounts/spellings.ts';
import { OPERATOR } from '../../../storage/commands/values.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { AccountKey } from '../../../storage/ports.ts';
import type { SealedAccountRecord } from '../../../storage/records.ts';
import { decryptSecrets, encryptSecrets } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { updateSecurity } from './security-record.ts';

/** Attempts when the password changes concurrently. */
const ATTEMPTS_MAX = 5;

/** `not-enabled`: the operator has not run `picl-idp cluster enable-account-security` yet. */
type ActionOutcome = 'changed' | 'unchanged' | 'unknown-account' | 'not-enabled';

/** Blocks sign-in and password reset, revokes all credentials, and emails the user. */
export async function suspendAccount(context: CommandContext, account: AccountKey): Promise<ActionOutcome> {
  const outcome = await updateSecurity(context, { account, request: OPERATOR }, ({ suspendedAt }) =>
    suspendedAt === undefined
      ? { change: { suspendedAt: context.now() }, notice: 'account-suspended', result: 'changed' }
      : { result: 'unchanged' },
  );
  // Revoke last, to include the tokens of a sign-in that raced with the lock.
  if (outcome !== 'not-enabled') await revokeAccountCredentials(context, account);
  return outcome;
}

/** Lifts the lock of {@link suspendAccount}. */
export function unsuspendAccount(context: CommandContext, account: AccountKey): Promise<ActionOutcome> {
  return updateSecurity(context, { account, request: OPERATOR }, ({ suspendedAt }) =>
    suspendedAt === undefined ? { result: 'unchanged' } : { change: { suspendedAt: undefined }, result: 'changed' },
  );
}

/** Turns two-step authentication off, and emails the user. */
export function removeSecondFactor(context: CommandContext, account: AccountKey): Promise<ActionOutcome> {
  return updateSecurity(context, { account, request: OPERATOR }, ({ secondFactor }) =>
    secondFactor === undefined
      ? { result: 'unchanged' }
      : { change: { secondFactor: undefined }, notice: 'totp-removed', result: 'changed' },
  );
}

/**
 * Revokes every session, token, certificate and reset link, by raising the generation as a password change does. The
 * password and the keys stay the same.
 */
export async function revokeAccountCredentials(context: CommandContext, key: AccountKey): Promise<ActionOutcome> {
  // A restore cannot reapply a generation without the keyring, but it does reapply the security record.
  const outcome = await updateSecurity(context, { account: key, request: OPERATOR }, (_security, { generation }) => ({
    change: { minGeneration: nextGeneration(context.now(), generation) },
    result: 'changed',
  }));
  if (outcome !== 'changed') return outcome;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const account = await context.store.confirmedAccount(key, OPERATOR);
    if (account === undefined || (await raiseGeneration(context, account)) !== undefined) return outcome;
  }
  throw new StoreUnavailable(`the password was changed concurrently ${ATTEMPTS_MAX} times: try again`);
}

/**
 * Raises the generation if a restore has undone {@link revokeAccountCredentials}. Token servers would otherwise reject
 * the credentials of a new sign-in along with the revoked ones.
 */
export async function withUnrevokedGeneration(
  context: CommandContext,
  account: SealedAccountRecord,
): Promise<SealedAccountRecord> {
  const { minGeneration = 0 } = openSecurity(account, context.keyring);
  const current = account.generation < minGeneration ? await raiseGeneration(context, account) : account;
  if (current === undefined) throw new StoreUnavailable('the account was changed concurrently: try again');
  return current;
}

/** @returns the updated account, or undefined if its generation has changed or it was deleted */
async function raiseGeneration(
  context: CommandContext,
  account: SealedAccountRecord,
): Promise<SealedAccountRecord | undefined> {
  const { store, keyring, now } = context;
  const { uid, keysChangedAt, verifierVersion, authSalt, generation: seenGeneration } = account;
  const { minGeneration = 0 } = openSecurity(account, keyring);
  const generation = Math.max(minGeneration, nextGeneration(now(), seenGeneration));
  const sealedSecrets = encryptSecrets(decryptSecrets(account, keyring), { uid, generation }, context);
  const [spelling, ...alternatives] = likelySpellings(account);
  const knownSpelling = alternatives.length === 0 && { spelling, spellingGeneration: generation };
  const password = { generation, keysChangedAt, verifierVersion, authSalt, sealedSecrets, ...knownSpelling };
  const events = [{ kind: 'passwordChange', uid, at: now(), details: { generation, reason: 'sign-out' } }] as const;
  const outcome = await store.setPassword(account, { seenGeneration, password, events });
  return outcome === 'set' ? { ...account, ...password } : undefined;
}
