/**
 * The record types of the store. Times are epoch ms; ids and encrypted keys are hex. In field names, "sealed" means
 * encrypted, and "dead" means revoked or used.
 *
 * A client derives two values from each token: an id, which it sends, and a Hawk key, with which it signs requests. The
 * store holds only a hash of the id (`storedId`), and the key encrypted under the id (`sealedHawkKey`).
 */

import type { Hex } from '../domain/accounts/hex.ts';
import type { SpelledAccount } from '../domain/accounts/spellings.ts';
import type { VerifierVersion } from '../domain/accounts/verifier.ts';

/** A special salt that invalidates the password, so that the user must reset it by email. */
export const FORCED_RESET_SALT = 'ff'.repeat(32);

/** Marks an invited account until its first password is set. No password in production has verifier version 0. */
export const INVITED_PASSWORD = { authSalt: FORCED_RESET_SALT, verifierVersion: 0 } as const;

export function isInvited({ authSalt, verifierVersion }: AccountRecord): boolean {
  return authSalt === INVITED_PASSWORD.authSalt && verifierVersion === INVITED_PASSWORD.verifierVersion;
}

/** An account without its encrypted fields. */
export interface AccountRecord {
  readonly uid: Hex;
  /**
   * The account's key, unique among live accounts: the normalized `email`, or the lowercased one for accounts from
   * older releases.
   */
  readonly normalizedEmail: string;
  /** The address as it was typed at sign-up. */
  readonly email: string;
  readonly verified: boolean;
  /** Increases whenever the password is set, which revokes older tokens. Mozilla's server calls it `verifierSetAt`. */
  readonly generation: number;
  /**
   * When kB, the key that encrypts Sync data, was last generated: at sign-up or password reset, but not at a password
   * change.
   */
  readonly keysChangedAt: number;
  readonly createdAt: number;
  readonly verifierVersion: VerifierVersion;
  /** 32 bytes, or {@link FORCED_RESET_SALT}. */
  readonly authSalt: Hex;
  /** Set while the account waits for its emailed unlock code. An operator's lock is in `sealedSecurity` instead. */
  readonly lockedAt: number | null;
  /** The Accept-Language header of the sign-up request. */
  readonly locale: string | null;
}

/**
 * An account with the data needed to check passwords, including the fields that only a dbwriter's keyring can decrypt.
 * `SpelledAccount` adds the exact spelling of the email address with which the client salted the password.
 */
export interface SealedAccountRecord extends AccountRecord, SpelledAccount {
  /**
   * Three values of 32 bytes each, encrypted and written together, in this order:
   * - kA, an account key that is not protected by the password.
   * - wrapWrapKb, which is kB encrypted twice with keys from the password: by the client, then by the server.
   * - verifyHash, against which the password is checked.
   */
  readonly sealedSecrets: string;
  /** The encrypted 16-byte email verification code, with an optional suffix (see `app/domain/accounts/sign-up-marks.ts`). */
  readonly sealedEmailCode: string;
  /** The encrypted 16-byte unlock code, while the account is locked. */
  readonly sealedUnlockCode: string | null;
  /** The second factor, recovery key and operator's lock, if ever set (see `app/domain/accounts/security.ts`). */
  readonly sealedSecurity?: string | undefined;
}

/** A long-lived credential: a session of the account's owner, or an OAuth client's refresh token. */
export interface SessionRecord {
  readonly storedId: Hex;
  readonly uid: Hex;
  readonly sealedHawkKey: Hex;
  readonly generation: number;
  readonly createdAt: number;
  readonly lastAccessAt: number;
  /** When the session last obtained a Firefox Sync token, accurate to a day; null if never. */
  readonly syncedAt: number | null;
  /** The client's User-Agent, at most 255 characters. */
  readonly userAgent: string | null;
  readonly deviceId: Hex | null;
  /** The OAuth client whose refresh token this is; null for a session. */
  readonly clientId: Hex | null;
  /** The scopes of the refresh token; null for a session. */
  readonly scope: string | null;
  /**
   * The chain of clients that passed on access to this credential, so that one can be revoked with all that it issued.
   * Undefined after a sign-in with the password. `app/domain/oauth/holders.ts` reads and writes the format.
   */
  readonly lineage?: string | undefined;
  /** How the credential was obtained, encoded by `token-codec.ts`. */
  readonly origin?: string | undefined;
  /**
   * When the user signed in, if they did so without a second factor. Cassandra uses it to reject a sign-in that a
   * lagging region accepted after the second factor was turned on. SQL stores do not keep it.
   */
  readonly passwordOnlyAt?: number | undefined;
  /** When the session was revoked. The row is retained, so that a late write cannot restore the session. */
  readonly deadAt: number | null;
}

