/**
 * Signs and verifies the tokens that authenticate users to a storage node. Both operations require the node's secret.
 */

import { timingSafeEqual } from 'node:crypto';
import { hkdfSha256, hmacSha256 } from '../../platform/crypto/hmac.ts';

const SIGNING_INFO = 'services.mozilla.com/tokenlib/v1/signing';
const DERIVATION_INFO = 'services.mozilla.com/tokenlib/v1/derive/';

const SIGNATURE_BYTES = 32;

/** A token and its Hawk key. Both are used as strings, including the base64 padding. */
export interface ServiceToken {
  readonly id: string;
  readonly key: string;
}

/**
 * Creates a token signer for one node.
 * @param secret the node's secret. It is used as text and never hex-decoded.
 * @returns a function that signs a payload. The payload must include its `salt`.
 * @see tokenlib 2.0, make_token and get_derived_secret
 */
export function createTokenSigner(
  secret: string,
): (payload: Readonly<Record<string, unknown>> & { readonly salt: string }) => ServiceToken {
  const signingKey = deriveSigningKey(secret);
  return (payload) => {
    const bytes = Buffer.from(JSON.stringify(payload));
    const id = base64(Buffer.concat([bytes, hmacSha256(signingKey, bytes)]));
    return { id, key: deriveHawkKey(secret, { id, salt: payload.salt }) };
  };
}

/**
 * Verifies and decodes a token, as a storage node does.
 * @returns the payload and Hawk key, or undefined if the token was not signed with this secret
 */
export function openServiceToken(
  id: string,
  secret: string,
): { readonly payload: Readonly<Record<string, unknown>>; readonly key: string } | undefined {
  const bytes = Buffer.from(id, 'base64url');
  const content = bytes.subarray(0, -SIGNATURE_BYTES);
  const signature = bytes.subarray(-SIGNATURE_BYTES);
  const expected = hmacSha256(deriveSigningKey(secret), content);
  if (signature.length !== SIGNATURE_BYTES || !timingSafeEqual(signature, expected)) return undefined;
  const payload = JSON.parse(content.toString()) as Readonly<Record<string, unknown>>;
  return { payload, key: deriveHawkKey(secret, { id, salt: String(payload['salt']) }) };
}

function deriveSigningKey(secret: string): Buffer {
  return hkdfSha256(secret, { salt: '', info: SIGNING_INFO });
}

function deriveHawkKey(secret: string, { id, salt }: { readonly id: string; readonly salt: string }): string {
  return base64(hkdfSha256(secret, { salt, info: DERIVATION_INFO + id }));
}

/** Padded base64url. Storage nodes reject the unpadded form. */
function base64(bytes: Buffer): string {
  return bytes.toString('base64url').padEnd(4 * Math.ceil(bytes.length / 3), '=');
}
