/** Password authentication for routes: looks up the account, hashes the password and maps failures to API errors. */

import type { HashParameters, StretchedPassword } from '../../dbwriter-protocol/values.ts';
import { normalizeEmail } from '../../domain/accounts/email-address.ts';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { findAccountByAddress } from '../../storage/account-lookup.ts';
import type { Requester } from '../../storage/ports.ts';
import { type AccountRecord, FORCED_RESET_SALT } from '../../storage/records.ts';
import type { WebheadService } from './service.ts';
import { type PasswordToStretch, TooManyHashes } from './stretcher/client.ts';

const SALT_BYTES = 32;
/**
 * The Retry-After for a client whose network has too many password hashes queued. Draining those hashes takes about
 * this long.
 */
const TOO_MANY_HASHES_SECONDS = 10;

interface PasswordCredentials {
  /**
   * The spelling of the email address that the client used as the salt for `authPW`. It is what the user typed, or, on
   * a retry, the spelling that this server suggested.
   */
  readonly email: string;
  readonly authPW: string;
  /** What the user typed, which a client may send along with a retry. It must normalize to the same as `email`. */
  readonly originalLoginEmail?: string | undefined;
  readonly signal: AbortSignal;
  readonly requester: Requester;
}

type PasswordRejection =
  | { readonly outcome: 'wrong-password'; readonly spelling?: string | null | undefined }
  | { readonly outcome: 'locked' | 'suspended' | 'code-required' | 'unknown-account' }
  | { readonly outcome: 'too-many-guesses'; readonly retryAfterSeconds: number }
  // The account's salt or hashing scheme is no longer the one that the password was hashed with.
  | ({ readonly outcome: 'password-moved' } & HashParameters);

/** The input fields of a dbwriter command that verifies a password. */
interface PasswordCommandInput {
  readonly uid: string;
  /** The normalized email address, which is the account's primary key. */
  readonly email: string;
  /** The spelling that salted `authPW`. The dbwriter learns from it which spelling works, or suggests another. */
  readonly typedEmail: string;
  readonly password: StretchedPassword;
}

type PasswordCommand<Result extends { outcome: string }> = (
  input: PasswordCommandInput,
  account: AccountRecord,
) => Promise<Result | PasswordRejection>;

/**
 * Errors that `withPassword` can throw on any route. Routes declare TOO_MANY_REQUESTS and LOGIN_WITH_OTHER_EMAIL
 * themselves. SECOND_FACTOR_REQUIRED occurs only on routes that accept a session, where `listRouteErrors` adds it.
 */
export const PASSWORD_ERRORS = [
  'UNKNOWN_ACCOUNT',
  'INCORRECT_PASSWORD',
  'INCORRECT_EMAIL_CASE',
  'ACCOUNT_LOCKED',
  'ACCOUNT_SUSPENDED',
  'ACCOUNT_MUST_BE_RESET',
] as const;

/**
 * Hashes the client's password and runs a dbwriter command that verifies it.
 * @returns the command's result, which is never a rejection of the password, and the account
 * @throws ServiceError for the first check that fails, in the order that clients expect: UNKNOWN_ACCOUNT,
 * LOGIN_WITH_OTHER_EMAIL, ACCOUNT_LOCKED, ACCOUNT_MUST_BE_RESET, and then the error for the dbwriter's rejection, such
 * as INCORRECT_EMAIL_CASE, INCORRECT_PASSWORD or TOO_MANY_REQUESTS
 */
export async function withPassword<Result extends { outcome: string }>(
  service: WebheadService,
  credentials: PasswordCredentials,
  runCommand: PasswordCommand<Result>,
): Promise<{ result: Exclude<Result, PasswordRejection>; account: AccountRecord }> {
  const { authPW, signal, requester } = credentials;
  const account = await findAccount(service, credentials);
  const hashAndRun = async ({ authSalt, verifierVersion }: HashParameters): Promise<Result | PasswordRejection> => {
    throwIfResetRequired(authSalt, account);
    const password = await hashPassword(service, { authPW, authSalt, verifierVersion, signal, requester });
    const input = { uid: account.uid, email: account.normalizedEmail, typedEmail: credentials.email, password };
    return runCommand(input, account);
  };

  let result = await hashAndRun(account);
  // `password-moved` means that the salt changed during hashing, so retry once. Take the new salt from the rejection,
  // because a stale replica would return the old salt.
  if (isRejection(result) && result.outcome === 'password-moved') result = await hashAndRun(result);
  if (isRejection(result)) throw rejectionError(result, credentials, account);
  return { result: result as Exclude<Result, PasswordRejection>, account };
}

