/** DER-encodes DSA keys and signatures from raw integers. JWK does not cover DSA, so node:crypto needs DER. */

import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';

/** DSA domain parameters as big-endian bytes. */
export interface DsaGroup {
  readonly p: Buffer;
  readonly q: Buffer;
  readonly g: Buffer;
}

const SEQUENCE = 0x30;
const INTEGER = 0x02;
const BIT_STRING = 0x03;
const OCTET_STRING = 0x04;
/** 1.2.840.10040.4.1, id-dsa. */
const DSA_IDENTIFIER = Buffer.from('06072a8648ce380401', 'hex');
const ZERO = Buffer.of(0);
const HIGHEST_BIT = 0x80;
const LONG_FORM = 0x80;

/** Imports the public key `y`. @throws the OpenSSL error if the key is invalid. @see RFC 3279, 2.3.2 */
export function dsaPublicKey(group: DsaGroup, y: Buffer): KeyObject {
  const key = element(SEQUENCE, algorithm(group), element(BIT_STRING, ZERO, integer(y)));
  // Importing PEM is twice as fast as importing DER, which requires an options object.
  return createPublicKey(`-----BEGIN PUBLIC KEY-----\n${key.toString('base64')}\n-----END PUBLIC KEY-----`);
}

/** Imports the private key `x`. @see RFC 5958 */
export function dsaPrivateKey(group: DsaGroup, x: Buffer): KeyObject {
  const key = element(SEQUENCE, integer(ZERO), algorithm(group), element(OCTET_STRING, integer(x)));
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}

/** Converts a signature from `r || s` (equal lengths) to DER. @see RFC 3279, 2.2.2 */
export function dsaSignature(bytes: Buffer): Buffer {
  const half = bytes.length / 2;
  return element(SEQUENCE, integer(bytes.subarray(0, half)), integer(bytes.subarray(half)));
}

function algorithm({ p, q, g }: DsaGroup): Buffer {
  return element(SEQUENCE, DSA_IDENTIFIER, element(SEQUENCE, integer(p), integer(q), integer(g)));
}

/**
 * Encodes a DER INTEGER. Strips leading zeros, then adds one if the high bit is set so that the value stays positive.
 */
function integer(bytes: Buffer): Buffer {
  const first = bytes.findIndex((byte) => byte !== 0);
  const number = first < 0 ? ZERO : bytes.subarray(first);
  return (number[0] ?? 0) >= HIGHEST_BIT ? element(INTEGER, ZERO, number) : element(INTEGER, number);
}

/** Encodes a DER tag, length and value. The value must be under 64 KiB. */
function element(type: number, ...parts: readonly Buffer[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const lengthBytes = length < LONG_FORM ? [length] : [LONG_FORM + 2, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(type, ...lengthBytes), ...parts]);
}
