/** An operator's actions on an account's security. All are safe to repeat after a failure. */

import { nextGeneration } from '../../../domain/accounts/generation.ts';
import { openSecurity, sealSecurity } from '../../../domain/accounts/security.ts';
import { likelySpellings } from '../../../domain/accounts/spellings.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { AccountKey } from '../../../storage/ports.ts';
import { OPERATOR } from '../../../storage/ports.ts';
import { FORCED_RESET_SALT, type SealedAccountRecord } from '../../../storage/records.ts';
import { passwordEvent, signOutEvent } from './account-events.ts';
import { decryptSecrets, encryptSecrets } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { withNotices } from './queue-mail.ts';
import { retryOnConflict, securityEvent, updateSecurity } from './security-record.ts';

/** `not-enabled`: the operator has not run `picl-idp cluster migrate` yet. */
type ActionOutcome = 'changed' | 'unchanged' | 'unknown-account' | 'not-enabled';

/** Blocks sign-in and password reset, revokes all credentials, and emails the user. */
export function suspendAccount(context: CommandContext, account: AccountKey): Promise<ActionOutcome> {
  return revokeAll(context, account, { lock: true });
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
export function revokeAccountCredentials(context: CommandContext, account: AccountKey): Promise<ActionOutcome> {
  return revokeAll(context, account, { lock: false });
}

/**
 * Takes an account back from an attacker who has moved it to their own address. One write revokes the password and all
 * credentials, and sends the account's email to `mailbox`. With separate steps, the attacker could reset the password
 * in between. The address itself stays until the owner changes it, because that needs their new password.
 */
export function reclaimAccount(context: CommandContext, account: AccountKey, mailbox: string): Promise<ActionOutcome> {
  return revokeAll(context, account, { lock: false, mailbox });
}

interface Revocation {
  readonly lock: boolean;
  /** Also revokes the password, and makes this the address that gets the reset link. */
  readonly mailbox?: string;
}

/** Writes the generation and the security record together, so that no failure leaves a locked account signed in. */
function revokeAll(context: CommandContext, key: AccountKey, revocation: Revocation): Promise<ActionOutcome> {
  const { store } = context;
  return retryOnConflict<ActionOutcome>(async () => {
    const account = await store.confirmedAccount(key, OPERATOR);
    if (account === undefined) return 'unknown-account';
    if (account.sealedSecurity === undefined && !(await store.isSecurityEnabled())) return 'not-enabled';
    return tryRevokeAll(context, account, revocation);
  });
}

async function tryRevokeAll(
  context: CommandContext,
  account: SealedAccountRecord,
  { lock, mailbox }: Revocation,
): Promise<ActionOutcome | 'conflict'> {
  const { store, keyring, now } = context;
  const current = openSecurity(account, keyring);
  const isNewLock = lock && current.suspendedAt === undefined;
  const keepingPassword = generationChange(context, account);
  const change = mailbox === undefined ? keepingPassword : withPasswordRevoked(keepingPassword, account.uid, now());
  // A restore cannot reapply a generation without the keyring, but it does reapply the security record.
  const updated = {
    ...current,
    minGeneration: change.password.generation,
    ...(isNewLock && { suspendedAt: now() }),
    ...(mailbox !== undefined && { mailbox }),
  };
  const security = { seen: account.sealedSecurity, sealedSecurity: sealSecurity(account, updated, context) };
  const events = [securityEvent({ uid: account.uid, at: now() }, updated, security.sealedSecurity), ...change.events];
  const notices = { account, kinds: isNewLock ? (['account-suspended'] as const) : [], sendOn: 'set' } as const;
  const outcome = await withNotices(context, notices, store.setPassword(account, { ...change, security, events }));
  if (outcome !== 'set') return 'conflict';
  return lock && !isNewLock ? 'unchanged' : 'changed';
}

/**
 * Raises the generation if a restore has undone {@link revokeAccountCredentials} or a change of address. Token servers
 * would otherwise reject the credentials of a new sign-in along with the revoked ones.
 */
export async function raiseGenerationAfterRestore(
  context: CommandContext,
  account: SealedAccountRecord,
): Promise<SealedAccountRecord> {
  const { minGeneration = 0 } = openSecurity(account, context.keyring);
  if (account.generation >= minGeneration) return account;
  const change = generationChange(context, account);
  if ((await context.store.setPassword(account, change)) === 'set') return { ...account, ...change.password };
  throw new StoreUnavailable('the account was changed concurrently: try again');
}

/** Returns the options of a `setPassword` that raises the generation and keeps the password. */
function generationChange(context: CommandContext, account: SealedAccountRecord) {
  const { keyring, now } = context;
  const { uid, keysChangedAt, verifierVersion, authSalt, generation: seenGeneration } = account;
  const { minGeneration = 0 } = openSecurity(account, keyring);
  const generation = Math.max(minGeneration, nextGeneration(now(), seenGeneration));
  const sealedSecrets = encryptSecrets(decryptSecrets(account, keyring), { uid, generation }, context);
  const [spelling, ...alternatives] = likelySpellings(account);
  const knownSpelling = alternatives.length === 0 && { spelling, spellingGeneration: generation };
  const password = { generation, keysChangedAt, verifierVersion, authSalt, sealedSecrets, ...knownSpelling };
  return { seenGeneration, password, events: [signOutEvent({ uid, generation }, now())] };
}

/** The event is that of a reset, so that a restore's journal revokes the password again. */
function withPasswordRevoked(change: ReturnType<typeof generationChange>, uid: string, at: number) {
  // Verifier version 0 with this salt would mark an invitation.
  const password = { ...change.password, authSalt: FORCED_RESET_SALT, verifierVersion: 1 } as const;
  return { ...change, password, events: [passwordEvent('reset', { uid, generation: password.generation }, at)] };
}
