/**
 * HMAC-SHA256 and HKDF built on one-shot hashes. For short inputs, node:crypto's versions spend most of their time on
 * key setup.
 */

import { hash } from 'node:crypto';

const BLOCK_BYTES = 64;
const DIGEST_BYTES = 32;
const INNER_PAD = 0x36;
const OUTER_PAD = 0x5c;
/** The counter byte of HKDF's first output block. */
const FIRST_BLOCK = '\u0001';

/**
 * Returns the digest in a Buffer from Node's shared pool. node:crypto would allocate an unpooled Buffer, which costs
 * twice as much as the hash.
 */
export function sha256(data: string | Uint8Array): Buffer {
  return Buffer.from(hash('sha256', data, 'binary'), 'binary');
}

/** @see RFC 2104 */
export function hmacSha256(key: Uint8Array, text: string | Uint8Array): Buffer {
  return sha256(outerInput(key, text));
}

/** Like {@link hmacSha256}, but returns an encoded string without an intermediate Buffer. */
export function hmacSha256Text(key: Uint8Array, text: string | Uint8Array, encoding: 'base64' | 'hex'): string {
  return hash('sha256', outerInput(key, text), encoding);
}

function outerInput(key: Uint8Array, text: string | Uint8Array): Buffer {
  const blockKey = key.length > BLOCK_BYTES ? sha256(key) : key;
  const length = typeof text === 'string' ? Buffer.byteLength(text) : text.length;
  const inner = Buffer.allocUnsafe(BLOCK_BYTES + length);
  const outer = Buffer.allocUnsafe(BLOCK_BYTES + DIGEST_BYTES);
  for (let index = 0; index < BLOCK_BYTES; index += 1) {
    const byte = blockKey[index] ?? 0;
    inner[index] = byte ^ INNER_PAD;
    outer[index] = byte ^ OUTER_PAD;
  }
  if (typeof text === 'string') inner.write(text, BLOCK_BYTES);
  else inner.set(text, BLOCK_BYTES);
  outer.write(hash('sha256', inner, 'binary'), BLOCK_BYTES, 'binary');
  return outer;
}

/** Derives 32 bytes from a secret. All three inputs are encoded as UTF-8. @see RFC 5869 */
export function hkdfSha256(secret: string, { salt, info }: { readonly salt: string; readonly info: string }): Buffer {
  return hmacSha256(hmacSha256(Buffer.from(salt), secret), info + FIRST_BLOCK);
}
