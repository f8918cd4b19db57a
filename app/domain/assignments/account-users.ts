/**
 * Maps an account to its token server users: one per application (Firefox, Thunderbird), plus one per data set retained
 * during a migration.
 */

/** `UID[:thunderbird][:keptN]@HOST` */
const ACCOUNT_USER = /^(([0-9a-f]{32})(?::thunderbird)?)(?::kept([1-9]\d{0,5}))?@([^@]+)$/;

export interface AccountUser {
  /** The account's uid. */
  readonly uid: string;
  /** The uid, with an application suffix unless the application is Firefox. */
  readonly name: string;
  /** The number of a retained data set. Undefined for the active user, which clients sync as. */
  readonly kept: number | undefined;
  readonly host: string;
}

/** Parses a user's address. Returns undefined if it is not in the format that the accounts service issues. */
export function parseAccountUser(email: string): AccountUser | undefined {
  const [, name, uid, kept, host] = ACCOUNT_USER.exec(email) ?? [];
  if (name === undefined || uid === undefined || host === undefined) return undefined;
  return { uid, name, kept: kept === undefined ? undefined : Number(kept), host };
}

/**
 * Returns the user address for Thunderbird's data. If Firefox and Thunderbird shared storage, each would disable the
 * other's sync engines.
 * @param firefoxUser `UID@HOST`. The result cannot collide with a real user, because no issuer certifies a local part
 * with a colon.
 */
export function thunderbirdUser(firefoxUser: string): string {
  return firefoxUser.replace('@', ':thunderbird@');
}

/**
 * Returns the address under which a user's extra data set is retained. It is never issued a token, and is not purged
 * while the account exists.
 * @param number consecutive, starting at 1
 */
export function keptUser(user: string, number: number): string {
  return user.replace('@', `:kept${number}@`);
}
