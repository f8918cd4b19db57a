/**
 * The marker that sign-up appends to the encrypted email code, as `<key id>.<ciphertext>.<mark>`. Older releases ignore it when they decrypt the
 * code, and overwrite it when they replace the account. An unmarked account was therefore created by an older release, and never expires.
 */

/** `contested`: the account replaced one with another password, so the owner of the mailbox may not know this one. */
type SignUpMark = 'expires' | 'contested';

/** An unverified account with a mark is deleted at this age. */
export const UNVERIFIED_LIFETIME_MS = 30 * 86_400_000;

/** Matches an encrypted code with any mark in SQL's LIKE. */
export const MARKED_CODE_PATTERN = '%.%.%';

export function withSignUpMark(sealedEmailCode: string, mark: SignUpMark): string {
  return `${sealedEmailCode}.${mark}`;
}

interface SignUp {
  readonly verified: boolean;
  readonly createdAt: number;
  readonly sealedEmailCode: string;
}

/** Whether the emailed code alone must not verify the account. */
export function isContested(account: SignUp): boolean {
  return !account.verified && markOf(account) === 'contested';
}

export function isExpiredSignUp(account: SignUp, now: number): boolean {
  return !account.verified && markOf(account) !== undefined && account.createdAt < now - UNVERIFIED_LIFETIME_MS;
}

function markOf({ sealedEmailCode }: SignUp): string | undefined {
  return sealedEmailCode.split('.')[2];
}
