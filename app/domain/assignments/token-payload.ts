/** Builds the payload of a storage node token. */

import { hmacSha256Text } from '../../platform/hmac.ts';
import type { UserClaims } from './decide-user.ts';

/** Timestamps are zero-padded so that key ids sort by time. */
const KEY_TIME_DIGITS = 13;
const HASHED_ID_CHARACTERS = 32;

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

/**
 * Builds a token payload.
 * @param metricsKey the HMAC key for user ids, so that nodes can count users anonymously.
 * @param expiresAt seconds since the epoch.
 * @param salt ASCII, unique per token.
 */
export function tokenPayload(
  user: TokenUser,
  { metricsKey, expiresAt, salt }: { readonly metricsKey: string; readonly expiresAt: number; readonly salt: string },
): TokenPayload {
  const userName = user.email.slice(0, user.email.indexOf('@'));
  const hashedUserId = hashedId(metricsKey, userName);
  return {
    node: user.node,
    uid: user.uid,
    expires: expiresAt,
    fxa_uid: userName,
    fxa_kid: keyId(user),
    hashed_fxa_uid: hashedUserId,
    hashed_device_id: hashedId(metricsKey, hashedUserId + (user.deviceId ?? 'none')),
    salt,
  };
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
