/** Builds the BrowserID support document, which publishes the identity provider's keys to relying services. */

import { createPublicKey, type KeyObject } from 'node:crypto';

/** A published public key: numbers in base64url. @see RFC 7518 */
export interface PublishedKey {
  readonly kid: string;
  readonly n: string;
  readonly e: string;
}

/** Converts an RSA public key to its published form. @throws RangeError if the key is not RSA. */
export function publishedKey(kid: string, key: KeyObject): PublishedKey {
  const { n, e, kty } = createPublicKey(key.export({ type: 'spki', format: 'pem' })).export({ format: 'jwk' });
  if (kty !== 'RSA' || n === undefined || e === undefined) throw new RangeError(`key ${kid} must be RSA, got ${kty}`);
  return { kid, n, e };
}

/**
 * Builds the document served at `/.well-known/browserid`.
 * @param keys the current signing key, followed by the previous and next keys. Legacy verifiers read only the first.
 * @returns the first key in BrowserID format (decimal numbers) and all keys as JWKs. The list must use base64url:
 * verifiers would misread decimal numbers there and reject the whole document.
 */
export function supportDocument(keys: readonly [PublishedKey, ...PublishedKey[]]): Readonly<Record<string, unknown>> {
  const [{ n, e }] = keys;
  return {
    'public-key': { algorithm: 'RS', n: decimal(n), e: decimal(e) },
    authentication: '/.well-known/browserid/sign_in.html',
    provisioning: '/.well-known/browserid/provision.html',
    keys: keys.map((key) => ({ kid: key.kid, kty: 'RSA', algorithm: 'RS', use: 'sig', n: key.n, e: key.e })),
  };
}

function decimal(base64url: string): string {
  return BigInt(`0x${Buffer.from(base64url, 'base64url').toString('hex')}`).toString();
}
