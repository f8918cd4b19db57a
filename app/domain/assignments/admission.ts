/** Decides whether an account may sync. The token server and the `users` commands share this decision. */

import { firefoxUser, thunderbirdUser } from './account-users.ts';
import { RETIRED_GENERATION, type UserClaims } from './decide-user.ts';

/** `open` admits every authenticated account, and `closed` only those on the allow list. */
export type SignUpPolicy = 'open' | 'closed';

interface AccountAccess {
  readonly signUp: SignUpPolicy;
  /** Whether the account is on the allow list. */
  readonly isAllowed: boolean;
  /** See {@link isAccountRetired}. */
  readonly isRetired: boolean;
}

export type Admission = 'admitted' | 'retired' | 'not-allowed';

/** The result holds for every scope. */
export function decideAdmission({ signUp, isAllowed, isRetired }: AccountAccess): Admission {
  if (isRetired) return 'retired';
  return signUp === 'open' || isAllowed ? 'admitted' : 'not-allowed';
}

type StoredUser = Pick<UserClaims, 'generation'> | undefined;

/**
 * Whether the user or their account is retired. Retiring an account marks only the users that it has at that time, so
 * the Firefox user speaks for the account, or the Thunderbird user if there is no Firefox user. A known Firefox user
 * therefore costs no second read.
 * @param user the stored user with this name
 * @param findUser reads another user of the account
 */
export async function isAccountRetired(
  { email, user }: { readonly email: string; readonly user: StoredUser },
  findUser: (email: string) => Promise<{ readonly user: StoredUser }>,
): Promise<boolean> {
  if (user?.generation === RETIRED_GENERATION) return true;
  const firefoxName = firefoxUser(email);
  if (email === firefoxName && user !== undefined) return false;
  const { user: otherUser } = await findUser(email === firefoxName ? thunderbirdUser(email) : firefoxName);
  return otherUser?.generation === RETIRED_GENERATION;
}
