/** Revokes a user's service credentials when the account is deleted or its password changes. */

import { keptUser, thunderbirdUser } from '../domain/assignments/account-users.ts';
import type { AssignmentStore } from './assignment-ports.ts';
import type { AccountEvent } from './records.ts';

/** The store operations that revoke credentials, keyed by the user's address. */
export type CredentialOperations = Pick<AssignmentStore, 'retireUser' | 'endOlderCredentials'>;

/**
 * Extends the operations to all service users of an account (Firefox, Thunderbird and retained data sets), given the
 * Firefox user's address.
 */
export function forWholeAccount(operations: CredentialOperations): CredentialOperations {
  const retireWithKeptData = async (user: string) => {
    let number = 1;
    while ((await operations.retireUser(keptUser(user, number))) === 'retired') number += 1;
    return operations.retireUser(user);
  };
  return {
    retireUser: async (email) => {
      const outcomes = [await retireWithKeptData(email), await retireWithKeptData(thunderbirdUser(email))];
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
  const account = forWholeAccount(operations);
  if (kind === 'delete') await account.retireUser(email);
  if (kind === 'reset' || kind === 'passwordChange')
    await account.endOlderCredentials(email, { generation: Number(details['generation']) });
}
