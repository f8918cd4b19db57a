/** The grant that is stored with an authorization code, and the rules for redeeming it. Pure functions. */

import { createHash, timingSafeEqual } from 'node:crypto';
import * as z from 'zod';

/** The size limit of the client's scoped keys. The sign-in page encrypts them, so no server can read them. */
export const KEYS_JWE_CHARACTERS_MAX = 1024;

export const codeGrant = z.strictObject({
  clientId: z.string().length(16),
  scope: z.string().min(1).max(1024),
  /** The PKCE challenge: a SHA-256 in base64url. */
  codeChallenge: z.string().length(43),
  keysJwe: z.string().max(KEYS_JWE_CHARACTERS_MAX).optional(),
  /** The client wants a refresh token. */
  isOffline: z.boolean(),
});
type CodeGrant = z.infer<typeof codeGrant>;

const storedGrant = codeGrant.extend({
  /** The stored id of the issuing session. Revoking the session invalidates the code. */
  sessionStoredId: z.string().length(64),
  /** When that session was created, in seconds. */
  authAt: z.int().nonnegative(),
});
export type StoredGrant = z.infer<typeof storedGrant>;

/**
 * Derives the refresh token that is issued for an authorization code.
 * The webhead (the public HTTP service) signs the access token before the code is consumed, and the access token
 * contains the refresh token's id. The webhead therefore picks the seed, which lets it compute that id in advance. The
 * seed is hashed so that a webhead cannot choose the token itself and overwrite an existing token.
 * @returns 64 hex characters
 */
export function deriveRefreshToken({ code, seed }: { readonly code: string; readonly seed: string }): string {
  return createHash('sha256').update(`refresh-token:${code}:${seed}`).digest('hex');
}

/** @throws if the text is not a valid grant, which indicates a server bug. */
export function parseStoredGrant(text: string | null): StoredGrant {
  return storedGrant.parse(JSON.parse(text ?? ''));
}

/** @returns the reason that the client cannot redeem the code, or undefined if it can. */
export function checkRedemption(
  { clientId, codeChallenge }: CodeGrant,
  redeemer: { readonly clientId: string; readonly codeVerifier: string },
): 'wrong-client' | 'wrong-verifier' | undefined {
  if (redeemer.clientId !== clientId) return 'wrong-client';
  return verifyPkce(codeChallenge, redeemer.codeVerifier) ? undefined : 'wrong-verifier';
}

/**
 * Checks a PKCE verifier against its S256 challenge.
 * @param challenge 43 characters of base64url
 * @see RFC 7636, 4.6
 */
function verifyPkce(challenge: string, verifier: string): boolean {
  const expected = createHash('sha256').update(verifier).digest('base64url');
  return challenge.length === expected.length && timingSafeEqual(Buffer.from(challenge), Buffer.from(expected));
}
