/** Derives the token id, Hawk key and bundle key from a client's token. */

import { createSecretKey, hkdfSync } from 'node:crypto';
import type { Hex } from './hex.ts';
import { ONEPW_NAMESPACE } from './onepw-namespace.ts';
import { storedTokenId } from './sealing.ts';

export const TOKEN_BYTES = 32;

/**
 * Token kinds that clients sign requests with. The name is an input to the derivation, so a token cannot be used as
 * another kind.
 */
export const TOKEN_KINDS = [
  'sessionToken',
  'keyFetchToken',
  'passwordChangeToken',
  'passwordForgotToken',
  'accountResetToken',
] as const;
export type TokenKind = (typeof TOKEN_KINDS)[number];

/**
 * Prefixes that identify the token kind when a client sends the token id as a Bearer credential instead of signing with
 * Hawk.
 */
const PREFIXES: Readonly<Record<TokenKind, string>> = {
  sessionToken: 'fxs',
  keyFetchToken: 'fxk',
  passwordChangeToken: 'fxpc',
  passwordForgotToken: 'fxpf',
  accountResetToken: 'fxar',
};
const BEARER_ID = /^Bearer (fx[a-z]+)_([0-9a-f]{64})$/i;

/**
 * Returns the lowercase token id from an Authorization header, or undefined if the header has no token of this kind.
 */
export function tokenIdInHeader(kind: TokenKind, authorization: string): Hex | undefined {
  const [, prefix, id] = BEARER_ID.exec(authorization) ?? [];
  return prefix?.toLowerCase() === PREFIXES[kind] ? id?.toLowerCase() : undefined;
}

/** Tokens that OAuth clients send unsigned. */
export type BearerTokenKind = 'authorizationCode' | 'refreshToken';

const BEARER = /^Bearer ([0-9a-f]{64})$/i;

/** Returns the stored id of the refresh token in an Authorization header, or undefined if there is none. */
export function refreshTokenInHeader(authorization: string | undefined): Hex | undefined {
  const [, token] = BEARER.exec(authorization ?? '') ?? [];
  return token === undefined ? undefined : storedBearerId('refreshToken', token);
}

/** The stored id of a code or refresh token. @param token 64 hex characters */
export function storedBearerId(kind: BearerTokenKind, token: Hex): Hex {
  return storedTokenId(deriveToken(kind, Buffer.from(token, 'hex')).tokenId.toString('hex'));
}

interface TokenKeys {
  /** 32 bytes, used in hex as the Hawk id. Only its SHA-256 is stored. */
  readonly tokenId: Buffer;
  /** 32 bytes; the Hawk key. */
  readonly hawkKey: Buffer;
  /** 32 bytes. Encrypts the bundle that the token fetches. Never stored. */
  readonly bundleKey: Buffer;
}

/**
 * Derives a token's id and keys.
 * @param token 32 random bytes, returned to the client once and never stored.
 * @returns three consecutive 32-byte slices of unsalted HKDF-SHA256 output.
 * @throws RangeError if `token` is not 32 bytes, which is a server bug rather than a client error.
 * @see onepw protocol; RFC 5869
 */
export function deriveToken(kind: TokenKind | BearerTokenKind, token: Uint8Array): TokenKeys {
  if (token.length !== TOKEN_BYTES) throw new RangeError(`${kind} must be ${TOKEN_BYTES} bytes, got ${token.length}`);
  const bytes = Buffer.from(hkdfSync('sha256', createSecretKey(token), '', ONEPW_NAMESPACE + kind, 3 * TOKEN_BYTES));
  return { tokenId: bytes.subarray(0, 32), hawkKey: bytes.subarray(32, 64), bundleKey: bytes.subarray(64) };
}