/**
 * Tokens that are used once. A `pendingSession` is a session token that waits for the second factor. It has no session
 * row until then, so nothing that accepts sessions can accept it by mistake.
 */
export type OneTimeTokenKind =
  | 'keyFetchToken'
  | 'passwordChangeToken'
  | 'passwordForgotToken'
  | 'accountResetToken'
  | 'pendingSession'
  | 'authorizationCode';

/**
 * Whether a new token of this kind revokes the account's previous token of that kind. Tokens of the other kinds
 * coexist, because several clients may request them at once. For password forgot tokens, this also prevents an
 * attacker, who can request one for any account, from revoking the user's token.
 */
export function isReplacedByNext(kind: OneTimeTokenKind): boolean {
  return kind === 'passwordChangeToken' || kind === 'accountResetToken';
}

/** A one-time token as it is stored. `token-codec.ts` converts `payload` and `triesLeft` to and from named fields. */
export interface OneTimeTokenRecord {
  readonly kind: OneTimeTokenKind;
  readonly storedId: Hex;
  readonly uid: Hex;
  readonly sealedHawkKey: Hex;
  readonly generation: number;
  readonly createdAt: number;
  readonly payload: string | null;
  readonly triesLeft: number;
  readonly deadAt: number | null;
}

export interface DeviceRecord {
  readonly uid: Hex;
  /** 16 bytes. */
  readonly id: Hex;
  /** The `storedId` of the device's session. */
  readonly sessionStoredId: Hex;
  readonly name: string;
  readonly type: string;
  readonly createdAt: number;
  readonly pushCallback: string | null;
  readonly pushPublicKey: string | null;
  readonly pushAuthKey: string | null;
  /** The commands that the device accepts, as JSON. Only newer clients send it. */
  readonly availableCommands: string | null;
}

/** A message from one device to another, stored until the receiver fetches it. */
export interface DeviceCommandRecord {
  readonly uid: Hex;
  readonly deviceId: Hex;
  /** Increases with each message to the device. */
  readonly index: number;
  /** The name of the command, which both devices know. */
  readonly command: string;
  /** JSON, encrypted by its sender. */
  readonly payload: string;
  /** The sender's device id; null if the sender has no device. */
  readonly sender: Hex | null;
  readonly createdAt: number;
  /** When the message was delivered (given) to the device; null until then. */
  readonly givenAt: number | null;
}

export interface DeviceWithSession {
  readonly device: DeviceRecord;
  readonly session: SessionRecord;
}

export interface TokenWithAccount<Token> {
  readonly token: Token;
  /** Undefined when the account was deleted or replaced. */
  readonly account: AccountRecord | undefined;
}

/**
 * An entry in the feed, a region's log of account events. Other systems, such as the token server, read the feed to
 * keep their data about accounts current. Events of the kind `security` are not published: they serve to
 * recover from a restore, or tell the storage service of a sign-out.
 */
export interface AccountEvent {
  readonly kind: 'verified' | 'login' | 'reset' | 'passwordChange' | 'delete' | 'security';
  readonly uid: Hex;
  readonly at: number;
  /** Any of `email`, `locale`, `service`, `deviceCount`, `userAgent` and `generation`; or, for `security`, `sealed` or `sessionId`. */
  readonly details: Readonly<Record<string, string | number | null>>;
}

/** Reports that a session or refresh token is revoked. Its `reason` keeps it out of the journal. */
export function sessionSignOutEvent(
  { uid, storedId }: Pick<SessionRecord, 'uid' | 'storedId'>,
  at: number,
): AccountEvent {
  return { kind: 'security', uid, at, details: { reason: 'sign-out', sessionId: storedId } };
}

/** An event with its cursor in the feed. */
export interface StoredAccountEvent extends AccountEvent {
  /** Increases along the feed of a region; pass it back to continue. At most 64 characters. */
  readonly cursor: string;
}

/** A rate limit counter. All zeros is equivalent to a missing record. */
export interface LimitRecord {
  readonly hits: number;
  readonly windowStartedAt: number;
  readonly blockedUntil: number;
  /** After this time the record may be deleted. */
  readonly expiresAt: number;
}
