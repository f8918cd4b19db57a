/**
 * Looks up the account behind a token server user. Account events update only users who already have a record, so a
 * deletion or password change before the user's first sync can be detected only by this lookup.
 */

import { parseAccountUser } from '../../../domain/assignments/account-users.ts';
import type { AccountStore } from '../../../storage/ports.ts';

export type AccountState =
  /** A user of another issuer. Only that issuer's events revoke the user's credentials. */
  | { readonly state: 'foreign' }
  | { readonly state: 'deleted' }
  | { readonly state: 'live'; readonly generation: number };

/** Reads the account state with a cross-region read. @throws StoreUnavailable */
export type AccountLookup = (email: string) => Promise<AccountState>;

/** @param accountsHost the host in the `UID@HOST` address by which services identify an account */
export function createAccountLookup(
  store: Pick<AccountStore, 'accountByUid' | 'confirmedAccount'>,
  accountsHost: string,
): AccountLookup {
  return async (email) => {
    const user = parseAccountUser(email);
    if (user?.host !== accountsHost) return { state: 'foreign' };
    const requester = { clientAddress: email };
    const local = await store.accountByUid(user.uid, requester);
    // The local replica may not have a password that was just set in another region.
    const account = local && (await store.confirmedAccount(local, requester));
    return account === undefined ? { state: 'deleted' } : { state: 'live', generation: account.generation };
  };
}
