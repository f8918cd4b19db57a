/**
 * Builds the key bundle, which carries the account's two encryption keys (kA and the wrapped kB) to the client. The
 * bundle is encrypted and authenticated with keys derived from the client's key fetch token.
 */

import { createHmac, createSecretKey, hkdfSync } from 'node:crypto';
import { ONEPW_NAMESPACE } from './onepw-namespace.ts';

const KEY_BYTES = 32;

/**
 * XORs two byte arrays of equal length. Used to wrap and unwrap kB.
 * @throws RangeError if the lengths differ.
 */
export function xorBytes(left: Uint8Array, right: Uint8Array): Buffer {
  if (left.length !== right.length) throw new RangeError(`cannot xor ${left.length} bytes with ${right.length}`);
  const result = Buffer.allocUnsafe(left.length);
  for (let index = 0; index < left.length; index += 1) result[index] = (left[index] ?? 0) ^ (right[index] ?? 0);
  return result;
}

/**
 * Builds the bundle that GET /account/keys returns.
 * @param bundleKey 32 bytes derived from the key fetch token.
 * @returns 96 bytes: (kA || wrapKb) XOR a derived pad, followed by the HMAC-SHA256 of that ciphertext.
 * @throws RangeError if a key is not 32 bytes.
 * @see onepw protocol, /account/keys
 */
export function makeKeyBundle({
  bundleKey,
  kA,
  wrapKb,
}: {
  bundleKey: Uint8Array;
  kA: Uint8Array;
  wrapKb: Uint8Array;
}): Buffer {
  for (const [name, key] of Object.entries({ bundleKey, kA, wrapKb })) {
    if (key.length !== KEY_BYTES) throw new RangeError(`${name} must be ${KEY_BYTES} bytes, got ${key.length}`);
  }
  const keys = Buffer.from(
    hkdfSync('sha256', createSecretKey(bundleKey), '', `${ONEPW_NAMESPACE}account/keys`, 3 * KEY_BYTES),
  );
  const ciphertext = xorBytes(Buffer.concat([kA, wrapKb]), keys.subarray(KEY_BYTES));
  const macKey = createSecretKey(keys.subarray(0, KEY_BYTES));
  return Buffer.concat([ciphertext, createHmac('sha256', macKey).update(ciphertext).digest()]);
}
