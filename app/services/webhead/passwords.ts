/** Password authentication for routes: looks up the account, hashes the password and maps failures to API errors. */

import { normalizeEmail } from '../../domain/accounts/email-address.ts';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { findAccountByAddress } from '../../storage/account-lookup.ts';
import type { StretchedPassword } from '../../storage/commands/values.ts';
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
  readonly email: string;
  readonly authPW: string;
  /** The email address as the user typed it, if the client sends it. Must belong to the same account as `email`. */
  readonly typedEmail?: string | undefined;
  readonly signal: AbortSignal;
  readonly requester: Requester;
}

/** The salt and hashing scheme of a password. */
type HashParameters = Pick<StretchedPassword, 'authSalt' | 'verifierVersion'>;

type PasswordRejection =
  | { readonly outcome: 'wrong-password'; readonly spelling?: string | null | undefined }
  | { readonly outcome: 'locked' | 'suspended' | 'code-required' | 'unknown-account' }
  | { readonly outcome: 'too-many-guesses'; readonly retryAfterSeconds: number }
  | ({ readonly outcome: 'password-moved' } & HashParameters);

type Attempt<Result extends { outcome: string }> = (
  input: {
    uid: string;
    /** The normalized email address, which is the account's primary key. */
    email: string;
    typedEmail: string;
    password: StretchedPassword;
  },
  account: AccountRecord,
) => Promise<Result | PasswordRejection>;

/**
 * Errors that `withPassword` can throw on any route. Routes declare the errors for rate limits and for `typedEmail`
 * separately.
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
 * @throws ServiceError with errno 102, 142, 121, 126, 120 or 103, in the order that clients expect, or 114 after too
 * many guesses
 */
export async function withPassword<Result extends { outcome: string }>(
  service: WebheadService,
  credentials: PasswordCredentials,
  attempt: Attempt<Result>,
): Promise<{ ended: Exclude<Result, PasswordRejection>; account: AccountRecord }> {
  const { authPW, signal, requester } = credentials;
  const account = await findAccount(service, credentials);
  const { uid, normalizedEmail: email } = account;
  let { authSalt, verifierVersion }: HashParameters = account;
  // `password-moved` means that the salt changed during hashing, so retry once. Take the new salt from the rejection,
  // because a stale replica would return the old salt.
  for (const isLastAttempt of [false, true]) {
    throwIfResetRequired(authSalt, account);
    const password = await hashPassword(service, { authPW, authSalt, verifierVersion, signal, requester });
    const result = await attempt({ uid, email, typedEmail: credentials.email, password }, account);
    if (!isRejection(result)) return { ended: result as Exclude<Result, PasswordRejection>, account };
    if (result.outcome !== 'password-moved' || isLastAttempt)
      throw rejectionError(result, { claim: credentials, account });
    ({ authSalt, verifierVersion } = result);
  }
  throw new RangeError('unreachable: the last attempt returns or throws');
}

async function findAccount(
  { reader }: WebheadService,
  { email, typedEmail = email, requester }: PasswordCredentials,
): Promise<AccountRecord> {
  const isSameAddress = normalizeEmail(typedEmail) === normalizeEmail(email);
  // On a retry, `email` may be a spelling that the server suggested. Look up the account by the address that the user
  // typed.
  const account = await findAccountByAddress(reader, isSameAddress ? typedEmail : email, requester);
  if (account === undefined) throw serviceError('UNKNOWN_ACCOUNT', { extras: { email } });
  if (!isSameAddress) throw serviceError('LOGIN_WITH_OTHER_EMAIL');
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

function rejectionError(
  rejection: PasswordRejection,
  { claim: credentials, account }: { claim: PasswordCredentials; account: AccountRecord },
) {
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
      // The client salts the password with the email address as typed, so a different spelling makes a correct password
      // fail. The dbwriter suggests a spelling to retry with. An older dbwriter does not, so fall back to the stored
      // spelling.
      const storedSpelling = account.email === credentials.email ? null : account.email;
      const { spelling = storedSpelling } = rejection.outcome === 'wrong-password' ? rejection : {};
      return spelling === null
        ? serviceError('INCORRECT_PASSWORD', { extras: { email: account.email } })
        : serviceError('INCORRECT_EMAIL_CASE', { extras: { email: spelling } });
    }
  }
}

interface NewPassword extends Pick<PasswordCredentials, 'authPW' | 'signal' | 'requester'> {
  /**
   * The unverified account that a sign-up replaces. Its salt is reused, so that the dbwriter can detect whether the
   * password is the same. Reuse is safe, because the keys of an unverified account are never sent to a client.
   */
  readonly replaced?: AccountRecord | undefined;
}

/** Hashes a new password with a new salt. @throws ServiceError with errno 114 */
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
