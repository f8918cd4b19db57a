/** Encrypts and decrypts account secrets and emailed codes, and verifies passwords against those secrets. */

import { timingSafeEqual } from 'node:crypto';
import type { HashParameters, StretchedPassword } from '../../../dbwriter-protocol/values.ts';
import type { Hex } from '../../../domain/accounts/hex.ts';
import {
  isSealedWithOldKey,
  openWithKeyring,
  type RandomBytes,
  type SealingKeyring,
  sealWithKeyring,
} from '../../../domain/accounts/sealing.ts';
import { openSecurity } from '../../../domain/accounts/security.ts';
import type { AccountKey, Requester } from '../../../storage/ports.ts';
import { type AccountRecord, FORCED_RESET_SALT, type SealedAccountRecord } from '../../../storage/records.ts';
import type { TooManyGuesses } from '../limits/password-limits.ts';
import { type CommandContext, CommandRefused } from './context.ts';
import { tryQueueEmail } from './queue-mail.ts';
import { rememberSpelling, spellingToTry } from './spellings.ts';

export interface AccountSecrets {
  /** The account's recoverable encryption key, 32 bytes. Never changes. */
  readonly kA: Buffer;
  /**
   * The Sync encryption key kB, wrapped by the client and again by the server: wrapKb XOR a key derived from the
   * password hash. 32 bytes.
   */
  readonly wrapWrapKb: Buffer;
  /** The password verifier, 32 bytes. */
  readonly verifyHash: Buffer;
}

type SealingDeps = { readonly keyring: SealingKeyring; readonly random: RandomBytes };
type SecretsVersion = { readonly uid: Hex; readonly generation: number };

/**
 * Encrypts an account's secrets. The ciphertext is bound to the uid and generation (the password's version), so the
 * secrets of an old password fail to decrypt if they are copied back into the row.
 */
export function encryptSecrets(
  { kA, wrapWrapKb, verifyHash }: AccountSecrets,
  version: SecretsVersion,
  { keyring, random }: SealingDeps,
): string {
  return sealWithKeyring(Buffer.concat([kA, wrapWrapKb, verifyHash]), {
    keyring,
    random,
    context: secretsContext(version),
  });
}

/** @throws SealBroken */
export function decryptSecrets(account: SealedAccountRecord, keyring: SealingKeyring): AccountSecrets {
  const bytes = openWithKeyring(account.sealedSecrets, { keyring, context: secretsContext(account) });
  return { kA: bytes.subarray(0, 32), wrapWrapKb: bytes.subarray(32, 64), verifyHash: bytes.subarray(64) };
}

function secretsContext({ uid, generation }: SecretsVersion): string {
  return `secrets:${uid}:${generation}`;
}

/** The length of an emailed code. */
export const CODE_BYTES = 16;

/** The encryption context of an emailed code, which prevents its use for another purpose. */
type CodePurpose = `email-code:${Hex}` | `unlock-code:${Hex}`;

/** Generates a code. `code` is emailed to the user, and its encrypted form `sealed` is stored. */
export function generateCode(purpose: CodePurpose, { keyring, random }: SealingDeps): { code: Hex; sealed: string } {
  const code = random(CODE_BYTES);
  return { code: code.toString('hex'), sealed: sealWithKeyring(code, { keyring, random, context: purpose }) };
}

/** @throws SealBroken */
export function decryptCode(sealed: string, purpose: CodePurpose, keyring: SealingKeyring): Hex {
  return openWithKeyring(sealed, { keyring, context: purpose }).toString('hex');
}

/** Compares two hex strings in constant time. */
export function sameCode(left: Hex, right: Hex): boolean {
  const leftBytes = Buffer.from(left, 'hex');
  const rightBytes = Buffer.from(right, 'hex');
  return leftBytes.length === rightBytes.length && timingSafeEqual(leftBytes, rightBytes);
}

type PasswordCheckResult =
  | { readonly outcome: 'correct-password'; readonly secrets: AccountSecrets }
  | { readonly outcome: 'wrong-password' }
  | ({ readonly outcome: 'password-moved' } & HashParameters);

/**
 * Verifies a password hash against an account.
 * Returns `password-moved` with the current salt and version if either has changed since the hash was computed.
 */
export function checkPassword(
  account: SealedAccountRecord,
  password: StretchedPassword,
  keyring: SealingKeyring,
): PasswordCheckResult {
  const { authSalt, verifierVersion } = account;
  // When a password reset is forced, the salt is replaced by a placeholder but the old verifier stays in the encrypted
  // secrets. Reject the placeholder explicitly. Otherwise a caller could pass by sending it with the old password hash.
  const mustReset = authSalt === FORCED_RESET_SALT;
  if (mustReset || password.authSalt !== authSalt || password.verifierVersion !== verifierVersion) {
    return { outcome: 'password-moved', authSalt, verifierVersion };
  }
  const secrets = decryptSecrets(account, keyring);
  const matches = timingSafeEqual(secrets.verifyHash, Buffer.from(password.verifyHash, 'hex'));
  return matches ? { outcome: 'correct-password', secrets } : { outcome: 'wrong-password' };
}

type PasswordAttempt = {
  readonly uid: Hex;
  /** The normalized email address, which is the account's primary key. */
  readonly email: string;
  readonly typedEmail?: string | undefined;
  readonly password: StretchedPassword;
  readonly request: Requester;
};

