/**
 * Verifies this service's access tokens: checks the signature, and that the issuing session or refresh token is still
 * valid.
 */

import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { createLocalJWKSet, errors } from 'jose';
import { LRUCache } from 'lru-cache';
import * as z from 'zod';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { parseScopes } from '../../domain/oauth/scopes.ts';
import { verifyAccessToken } from '../../platform/crypto/access-token-verifier.ts';
import { liveCredential } from '../../storage/live-tokens.ts';
import type { AccountReader, Requester } from '../../storage/ports.ts';
import type { AccountRecord } from '../../storage/records.ts';
import { shortLivedReason } from '../../storage/token-codec.ts';
import { type KeysignerClient, KeysignerUnavailable, type PublishedKeys } from '../keysigner/client.ts';

/** The account, client and scopes of a valid access token. */
export interface GrantedAccess {
  readonly account: AccountRecord;
  readonly clientId: string;
  readonly scopes: readonly string[];
}

export interface AccessTokens {
  /**
   * Verifies an access token.
   * @returns undefined if the token is invalid or expired, or its session is no longer valid
   */
  granted(token: string, requester: Requester): Promise<GrantedAccess | undefined>;
  /** Verifies the access token in a request's Authorization header. @throws ServiceError with errno 110 */
  authenticateRequest(request: Requester & { readonly authorization: string | undefined }): Promise<GrantedAccess>;
}

interface AccessTokensOptions {
  readonly keysigner: Pick<KeysignerClient, 'publishedKeys'>;
  readonly reader: Pick<AccountReader, 'sessionWithAccount'>;
  /** The public URL: the issuer of our tokens. */
  readonly issuer: string;
  readonly sessionIdleMs: number;
  readonly now: () => number;
}

const TOKEN_CHARACTERS_MAX = 4096;
/** Bounds the cache to a few megabytes. An evicted token is verified again. */
const CACHED_TOKENS_MAX = 10_000;
const BEARER = /^Bearer +([\w.-]+)$/i;

const payloadSchema = z.object({
  sub: z.string(),
  client_id: z.string(),
  scope: z.string(),
  sid: z.string(),
  exp: z.number(),
});
type Payload = z.infer<typeof payloadSchema>;

/** Whether the header holds an OAuth access token. These are JWTs, the only bearer tokens that contain dots. */
export function hasAccessToken(authorization: string | undefined): boolean {
  return BEARER.exec(authorization ?? '')?.[1]?.includes('.') === true;
}

export function createAccessTokens(options: AccessTokensOptions): AccessTokens {
  const { reader, sessionIdleMs, now } = options;
  const verify = createCachingVerifier(options);
  const granted: AccessTokens['granted'] = async (token, requester) => {
    if (token.length > TOKEN_CHARACTERS_MAX) return undefined;
    const verified = await undefinedOnJoseError(verify(token));
    if (verified === undefined) return undefined;
    const session = liveCredential(await reader.sessionWithAccount(verified.sid, requester), {
      now: now(),
      maxIdleMs: sessionIdleMs,
    });
    if (session === undefined || session.account.uid !== verified.sub) return undefined;
    // The token of a short-lived session is only for the token server, which verifies it by its signature.
    if (shortLivedReason(session.token) !== undefined) return undefined;
    return {
      account: session.account,
      clientId: verified.client_id,
      scopes: parseScopes(verified.scope) ?? [],
    };
  };
  return {
    granted,
    authenticateRequest: async ({ authorization = '', clientAddress }) => {
      const [, token] = BEARER.exec(authorization) ?? [];
      const access = token === undefined ? undefined : await granted(token, { clientAddress });
      if (access === undefined) throw serviceError('INVALID_TOKEN');
      return access;
    },
  };
}

/** Firefox uses one access token for hours, so its signature is checked once, and again when the keys change. */
function createCachingVerifier({ keysigner, issuer, now }: AccessTokensOptions): (token: string) => Promise<Payload> {
  const verifierFor = (published: PublishedKeys) => ({
    published,
    keys: createLocalJWKSet(jsonWebKeySet(published)),
    // Keyed by token hash, so that the cache does not keep usable tokens in memory.
    payloads: new LRUCache<string, Payload>({ max: CACHED_TOKENS_MAX }),
  });
  let current: ReturnType<typeof verifierFor> | undefined;
  return async (token) => {
    const published = await keysigner.publishedKeys();
    if (current === undefined || !isDeepStrictEqual(current.published.tokenKeys, published.tokenKeys))
      current = verifierFor(published);
    // The next comparison is then one of identical objects.
    current.published = published;
    const { keys, payloads } = current;
    const id = hash('sha256', token, 'base64');
    const cached = payloads.get(id);
    if (cached !== undefined && now() < cached.exp * 1000) return cached;
    const payload = payloadSchema.parse(await verifyAccessToken(token, { keys, issuer, now: now() }));
    payloads.set(id, payload);
    return payload;
  };
}

async function undefinedOnJoseError<Value>(verifying: Promise<Value>): Promise<Value | undefined> {
  try {
    return await verifying;
  } catch (error) {
    if (error instanceof errors.JOSEError) return undefined;
    throw error;
  }
}

/**
 * Builds the JWKS for verifying access tokens.
 * @throws KeysignerUnavailable if there are no keys, because an empty set would make other services reject valid tokens
 * permanently.
 * @see RFC 7517
 */
export function jsonWebKeySet({ tokenKeys }: PublishedKeys) {
  if (tokenKeys.length === 0) throw new KeysignerUnavailable('the keysigner returned no access token keys');
  return { keys: tokenKeys.map(({ kid, n, e }) => ({ kty: 'RSA', alg: 'RS256', use: 'sig', kid, n, e })) };
}
