/** Builds the payload of a storage node token. */

import { hmacSha256Text } from '../../platform/crypto/hmac.ts';
import { CERTIFICATE_LIFETIME_MS_MAX } from '../accounts/lifetimes.ts';
import type { UserClaims } from './decide-user.ts';

/** Timestamps are zero-padded so that key ids sort by time. */
const KEY_TIME_DIGITS = 13;
const HASHED_ID_CHARACTERS = 32;
export const OWNER_CHARACTERS_MAX = 255;
/** How long a token server may still accept a revoked credential, including clock skew. */
const REVOCATION_DELAY_MS = 300_000;
/** The longest lifetime that a token server can be configured to give a token. */
export const TOKEN_LIFETIME_MS_MAX = 86_400_000;
/** After this time, no token from before a revocation is left. It allows two hours for clock skew. */
export const REVOCATION_RETENTION_MS = TOKEN_LIFETIME_MS_MAX + 7_200_000;
/** After this time, a signed-out session has no token left, even one that it got just before its certificate expired. */
export const SIGN_OUT_RETENTION_MS = CERTIFICATE_LIFETIME_MS_MAX + REVOCATION_RETENTION_MS;
/** The stored id of a session or a refresh token. */
export const SESSION_ID = /^[0-9a-f]{64}$/;

/** The `valid_at` of the operator's tokens, which derive from no credential. Neither revocations nor owners apply. */
export const OPERATOR_VALID_AT = Number.MAX_SAFE_INTEGER;

export interface TokenUser extends UserClaims {
  /** The user's email-style name, `NAME@ISSUER`. */
  readonly email: string;
  /** The user's numeric id on the storage node. */
  readonly uid: number;
  readonly node: string;
  /** The id of the requesting device, if the credential includes it. */
  readonly deviceId: string | undefined;
}

interface TokenPayload extends Readonly<Record<string, unknown>> {
  readonly salt: string;
  readonly hashed_fxa_uid: string;
}

interface PayloadOptions {
  /** The HMAC key for user ids, so that nodes can count users anonymously. */
  readonly metricsKey: string;
  /** Seconds since the epoch. */
  readonly expiresAt: number;
  /** ASCII, unique per token. */
  readonly salt: string;
  /** See {@link credentialValidAt}. Only the built-in storage service reads it. */
  readonly validAt?: number;
  /** When the user signed in to open the password history, in ms since the epoch. Unset for any other credential. */
  readonly passwordHistoryAt?: number | undefined;
  /** The session or refresh token whose sign-out revokes the token. Only the built-in storage service reads it. */
  readonly sessionId?: string | undefined;
}

export function tokenPayload(user: TokenUser, options: PayloadOptions): TokenPayload {
  const { metricsKey, expiresAt, salt, validAt, passwordHistoryAt, sessionId } = options;
  const userName = ownerOf(user.email);
  const hashedUserId = hashedId(metricsKey, userName);
  return {
    node: user.node,
    uid: user.uid,
    expires: expiresAt,
    fxa_uid: userName,
    fxa_kid: keyId(user),
    hashed_fxa_uid: hashedUserId,
    hashed_device_id: hashedId(metricsKey, hashedUserId + (user.deviceId ?? 'none')),
    valid_at: validAt,
    password_history_at: passwordHistoryAt,
    sid: sessionId,
    salt,
  };
}

/**
 * Computes a token's `valid_at` field: the latest time, in ms since the epoch, at which its credential is known to have
 * been valid. The storage service rejects the token if the user's tokens were revoked after that time.
 *
 * A revocation's time is the account's new generation, so new credentials work at once, whatever the clocks say. The
 * issue time matters only if a restore has set the generation back, which would otherwise lock the user out of Sync.
 * The generation must come from the issuer. With a time of its own choice, a client could outlast a revocation.
 */
export function credentialValidAt({ generation }: Pick<UserClaims, 'generation'>, issuedAt: number): number {
  return Math.max(Number(generation), issuedAt - REVOCATION_DELAY_MS);
}

/** Reads `valid_at`. A token of an older release lacks it, and counts as issued as early as possible. */
export function readValidAt({ valid_at, expires }: Readonly<Record<string, unknown>>): number {
  return typeof valid_at === 'number' ? valid_at : Number(expires) * 1000 - TOKEN_LIFETIME_MS_MAX;
}

/** @returns undefined unless the token comes from a password history sign-in */
export function readPasswordHistoryAt({ password_history_at }: Readonly<Record<string, unknown>>): number | undefined {
  return typeof password_history_at === 'number' ? password_history_at : undefined;
}

/**
 * Reads the session or refresh token that a certificate, an access token or a storage token comes from.
 * @returns undefined if it names none, as with an external accounts service
 */
export function readSessionId({ sid }: Readonly<Record<string, unknown>>): string | undefined {
  return typeof sid === 'string' && SESSION_ID.test(sid) ? sid : undefined;
}

/** @returns undefined if the token names no key, or is the operator's */
export function readTokenKeyId({ fxa_kid, valid_at }: Readonly<Record<string, unknown>>): string | undefined {
  return typeof fxa_kid === 'string' && valid_at !== OPERATOR_VALID_AT ? fxa_kid : undefined;
}

/** Returns the `fxa_uid` of a user's tokens. It lacks the host, and so survives a change of the server's name. */
export function ownerOf(email: string): string {
  return email.slice(0, email.indexOf('@'));
}

/** Reads whose uid a token is for. @returns undefined if the token does not say, or is the operator's */
export function readOwner({ fxa_uid, valid_at }: Readonly<Record<string, unknown>>): string | undefined {
  if (typeof fxa_uid !== 'string' || fxa_uid === '' || valid_at === OPERATOR_VALID_AT) return undefined;
  // Encode and truncate, so that every store returns the value unchanged. Our own account ids are unaffected.
  return encodeURI(fxa_uid.toWellFormed()).slice(0, OWNER_CHARACTERS_MAX);
}

/** Identifies the user's encryption key by its creation time and client state. */
function keyId({ generation, keysChangedAt, clientState }: UserClaims): string {
  const createdAt = String(keysChangedAt || generation).padStart(KEY_TIME_DIGITS, '0');
  return `${createdAt}-${Buffer.from(clientState, 'hex').toString('base64url')}`;
}

function hashedId(metricsKey: string, id: string): string {
  return hmacSha256Text(Buffer.from(metricsKey), id, 'hex').slice(0, HASHED_ID_CHARACTERS);
}

/** Returns the URL of a user's data. @param pattern the service's endpoint pattern, for example `{node}/1.5/{uid}` */
export function endpointOf(
  pattern: string,
  { node, uid, service }: { readonly node: string; readonly uid: number; readonly service: string },
): string {
  return pattern.replaceAll('{node}', node).replaceAll('{uid}', String(uid)).replaceAll('{service}', service);
}
