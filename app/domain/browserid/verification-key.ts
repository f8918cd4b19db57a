/**
 * Imports BrowserID public keys for signature verification. Only five combinations of algorithm and size are accepted.
 */

import { createPublicKey, type KeyObject } from 'node:crypto';
import * as z from 'zod';
import { dsaPublicKey } from './dsa-key.ts';

/** A 2048-bit number has 617 decimal digits. */
const NUMBER_CHARACTERS_MAX = 620;
const number = z.string().min(1).max(NUMBER_CHARACTERS_MAX);

/**
 * A key in any published format: original BrowserID with decimal (RS) or hex (DS) numbers, BrowserID version 2012.08.15
 * with base64url numbers, or JWK. Unknown fields are ignored.
 */
export const serializedKeySchema = z.union([
  z.object({
    algorithm: z.literal('RS'),
    version: z.string().optional(),
    kty: z.string().optional(),
    n: number,
    e: number,
  }),
  z.object({
    algorithm: z.literal('DS'),
    version: z.string().optional(),
    kty: z.string().optional(),
    p: number,
    q: number,
    g: number,
    y: number,
  }),
  z.object({ kty: z.literal('RSA'), n: number, e: number }),
  z.object({ kty: z.literal('DSA'), p: number, q: number, g: number, y: number }),
]);
export type SerializedKey = z.infer<typeof serializedKeySchema>;

/**
 * RS is RSA with PKCS #1 v1.5 and SHA-256 for all key sizes. DS is DSA with SHA-1 or SHA-256, depending on key size.
 */
export type BrowserIdAlgorithm = 'RS64' | 'RS128' | 'RS256' | 'DS128' | 'DS256';

export interface VerificationKey {
  readonly algorithm: BrowserIdAlgorithm;
  readonly key: KeyObject;
  readonly signatureBytes: number;
}

type Encoding = 'decimal' | 'hex' | 'base64url';

const RSA_ALGORITHMS: Readonly<Record<number, BrowserIdAlgorithm>> = { 512: 'RS64', 1024: 'RS128', 2048: 'RS256' };
/** Keyed by the bit lengths of p and q. */
const DSA_ALGORITHMS: Readonly<Record<string, BrowserIdAlgorithm>> = { '1024/160': 'DS128', '2048/256': 'DS256' };
/** The maximum size of an RSA public exponent. A much larger exponent would make verifying as slow as signing. */
const EXPONENT_BITS_MAX = 32;

/** @returns undefined if the key is invalid or its size is not defined by BrowserID. */
export function importVerificationKey(serialized: SerializedKey): VerificationKey | undefined {
  try {
    return 'n' in serialized ? importRsaKey(serialized) : importDsaKey(serialized);
  } catch {
    // A number was malformed, or OpenSSL rejected the key.
    return undefined;
  }
}

function importRsaKey(serialized: Extract<SerializedKey, { n: string }>): VerificationKey | undefined {
  const encoding = encodingOf(serialized, 'decimal');
  const n = decodeNumber(serialized.n, encoding);
  const e = decodeNumber(serialized.e, encoding);
  const algorithm = RSA_ALGORITHMS[bitLength(n)];
  if (algorithm === undefined || bitLength(e) > EXPONENT_BITS_MAX) return undefined;
  const jwk = { kty: 'RSA', n: n.toString('base64url'), e: e.toString('base64url') };
  return { algorithm, key: createPublicKey({ key: jwk, format: 'jwk' }), signatureBytes: n.length };
}

function importDsaKey(serialized: Extract<SerializedKey, { y: string }>): VerificationKey | undefined {
  const encoding = encodingOf(serialized, 'hex');
  const group = {
    p: decodeNumber(serialized.p, encoding),
    q: decodeNumber(serialized.q, encoding),
    g: decodeNumber(serialized.g, encoding),
  };
  const y = decodeNumber(serialized.y, encoding);
  const algorithm = DSA_ALGORITHMS[`${bitLength(group.p)}/${bitLength(group.q)}`];
  if (algorithm === undefined || group.g.length > group.p.length || y.length > group.p.length) return undefined;
  return { algorithm, key: dsaPublicKey(group, y), signatureBytes: 2 * group.q.length };
}

/** A JWK always uses base64url, even if it also has BrowserID's `algorithm` field. */
function encodingOf(serialized: SerializedKey, fallback: Encoding): Encoding {
  return serialized.kty !== undefined || ('version' in serialized && serialized.version !== undefined)
    ? 'base64url'
    : fallback;
}

const HEX = /^[0-9a-fA-F]+$/;
const BASE64URL = /^[\w-]+$/;

/** @returns the number's bytes without leading zeros. @throws Error if the text is not a positive number. */
function decodeNumber(text: string, encoding: Encoding): Buffer {
  const bytes =
    encoding === 'base64url' ? fromBase64url(text) : fromHex(encoding === 'hex' ? text : decimalToHex(text));
  const firstNonZero = bytes.findIndex((byte) => byte !== 0);
  if (firstNonZero < 0) throw new RangeError('key parameters must be positive');
  return firstNonZero === 0 ? bytes : bytes.subarray(firstNonZero);
}

function fromBase64url(text: string): Buffer {
  if (!BASE64URL.test(text)) throw new RangeError('a number must be in base64url');
  return Buffer.from(text, 'base64url');
}

function fromHex(text: string): Buffer {
  if (!HEX.test(text)) throw new RangeError('a number must be in hex');
  return Buffer.from(text.length % 2 === 0 ? text : `0${text}`, 'hex');
}

function decimalToHex(text: string): string {
  if (!/^\d+$/.test(text)) throw new RangeError('a number must be decimal');
  return BigInt(text).toString(16);
}

function bitLength(bytes: Buffer): number {
  // Subtract the leading zeros of the first byte. `clz32` treats that byte as a 32-bit number, so it counts 24 too
  // many.
  return 8 * bytes.length - Math.clz32(bytes[0] ?? 0) + 24;
}