async function findAccount(
  { reader }: WebheadService,
  { email, originalLoginEmail = email, requester }: PasswordCredentials,
): Promise<AccountRecord> {
  const requireAccount = async (address: string): Promise<AccountRecord> => {
    const found = await findAccountByAddress(reader, address, requester);
    if (found === undefined) throw serviceError('UNKNOWN_ACCOUNT', { extras: { email } });
    return found;
  };

  if (normalizeEmail(originalLoginEmail) !== normalizeEmail(email)) {
    // Called only for its error, because UNKNOWN_ACCOUNT takes precedence.
    await requireAccount(email);
    throw serviceError('LOGIN_WITH_OTHER_EMAIL');
  }
  // Look up what the user typed, so that a retry with another spelling finds the same account as the first request.
  // Older releases could create separate accounts for two spellings of one address.
  const account = await requireAccount(originalLoginEmail);
  if (account.lockedAt !== null) throw serviceError('ACCOUNT_LOCKED');
  return account;
}

function throwIfResetRequired(authSalt: string, { email }: AccountRecord): void {
  if (authSalt === FORCED_RESET_SALT) throw serviceError('ACCOUNT_MUST_BE_RESET', { extras: { email } });
}

const REJECTION_OUTCOMES: ReadonlySet<string> = new Set<PasswordRejection['outcome']>([
  'wrong-password',
  'locked',
  'suspended',
  'code-required',
  'password-moved',
  'unknown-account',
  'too-many-guesses',
]);

function isRejection(result: { outcome: string }): result is PasswordRejection {
  return REJECTION_OUTCOMES.has(result.outcome);
}

function rejectionError(rejection: PasswordRejection, credentials: PasswordCredentials, account: AccountRecord) {
  switch (rejection.outcome) {
    case 'unknown-account':
      return serviceError('UNKNOWN_ACCOUNT', { extras: { email: credentials.email } });
    case 'locked':
      return serviceError('ACCOUNT_LOCKED');
    case 'suspended':
      return serviceError('ACCOUNT_SUSPENDED');
    case 'code-required':
      return serviceError('SECOND_FACTOR_REQUIRED');
    case 'too-many-guesses':
      return serviceError('TOO_MANY_REQUESTS', { extras: { retryAfter: rejection.retryAfterSeconds } });
    case 'wrong-password':
    case 'password-moved': {
      const spelling = spellingForRetry(rejection, credentials, account);
      return spelling === null
        ? serviceError('INCORRECT_PASSWORD', { extras: { email: account.email } })
        : serviceError('INCORRECT_EMAIL_CASE', { extras: { email: spelling } });
    }
  }
}

/**
 * Returns another spelling of the email address for the client to retry with, or null if there is none. Clients salt
 * the password with the address, so even a correct password fails with the wrong spelling.
 */
function spellingForRetry(
  rejection: PasswordRejection,
  credentials: PasswordCredentials,
  account: AccountRecord,
): string | null {
  // The dbwriter's response is final, even if it is null.
  if (rejection.outcome === 'wrong-password' && rejection.spelling !== undefined) return rejection.spelling;
  // `password-moved` has no such field. Fall back to the spelling used at sign-up.
  return account.email === credentials.email ? null : account.email;
}

interface NewPassword extends Pick<PasswordCredentials, 'authPW' | 'signal' | 'requester'> {
  /**
   * The unverified account that a sign-up replaces. Its salt is reused, so that the dbwriter can detect whether the
   * password is the same. Reuse is safe, because the keys of an unverified account are never sent to a client.
   */
  readonly replaced?: AccountRecord | undefined;
}

/**
 * Hashes a new password with a random salt, or with the salt of the account that it replaces.
 * @throws ServiceError TOO_MANY_REQUESTS if the client's network has too many hashes queued
 */
export function hashNewPassword(
  service: WebheadService,
  { replaced, ...password }: NewPassword,
): Promise<StretchedPassword> {
  const { verifierVersion, random } = service;
  const isReusable = replaced !== undefined && replaced.authSalt !== FORCED_RESET_SALT;
  const authSalt = isReusable ? replaced.authSalt : random(SALT_BYTES).toString('hex');
  return hashPassword(service, { ...password, authSalt, verifierVersion });
}

async function hashPassword(
  { stretcher, limiter }: WebheadService,
  { requester, ...password }: PasswordToStretch & { readonly requester: Requester },
): Promise<StretchedPassword> {
  try {
    return await stretcher.stretch({ ...password, site: limiter.siteOf(requester.clientAddress) });
  } catch (cause) {
    if (!(cause instanceof TooManyHashes)) throw cause;
    throw serviceError('TOO_MANY_REQUESTS', { cause, extras: { retryAfter: TOO_MANY_HASHES_SECONDS } });
  }
}
