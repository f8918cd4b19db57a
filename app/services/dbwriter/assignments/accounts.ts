/**
 * Looks up the account behind a token server user.
 * Normally, an account deletion or password change reaches the token server as an event that updates the user's record.
 * A user who has never synced has no record to update, so only this lookup can detect such a change.
 */

import { parseAccountUser } from '../../../domain/assignments/account-users.ts';
import type { AccountStore } from '../../../storage/ports.ts';

export type AccountState =
  /** The account belongs to another identity provider, so it cannot be looked up. */
  | { readonly state: 'foreign' }
  | { readonly state: 'deleted' }
  | { readonly state: 'live'; readonly generation: number };

/** Reads the account state with a cross-region read. @throws StoreUnavailable */
export type AccountLookup = (email: string) => Promise<AccountState>;

/** @param accountsHost the host in the `UID@HOST` address by which services identify a local account, if any */
export function createAccountLookup(
  store: Pick<AccountStore, 'accountByUid' | 'confirmedAccount'>,
  accountsHost: string | undefined,
): AccountLookup {
  return async (email) => {
    const user = parseAccountUser(email);
    if (user === undefined || user.host !== accountsHost) return { state: 'foreign' };
    const requester = { clientAddress: email };
    const local = await store.accountByUid(user.uid, requester);
    // The local replica may not have a password that was just set in another region.
    const account = local && (await store.confirmedAccount(local, requester));
    return account === undefined ? { state: 'deleted' } : { state: 'live', generation: account.generation };
  };
}
