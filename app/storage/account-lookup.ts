/**
 * Looks up an account by email address. An address can have several equivalent forms (spellings), and any of them finds
 * the account.
 */

import { normalizeEmail } from '../domain/accounts/email-address.ts';
import { StoreUnavailable } from './errors.ts';
import { legacyEmailKeys } from './legacy-email-keys.ts';
import type { AccountReader, Requester } from './ports.ts';
import type { AccountRecord } from './records.ts';

/**
 * Finds the account for an email address. An account stays under the lookup key that it was created with, and older
 * releases derived keys differently, so their (legacy) keys are tried too. If several keys have an account, a verified
 * account is preferred, and then the account under the given spelling.
 */
export async function findAccountByAddress(
  reader: Pick<AccountReader, 'accountByEmail'>,
  email: string,
  requester: Requester | 'unconfirmed',
): Promise<AccountRecord | undefined> {
  let unverified: AccountRecord | undefined;
  let firstError: StoreUnavailable | undefined;
  for (const key of new Set([email.toLowerCase(), normalizeEmail(email), ...legacyEmailKeys(email)])) {
    try {
      const account = filterByAddress(await reader.accountByEmail(key, requester), { key, email });
      if (account?.verified === true) return account;
      unverified ??= account;
    } catch (error) {
      if (!(error instanceof StoreUnavailable)) throw error;
      // This key could not be checked, but the account may exist under the next key. Stop at the second failure, so
      // that an outage does not cost one timeout per key.
      if (firstError !== undefined) break;
      firstError = error;
    }
  }
  if (unverified === undefined && firstError !== undefined) throw firstError;
  return unverified;
}

/**
 * A legacy key can collide with the key of another domain, so check that the account really belongs to this address.
 */
function filterByAddress(account: AccountRecord | undefined, { key, email }: { key: string; email: string }) {
  if (account === undefined) return undefined;
  return [key, account.email].map(normalizeEmail).includes(normalizeEmail(email)) ? account : undefined;
}

/**
 * Finds an existing account before a sign-up. A read in the local region is usually enough, because the global LWT that
 * creates the account rejects duplicates. That LWT covers only one key, so all regions are read if the email address
 * also has legacy keys.
 */
export function findAccountBeforeSignUp(
  reader: Pick<AccountReader, 'accountByEmail'>,
  email: string,
  requester: Requester,
): Promise<AccountRecord | undefined> {
  return findAccountByAddress(reader, email, legacyEmailKeys(email).length === 0 ? 'unconfirmed' : requester);
}
