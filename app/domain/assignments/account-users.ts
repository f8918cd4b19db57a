/**
 * Builds and parses the email-style names that identify an account's users on the token server. An account has one user
 * per application (Firefox, Thunderbird). It also has a "kept" user for each extra set of Sync data that was retained
 * during a server migration.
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

/** Parses a user name. Returns undefined if the name is not in the format that the accounts service issues. */
export function parseAccountUser(email: string): AccountUser | undefined {
  const [, name, uid, kept, host] = ACCOUNT_USER.exec(email) ?? [];
  if (name === undefined || uid === undefined || host === undefined) return undefined;
  return { uid, name, kept: kept === undefined ? undefined : Number(kept), host };
}

/** Returns the account's uid from any of its user names, with or without the host. */
export function uidOfUser(user: string): string {
  return user.replace(/[:@].*/, '');
}

/** Returns the account's Firefox user from any of its user names. */
export function firefoxUser(user: string): string {
  return user.replace(/(?::thunderbird)?(?::kept\d+)?@/, '@');
}

/**
 * Returns the user name for Thunderbird's data. If Firefox and Thunderbird shared storage, each would disable the
 * other's sync engines.
 * The result cannot collide with another user's name, because no identity provider certifies a name with a colon before
 * the `@`.
 * @param user the Firefox user, `UID@HOST`
 */
export function thunderbirdUser(user: string): string {
  return user.replace('@', ':thunderbird@');
}

/** @param name a user's name, with or without its host */
export function isThunderbirdUser(name: string): boolean {
  return name.includes(':thunderbird');
}

/**
 * Returns the user name under which an extra data set is retained. No token is ever issued for this name, and its data
 * is not purged while the account exists.
 * @param number the data set's number. Sets are numbered consecutively from 1.
 */
export function keptUser(user: string, number: number): string {
  return user.replace('@', `:kept${number}@`);
}
