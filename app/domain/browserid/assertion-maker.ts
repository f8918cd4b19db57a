/** Creates BrowserID keys and assertions (signed proofs of a user's identity) for load tests and the token server's health check. */

import { createHash, type KeyObject, randomBytes, sign } from 'node:crypto';
import * as z from 'zod';
import { type DsaGroup, dsaPrivateKey } from './dsa-key.ts';
import type { BrowserIdAlgorithm, SerializedKey } from './verification-key.ts';

/** The DSA group that browsers use for their keys: 1024-bit p, 160-bit q. */
const GROUP_HEX = {
  p: 'ff600483db6abfc5b45eab78594b3533d550d9f1bf2a992a7a8daa6dc34f8045ad4e6e0c429d334eeeaaefd7e23d4810be00e4cc1492cba325ba81ff2d5a5b305a8d17eb3bf4a06a349d392e00d329744a5179380344e82a18c47933438f891e22aeef812d69c8f75e326cb70ea000c3f776dfdbd604638c2ef717fc26d02e17',
  q: 'e21e04f911d1ed7991008ecaab3bf775984309c3',
  g: 'c52a4a0ff3b7e61fdf1867ce84138369a6154f4afa92966e3c827e25cfa6cf508b90e5de419e1337e07a2e9e2a3cd5dea704d175f8ebf6af397d69e110b96afb17c7a03259329e4829b0d03bbc7896b15b4ade53e130858cc34d96269aa89041f409136c7242a38895c9d5bccad4f389af1d7a4bd1398bd072dffa896233397a',
} as const;
const GROUP: DsaGroup = {
  p: Buffer.from(GROUP_HEX.p, 'hex'),
  q: Buffer.from(GROUP_HEX.q, 'hex'),
  g: Buffer.from(GROUP_HEX.g, 'hex'),
};

/** The reserved email domain of load test users. */
export const LOADTEST_HOST = 'loadtest.local';

/** A key pair that signs and verifies assertions. */
export interface AssertionKey {
  readonly algorithm: BrowserIdAlgorithm;
  readonly publicKey: SerializedKey;
  readonly privateKey: KeyObject;
}

/** The format of the secret that stores a private key. */
export const privateKeySchema = z.strictObject({ x: z.string().regex(/^(?:[0-9a-f]{2}){1,20}$/) });

/** Generates a DSA private key in hex. It is one byte shorter than q, so it is always less than q. */
export function generateDsaPrivateKeyHex(): string {
  return randomBytes(GROUP.q.length - 1).toString('hex');
}

/**
 * Creates a DSA key pair.
 * @param x the private key in hex, less than q. Random by default.
 */
export function createAssertionKey(x: string = generateDsaPrivateKeyHex()): AssertionKey {
  const y = modPow(BigInt(`0x${GROUP_HEX.g}`), BigInt(`0x${x}`), BigInt(`0x${GROUP_HEX.p}`)).toString(16);
  return {
    algorithm: 'DS128',
    publicKey: { algorithm: 'DS', ...GROUP_HEX, y },
    privateKey: dsaPrivateKey(GROUP, Buffer.from(x, 'hex')),
  };
}

/** Derives a key pair from a host name. Anyone can compute it, so trust it only on loopback. */
export function wellKnownKey(host: string): AssertionKey {
  const x = BigInt(`0x${createHash('sha1').update(host).digest('hex')}`) % BigInt(`0x${GROUP_HEX.q}`);
  return createAssertionKey(x.toString(16).padStart(2 * GROUP.q.length, '0'));
}

export interface AssertionInput {
  /** Signs the certificate. */
  readonly issuerKey: AssertionKey;
  readonly userKey: AssertionKey;
  /** The issuer's host name. */
  readonly issuer: string;
  readonly email: string;
  /** The relying party's origin. */
  readonly audience: string;
  /** The expiry time, in ms since the epoch. */
  readonly expiresAt: number;
  /** Additional certificate claims, for example `fxa-generation`. */
  readonly claims?: Readonly<Record<string, unknown>>;
}

/** Creates a backed assertion: `certificate~assertion`. */
export function makeAssertion(input: AssertionInput): string {
  const { issuerKey, userKey, issuer, email, audience, expiresAt: exp, claims } = input;
  const certificate = { iss: issuer, exp, 'public-key': userKey.publicKey, principal: { email }, ...claims };
  return `${signClaims(certificate, issuerKey)}~${signClaims({ aud: audience, exp }, userKey)}`;
}

/** Signs claims as a compact JWS. */
export function signClaims(claims: unknown, { algorithm, privateKey: key }: AssertionKey): string {
  const encodeSegment = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('base64url');
  const signingInput = `${encodeSegment({ alg: algorithm })}.${encodeSegment(claims)}`;
  const hash = algorithm === 'DS128' ? 'sha1' : 'sha256';
  return `${signingInput}.${sign(hash, Buffer.from(signingInput), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}

function modPow(base: bigint, exponent: bigint, modulus: bigint): bigint {
  let result = 1n;
  let square = base % modulus;
  for (let remainingBits = exponent; remainingBits > 0n; remainingBits >>= 1n) {
    if ((remainingBits & 1n) === 1n) result = (result * square) % modulus;
    square = (square * square) % modulus;
  }
  return result;
}
