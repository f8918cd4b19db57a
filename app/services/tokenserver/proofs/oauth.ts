/** Authenticates OAuth bearer tokens. JWTs are verified locally, and other tokens by the OAuth server. */

import { createHash } from 'node:crypto';
import { errors, type JWTVerifyGetKey } from 'jose';
import { LRUCache } from 'lru-cache';
import { type Dispatcher, request } from 'undici';
import * as z from 'zod';
import { thunderbirdUser } from '../../../domain/assignments/account-users.ts';
import { SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE } from '../../../domain/oauth/scopes.ts';
import { verifyAccessToken } from '../../../platform/access-token-verifier.ts';
import { isJsonTooDeep, JSON_DEPTH_MAX, parseBoundedJson } from '../../../platform/json-depth.ts';
import { TokenRefused } from '../token-errors.ts';
import { type KeyId, parseNumericClaim, type VerifiedIdentity } from './proof.ts';
import { createPublishedKeys, type KeysFile } from './published-keys.ts';

const VERIFY_TIMEOUT_MS = 5000;
/** Limits concurrent remote verifications, because an attacker can send any number of made-up tokens. */
const MAX_CONCURRENT_VERIFICATIONS = 64;
/**
 * How far in the future the key creation time in the X-KeyID header may be. This exceeds any client clock skew. The
 * server stores the newest time and rejects older ones, so a future time would lock out the user's other clients.
 */
const MAX_KEY_FUTURE_MS = 86_400_000;
const CACHE_SIZE = 10_000;
const CACHE_TTL_MS = 300_000;
const USER = /^[\w-]{1,64}$/;

interface OAuthOptions {
  readonly url: string;
  /**
   * The expected issuer, if the OAuth server issues only JWTs. If undefined, tokens may have any format.
   * Setting this disables remote verification. Otherwise each made-up token would cause a call to the OAuth server, and
   * a flood of such calls could make that server's firewall block this service.
   */
  readonly issuer?: string | undefined;
  readonly keysFile?: KeysFile | undefined;
  /** The host part of user names (`UID@HOST`), the same as in BrowserID assertions. */
  readonly usersHost: string;
  readonly agent: Dispatcher;
  /** ms since the epoch */
  readonly now: () => number;
}

interface TokenGrant {
  readonly user: string;
  readonly scopes: readonly string[];
  readonly generation: unknown;
  /** When the user's encryption key was created, if the token includes that claim. */
  readonly keysChangedAt?: unknown;
}

const accessToken = z.object({ sub: z.string(), client_id: z.string(), scope: z.string() });
const verifiedToken = z.object({
  user: z.string(),
  client_id: z.string(),
  scope: z.array(z.string()),
  generation: z.unknown().optional(),
});

/** Creates a function that verifies a bearer token and returns the identity. It throws TokenRefused. */
export function createOAuthAuthenticator(
  options: OAuthOptions,
): (token: string, keyId: KeyId | undefined) => Promise<VerifiedIdentity> {
  const { url, issuer, usersHost, now } = options;
  const keys = createPublishedKeys(url, options.keysFile);
  // Keyed by token hash, so that the cache does not keep usable tokens in memory.
  const cache = new LRUCache<string, TokenGrant>({ max: CACHE_SIZE, ttl: CACHE_TTL_MS });
  let inFlight = 0;
  const verifyRemotely = async (token: string): Promise<TokenGrant> => {
    rejectDeepJwt(token);
    if (issuer !== undefined)
      throw new TokenRefused('INVALID_CREDENTIALS', {
        reason: 'the accounts service did not issue the token, or does not publish the key that signed it',
      });
    const id = createHash('sha256').update(token).digest('base64');
    const cached = cache.get(id);
    if (cached !== undefined) return cached;
    if (inFlight >= MAX_CONCURRENT_VERIFICATIONS)
      throw new TokenRefused('ISSUER_UNAVAILABLE', { reason: 'too many tokens are being verified' });
    inFlight += 1;
    try {
      const grant = await callVerifyEndpoint(options, token);
      cache.set(id, grant);
      return grant;
    } finally {
      inFlight -= 1;
    }
  };
  return async (token, keyId) => {
    const grant = (await verifyJwt(token, { keys, issuer, now: now() })) ?? (await verifyRemotely(token));
    const { user: uid, scopes, generation, keysChangedAt } = grant;
    const email = USER.test(uid) ? userForScopes(scopes, `${uid}@${usersHost}`) : undefined;
    if (email === undefined) throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the token is not for Sync' });
    if (keyId === undefined) throw new TokenRefused('MISSING_KEY_ID', { reason: 'no X-KeyID' });
    if (keyId.keysChangedAt > BigInt(now() + MAX_KEY_FUTURE_MS))
      throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'X-KeyID has a time of more than a day in the future' });
    // The client controls X-KeyID, so its timestamp must match the signed claim in the token.
    if (
      keysChangedAt !== undefined &&
      parseNumericClaim(keysChangedAt, 'INVALID_KEYS_CHANGED_AT') !== keyId.keysChangedAt
    )
      throw new TokenRefused('INVALID_KEYS_CHANGED_AT', {
        reason: 'the time in X-KeyID is not the one in the token: it must be in milliseconds',
      });
    const generationClaim = generation === null ? undefined : generation;
    return {
      ...keyId,
      email,
      generation: parseNumericClaim(generationClaim, 'INVALID_GENERATION'),
      deviceId: undefined,
    };
  };
}

