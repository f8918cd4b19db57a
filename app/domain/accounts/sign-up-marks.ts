/**
 * Sign-up marks, which record that an unverified account expires and whether it is contested.
 * Sign-up appends the mark to the encrypted email verification code: `<key id>.<ciphertext>.<mark>`. Older releases
 * ignore the mark when they decrypt the code, and drop the mark when they replace the account. An account without a
 * mark was therefore created by an older release, and never expires.
 */

/**
 * `expires`: a normal sign-up.
 * `contested`: the sign-up replaced an unverified account that had a different password. An attacker, rather than the
 * mailbox owner, may have chosen the current password.
 */
type SignUpMark = 'expires' | 'contested';

/** An unverified account with either mark is deleted at this age. */
export const UNVERIFIED_LIFETIME_MS = 30 * 86_400_000;

/** A SQL LIKE pattern that matches an encrypted code with either mark. */
export const MARKED_CODE_PATTERN = '%.%.%';

export function withSignUpMark(sealedEmailCode: string, mark: SignUpMark): string {
  return `${sealedEmailCode}.${mark}`;
}

interface SignUp {
  readonly verified: boolean;
  readonly createdAt: number;
  readonly sealedEmailCode: string;
}

/** Whether the account is contested. The emailed code is not enough to verify a contested account. */
export function isContested(account: SignUp): boolean {
  return !account.verified && parseMark(account) === 'contested';
}

export function isExpiredSignUp(account: SignUp, now: number): boolean {
  return !account.verified && parseMark(account) !== undefined && account.createdAt < now - UNVERIFIED_LIFETIME_MS;
}

function parseMark({ sealedEmailCode }: SignUp): string | undefined {
  return sealedEmailCode.split('.')[2];
}
