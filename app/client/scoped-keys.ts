/**
 * Derives the Sync encryption key on the client from kB, the account's password-protected master key, and encrypts it
 * to the browser's public key.
 */

import { hkdf } from '@noble/hashes/hkdf.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { hexToBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import { base64url, CompactEncrypt, importJWK } from 'jose';
import { ONEPW_NAMESPACE } from '../domain/accounts/onepw-namespace.ts';
import { SYNC_SCOPE } from '../domain/oauth/scopes.ts';

const SYNC_KEY_BYTES = 64;
const FINGERPRINT_BYTES = 16;

/** A scoped key (the encryption key for one OAuth scope), in the JWK format that browsers expect. */
export interface ScopedKey {
  readonly kty: 'oct';
  readonly scope: string;
  /** 64 bytes in base64url: the encryption key followed by the signing key. */
  readonly k: string;
  /** kB's creation time in ms and a base64url prefix of its SHA-256. The client sends this to the token server. */
  readonly kid: string;
}

/**
 * Derives the Sync key, which predates other scoped keys and uses a different derivation.
 * @param options.kB 64 hex characters
 * @param options.keysChangedAt ms
 * @param options.scope the scope that the browser requested. @default the Firefox Sync scope
 */
export function deriveSyncKey({
  kB,
  keysChangedAt,
  scope = SYNC_SCOPE,
}: {
  kB: string;
  keysChangedAt: number;
  scope?: string;
}): ScopedKey {
  const secret = hexToBytes(kB);
  const key = hkdf(sha256, secret, undefined, utf8ToBytes(`${ONEPW_NAMESPACE}oldsync`), SYNC_KEY_BYTES);
  const fingerprint = sha256(secret).subarray(0, FINGERPRINT_BYTES);
  return {
    kty: 'oct',
    scope,
    k: base64url.encode(key),
    kid: `${keysChangedAt}-${base64url.encode(fingerprint)}`,
  };
}

/**
 * Encrypts scoped keys as a JWE for the browser.
 * @param keysJwk the browser's P-256 public key, as a base64url-encoded JWK
 * @throws if WebCrypto is unavailable because the page is not served over HTTPS or from localhost
 * @see RFC 7516, 7.1; RFC 7518, 4.6
 */
export async function encryptForBrowser(keys: readonly ScopedKey[], keysJwk: string): Promise<string> {
  const { kty, crv, x, y } = JSON.parse(new TextDecoder().decode(base64url.decode(keysJwk)));
  const publicKey = await importJWK({ kty, crv, x, y }, 'ECDH-ES');
  const bundle = Object.fromEntries(keys.map((key) => [key.scope, key]));
  return new CompactEncrypt(utf8ToBytes(JSON.stringify(bundle)))
    .setProtectedHeader({ alg: 'ECDH-ES', enc: 'A256GCM' })
    .encrypt(publicKey);
}
