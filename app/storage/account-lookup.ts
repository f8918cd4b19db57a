/** Looks up an account by email address, whichever spelling of the address is given. */

import { normalizeEmail } from '../domain/accounts/email-address.ts';
import { StoreUnavailable } from './errors.ts';
import { legacyEmailKeys } from './legacy-email-keys.ts';
import type { AccountReader, Requester } from './ports.ts';
import type { AccountRecord } from './records.ts';

/**
 * Finds the account for an email address. Accounts keep the key that they were created with, so legacy keys are tried
 * too if the address has several spellings. If two keys have an account, each spelling resolves to its own account,
 * except that a verified account takes precedence over an unverified one.
 */
export async function findAccountByAddress(
  reader: Pick<AccountReader, 'accountByEmail'>,
  email: string,
  requester: Requester | 'unconfirmed',
): Promise<AccountRecord | undefined> {
  let unverified: AccountRecord | undefined;
  let unavailable: StoreUnavailable | undefined;
  for (const key of new Set([email.toLowerCase(), normalizeEmail(email), ...legacyEmailKeys(email)])) {
    try {
      const found = filterByAddress(await reader.accountByEmail(key, requester), { key, email });
      if (found?.verified === true) return found;
      unverified ??= found;
    } catch (error) {
      if (!(error instanceof StoreUnavailable)) throw error;
      // A miss under one key could not be confirmed, but the account may exist under the next key. Stop at the second
      // failure, so that an outage does not cost one timeout per key.
      if (unavailable !== undefined) break;
      unavailable = error;
    }
  }
  if (unverified === undefined && unavailable !== undefined) throw unavailable;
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
 * Finds an existing account before a sign-up. A local read is enough, because a global LWT creates the new account. A
 * miss is confirmed globally only if the address has other spellings, since each spelling has a separate claim.
 */
export function accountBeforeSignUp(
  reader: Pick<AccountReader, 'accountByEmail'>,
  email: string,
  requester: Requester,
): Promise<AccountRecord | undefined> {
  return findAccountByAddress(reader, email, legacyEmailKeys(email).length === 0 ? 'unconfirmed' : requester);
}