type PasswordAuthResult =
  | { readonly outcome: 'correct-password'; readonly account: SealedAccountRecord; readonly secrets: AccountSecrets }
  | { readonly outcome: 'wrong-password'; readonly spelling?: string | null }
  | { readonly outcome: 'locked' | 'suspended' | 'unknown-account' }
  | ({ readonly outcome: 'password-moved' } & HashParameters);

/**
 * Looks up the account and verifies the password. Failures are counted, and too many lock the account. A locked account
 * is rejected before the comparison.
 * @throws StoreUnavailable if the result needs a cross-region read and another region does not respond.
 */
export function authenticatePassword(
  context: CommandContext,
  attempt: PasswordAttempt,
): Promise<PasswordAuthResult | TooManyGuesses> {
  const { email, request } = attempt;
  const guess = { clientAddress: request.clientAddress, email };
  return context.limits.checkGuess(guess, () => checkPasswordAcrossRegions(context, attempt));
}

async function checkPasswordAcrossRegions(
  context: CommandContext,
  attempt: PasswordAttempt,
): Promise<PasswordAuthResult> {
  const { store, limits } = context;
  const { uid, email, request } = attempt;
  const localAccount = await store.sealedAccountByEmail(email, request);
  const localResult = await checkAgainstAccount(context, localAccount, attempt);
  // Three results need no cross-region read: a correct password, a missing account (the store has already checked the
  // other regions) and a locked account (an unlock replicates quickly).
  if (localAccount === undefined || localResult.outcome === 'correct-password' || localResult.outcome === 'locked')
    return localResult;
  // The local row may be stale, holding a previous password or a previous account.
  const account = await store
    .confirmedAccount({ uid, normalizedEmail: email }, request)
    .catch(async (error: unknown) => {
      // Count the unconfirmed failure. Otherwise an attacker who makes cross-region reads fail could guess without
      // limit.
      if (localResult.outcome === 'wrong-password')
        await limits.recordFailure({ clientAddress: request.clientAddress, email: localAccount.email });
      throw error;
    });
  // SQL stores find the account by its uid alone, but guesses are limited by the address.
  if (account?.normalizedEmail !== localAccount.normalizedEmail) return { outcome: 'unknown-account' };
  const globalResult = await checkAgainstAccount(context, account, attempt);
  if (globalResult.outcome === 'wrong-password') {
    // Clients salt the password with the email address as typed, so a retry with another spelling may succeed.
    const spelling = await spellingToTry(context, account, attempt);
    const failure = { clientAddress: request.clientAddress, email: account.email, hasSpellingHint: spelling !== null };
    const { lock } = await limits.recordFailure(failure);
    if (lock) await lockAndNotify(context, account);
    return { ...globalResult, spelling };
  }
  return globalResult;
}

/**
 * Reads an account with its encrypted secrets. Falls back to a cross-region read if the local row is older than
 * `account`.
 */
export async function readAccountWithSecrets(
  { store }: Pick<CommandContext, 'store'>,
  account: AccountRecord,
  requester: Requester,
): Promise<SealedAccountRecord | undefined> {
  const localAccount = await store.sealedAccountByEmail(account.normalizedEmail, requester);
  const isStale =
    localAccount === undefined || localAccount.uid !== account.uid || localAccount.generation < account.generation;
  return isStale ? store.confirmedAccount(account, requester) : localAccount;
}

/** Checks a password against one row of the account. */
async function checkAgainstAccount(
  context: CommandContext,
  account: SealedAccountRecord | undefined,
  attempt: PasswordAttempt,
): Promise<PasswordAuthResult> {
  const { uid, password } = attempt;
  if (account?.uid !== uid) return { outcome: 'unknown-account' };
  if (account.lockedAt !== null) return { outcome: 'locked' };
  const checked = checkPassword(account, password, context.keyring);
  if (checked.outcome !== 'correct-password') return checked;
  if (openSecurity(account, context.keyring).suspendedAt !== undefined) return { outcome: 'suspended' };
  await reencryptIfOldKey(context, account, checked.secrets);
  await rememberSpelling(context, account, attempt);
  return { ...checked, account };
}

/** Locks an account, and stores a new code that unlocks it. */
export async function lockAccount({ store, keyring, random, now }: CommandContext, account: AccountKey) {
  const { code, sealed } = generateCode(`unlock-code:${account.uid}`, { keyring, random });
  return { code, outcome: await store.lockAccount(account, { lockedAt: now(), sealedUnlockCode: sealed }) };
}

async function lockAndNotify(context: CommandContext, account: AccountRecord): Promise<void> {
  const { code, outcome } = await lockAccount(context, account);
  if (outcome !== 'locked') return;
  const { uid, email, locale } = account;
  context.log.warn({ uid }, 'account locked after too many wrong passwords');
  const mail = {
    kind: 'unlock-account',
    to: email,
    uid,
    code,
    context: { acceptLanguage: locale ?? undefined },
  } as const;
  await tryQueueEmail(context, mail, { account });
}

async function reencryptIfOldKey(
  { store, keyring, random }: CommandContext,
  account: SealedAccountRecord,
  secrets: AccountSecrets,
): Promise<void> {
  if (!isSealedWithOldKey(account.sealedSecrets, keyring)) return;
  const sealedSecrets = encryptSecrets(secrets, account, { keyring, random });
  await store.resealSecrets(account, { seen: account.sealedSecrets, sealedSecrets });
}

/** Rejects the test-only verifier version 0 outside development. */
export function rejectWeakVerifier({ development }: CommandContext, { verifierVersion }: StretchedPassword): void {
  if (verifierVersion === 0 && !development)
    throw new CommandRefused('password.verifierVersion: 0 is for development only');
}
