/**
 * Learns which spelling of an email address (for example, its capitalization) was used to salt the password. Clients
 * salt with the address as typed, and do not reliably report that spelling when they set a password. The dbwriter
 * records the spelling of a successful sign-in, and returns it as a hint to clients that try a different spelling.
 */

import { normalizeEmail } from '../../../domain/accounts/email-address.ts';
import { likelySpellings } from '../../../domain/accounts/spellings.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { Requester } from '../../../storage/ports.ts';
import type { SealedAccountRecord } from '../../../storage/records.ts';
import type { CommandContext } from './context.ts';

interface SignInAttempt {
  /** The email address as the user typed it. */
  readonly typedEmail?: string | undefined;
  readonly request: Requester;
}

/** Returns the typed address if it normalizes to the account's address. */
export function matchingSpelling(
  { email }: Pick<SealedAccountRecord, 'email'>,
  { typedEmail }: Pick<SignInAttempt, 'typedEmail'>,
) {
  const matches = typedEmail !== undefined && normalizeEmail(typedEmail) === normalizeEmail(email);
  return matches ? typedEmail : undefined;
}

/**
 * Records the spelling used with a correct password. If the client was following a hint, its preceding failed
 * sign-in no longer counts toward the rate limit.
 */
export async function rememberSpelling(
  { store, limits, log }: CommandContext,
  account: SealedAccountRecord,
  attempt: SignInAttempt,
): Promise<void> {
  const spelling = matchingSpelling(account, attempt);
  if (spelling === undefined) return;
  const { email, generation } = account;
  const [likeliest, ...others] = likelySpellings(account);
  // Skip the write if this spelling is already the only candidate.
  if (spelling !== likeliest || others.length > 0)
    // Do not await this write: during a partition between regions, it would use the whole request timeout. If the write
    // fails, the next sign-in repeats it.
    store.rememberSpelling(account, { generation, spelling }).catch((error: unknown) => {
      if (!(error instanceof StoreUnavailable)) log.error({ err: error }, 'failed to store the email spelling');
    });
  const { clientAddress } = attempt.request;
  try {
    // `takeSpellingHint` consumes the record of a hint sent to this client, and returns whether there was one.
    if (await limits.takeSpellingHint({ clientAddress, spelling }))
      await limits.forgiveFailure({ clientAddress, email });
  } catch (error) {
    // Accept a correct password even if the counters cannot be updated.
    if (!(error instanceof StoreUnavailable)) throw error;
  }
}

/** Returns the spelling that a client should try after a wrong password, or null if there is none. */
export async function spellingToTry(
  { limits }: CommandContext,
  account: SealedAccountRecord,
  attempt: SignInAttempt,
): Promise<string | null> {
  const typed = matchingSpelling(account, attempt);
  const candidates = likelySpellings(account);
  const spelling = candidates.find((candidate) => candidate !== typed);
  if (typed === undefined || spelling === undefined) return null;
  const { clientAddress } = attempt.request;
  // Send no further hint if this attempt already followed a hint. Otherwise a client with a wrong password would
  // alternate between two spellings forever.
  if (candidates.includes(typed) && (await limits.takeSpellingHint({ clientAddress, spelling: typed }))) return null;
  await limits.recordSpellingHint({ clientAddress, spelling });
  return spelling;
}
