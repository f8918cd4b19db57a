/**
 * Tracks which spelling of an email address a password was derived with. Clients salt the password with the address
 * exactly as typed, including case.
 */

/** The account fields that determine the spelling. */
export interface SpelledAccount {
  /** The address as typed at sign-up, which salted the first password. */
  readonly email: string;
  readonly createdAt: number;
  /**
   * The version of the current password. It equals `createdAt` at sign-up, and increases with every password change.
   */
  readonly generation: number;
  /** The known or probable spelling used as the salt. Undefined if only `email` is known. */
  readonly spelling?: string | undefined;
  /** The password generation for which `spelling` was confirmed. For any other generation, `spelling` is a guess. */
  readonly spellingGeneration?: number | undefined;
}

/**
 * Returns the candidate spellings for the current password, most likely first. Once a sign-in has confirmed a spelling,
 * returns only that spelling.
 * A password change can change the spelling: old clients salt the old password with the spelling that the server
 * reports, but salt the new password with the user's input (usually lowercase).
 */
export function likelySpellings({
  email,
  createdAt,
  generation,
  spelling,
  spellingGeneration,
}: SpelledAccount): readonly [string, ...string[]] {
  const [likeliest, confirmedGeneration] = spelling === undefined ? [email, createdAt] : [spelling, spellingGeneration];
  if (confirmedGeneration === generation) return [likeliest];
  const alternatives = new Set([email, email.toLowerCase()]);
  alternatives.delete(likeliest);
  return [likeliest, ...alternatives];
}