/** Returns the storage user that the scopes grant access to, or undefined without a Sync scope. */
function userForScopes(scopes: readonly string[], firefoxUser: string): string | undefined {
  if (scopes.includes(SYNC_SCOPE)) return firefoxUser;
  return scopes.includes(THUNDERBIRD_SYNC_SCOPE) ? thunderbirdUser(firefoxUser) : undefined;
}

/** @returns undefined if the token is not a JWT or its signing key is not published. */
async function verifyJwt(
  token: string,
  options: { readonly keys: JWTVerifyGetKey; readonly issuer: string | undefined; readonly now: number },
): Promise<TokenGrant | undefined> {
  try {
    // The audience is the requesting client, so it is not checked. The scope identifies the service.
    const payload = await verifyAccessToken(token, options);
    const claims = accessToken.safeParse(payload);
    if (!claims.success)
      throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the token lacks a user, client or scope' });
    const { sub: user, scope } = claims.data;
    return {
      user,
      scopes: scope.split(/\s+/),
      generation: payload['fxa-generation'],
      keysChangedAt: payload['fxa-keysChangedAt'],
    };
  } catch (cause) {
    if (cause instanceof errors.JWSInvalid || cause instanceof errors.JWKSNoMatchingKey) return undefined;
    throw cause instanceof TokenRefused ? cause : toJwtError(cause);
  }
}

/**
 * Rejects deeply nested JSON, which jose would parse before checking the signature. The request header limit already
 * bounds the size. @throws TokenRefused
 */
export function rejectDeepJwt(token: string): void {
  const parts = token.split('.', 3);
  if (parts.length === 3 && parts.slice(0, 2).some((part) => isJsonTooDeep(Buffer.from(part, 'base64url').toString())))
    throw new TokenRefused('INVALID_CREDENTIALS', {
      reason: `the token is nested more than ${JSON_DEPTH_MAX} levels deep`,
    });
}

/** Classifies a jose failure as either an invalid token or an unavailable key server. */
export function toJwtError(cause: unknown): TokenRefused {
  // Errors that are not jose's come from fetching the keys.
  const isInvalidToken = cause instanceof errors.JOSEError && !(cause instanceof errors.JWKSInvalid);
  return new TokenRefused(isInvalidToken ? 'INVALID_CREDENTIALS' : 'ISSUER_UNAVAILABLE', { cause });
}

async function callVerifyEndpoint({ url, agent }: OAuthOptions, token: string): Promise<TokenGrant> {
  const response = await request(`${url}/v1/verify`, {
    method: 'POST',
    dispatcher: agent,
    signal: AbortSignal.timeout(VERIFY_TIMEOUT_MS),
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ token }),
  })
    .then(async ({ statusCode, body }) => ({ statusCode, text: await body.text() }))
    .catch((cause: unknown) => {
      throw new TokenRefused('ISSUER_UNAVAILABLE', { cause });
    });
  if (response.statusCode >= 500)
    throw new TokenRefused('ISSUER_UNAVAILABLE', { reason: `the OAuth server returned status ${response.statusCode}` });
  const verified = response.statusCode === 200 ? verifiedToken.safeParse(parseJson(response.text)) : undefined;
  if (verified?.success !== true)
    throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the OAuth server does not know the token' });
  const { user, scope: scopes, generation } = verified.data;
  return { user, scopes, generation };
}

function parseJson(text: string): unknown {
  try {
    return parseBoundedJson(text);
  } catch {
    return undefined;
  }
}
