/** Revokes a user's credentials at the token server when the account is deleted or its password changes. */

import { firefoxUser, keptUser, parseAccountUser, thunderbirdUser } from '../domain/assignments/account-users.ts';
import type { AssignmentStore } from './assignment-ports.ts';
import type { AccountEvent } from './records.ts';

/** The store operations that revoke credentials. They identify a user as `UID@HOST`, in a parameter named `email`. */
export type CredentialOperations = Pick<AssignmentStore, 'retireUser' | 'endOlderCredentials'>;

/**
 * Wraps the operations so that they cover a whole account. The token server has several users per account: one for
 * Firefox, one for Thunderbird, and one for each old Sync data set that was retained after a host name change. Callers
 * pass the Firefox user's identifier, from which the others are derived. `retireUser` also accepts the Thunderbird
 * user for the account, and retires only one retained set if it is given that set's name.
 */
export function forWholeAccount(operations: CredentialOperations): CredentialOperations {
  const retireWithRetainedSets = async (user: string) => {
    let setNumber = 1;
    while ((await operations.retireUser(keptUser(user, setNumber))) === 'retired') setNumber += 1;
    return operations.retireUser(user);
  };
  return {
    retireUser: async (email) => {
      if (parseAccountUser(email)?.kept !== undefined) return operations.retireUser(email);
      const user = firefoxUser(email);
      // The Firefox user comes last. If it is created meanwhile, either this call or its first assignment retires it.
      const outcomes = [await retireWithRetainedSets(thunderbirdUser(user)), await retireWithRetainedSets(user)];
      return outcomes.includes('retired') ? 'retired' : 'unknown-user';
    },
    endOlderCredentials: async (email, options) => {
      await operations.endOlderCredentials(email, options);
      await operations.endOlderCredentials(thunderbirdUser(email), options);
    },
  };
}

/** Applies an account event. A deletion revokes all credentials, and a new password revokes the older ones. */
export async function revokeServiceCredentials(
  operations: CredentialOperations,
  { kind, uid, details }: AccountEvent,
  accountsHost: string,
): Promise<void> {
  const email = `${uid}@${accountsHost}`;
  const accountOperations = forWholeAccount(operations);
  if (kind === 'delete') await accountOperations.retireUser(email);
  if (kind === 'reset' || kind === 'passwordChange')
    await accountOperations.endOlderCredentials(email, { generation: Number(details['generation']) });
}
