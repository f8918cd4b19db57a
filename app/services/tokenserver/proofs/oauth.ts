/** Authenticates OAuth bearer tokens. JWTs are verified locally, and other tokens by the OAuth server. */

import { errors, type JWTVerifyGetKey } from 'jose';
import * as z from 'zod';
import { thunderbirdUser } from '../../../domain/assignments/account-users.ts';
import { readSessionId } from '../../../domain/assignments/token-payload.ts';
import { SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE } from '../../../domain/oauth/scopes.ts';
import { verifyAccessToken } from '../../../platform/crypto/access-token-verifier.ts';
import { isJsonTooDeep, JSON_DEPTH_MAX } from '../../../platform/text/json-depth.ts';
import { createSignInCheck, type ValidityPeriod } from '../../../platform/time/validity-period.ts';
import { TokenRefused } from '../token-errors.ts';
import { type KeyId, parseNumericClaim, type VerifiedIdentity } from './proof.ts';
import { KeyUnconfirmed } from './published-keys.ts';
import { createRemoteVerifier, type RemoteOptions, type TokenGrant } from './remote-verification.ts';

/**
 * How far in the future the key creation time in the X-KeyID header may be. This exceeds any client clock skew. The
 * server stores the newest time and rejects older ones, so a future time would lock out the user's other clients.
 */
const MAX_KEY_FUTURE_MS = 86_400_000;
const USER = /^[\w-]{1,64}$/;
/** Mozilla's server issues JWTs only to clients on a list, and such tokens to all others. */
const OPAQUE_TOKEN = /^[0-9a-f]{64}$/i;

interface OAuthOptions extends RemoteOptions {
  readonly keys: JWTVerifyGetKey;
  /**
   * The expected issuer of JWTs. If undefined, tokens may have any format.
   * Setting this disables remote verification. Otherwise each made-up token would cause a call to the OAuth server, and
   * a flood of such calls could make that server's firewall block this service.
   */
  readonly issuer?: string | undefined;
  /** Verifies tokens of 64 hex digits remotely despite `issuer`. Set `limit` too. @default false */
  readonly acceptsOpaqueTokens?: boolean;
  /** Whether the issuer is our own accounts service. Only its tokens can open the password history. @default false */
  readonly isOwnIssuer?: boolean;
  /** The host part of user names (`UID@HOST`), the same as in BrowserID assertions. */
  readonly usersHost: string;
  /** ms since the epoch */
  readonly now: () => number;
}

const accessToken = z.object({ sub: z.string(), client_id: z.string(), scope: z.string(), iat: z.number().default(0) });

/** Creates a function that verifies a bearer token and returns the identity. It throws TokenRefused. */
export function createOAuthAuthenticator(
  options: OAuthOptions,
): (token: string, keyId: KeyId | undefined) => Promise<VerifiedIdentity> {
  const { keys, issuer, acceptsOpaqueTokens = false, isOwnIssuer = false, usersHost, now } = options;
  const checkPasswordHistory = isOwnIssuer ? createPasswordHistoryCheck(now) : rejectPasswordHistoryToken;
  const callOAuthServer = createRemoteVerifier(options);
  const verifyRemotely = (token: string, keyId: KeyId | undefined): Promise<TokenGrant> => {
    rejectDeepJwt(token);
    if (issuer === undefined || (acceptsOpaqueTokens && OPAQUE_TOKEN.test(token)))
      return callOAuthServer(token, keyId?.clientState ?? '');
    throw new TokenRefused('INVALID_CREDENTIALS', {
      reason: 'the accounts service did not issue the token, or does not publish the key that signed it',
    });
  };
  return async (token, keyId) => {
    const grant =
      (await verifyJwt(token, { keys, issuer, now: now() }, checkPasswordHistory)) ??
      (await verifyRemotely(token, keyId));
    const { user: uid, scopes, keysChangedAt, serverTime, sessionId, passwordHistory } = grant;
    const email = USER.test(uid) ? userForScopes(scopes, `${uid}@${usersHost}`) : undefined;
    if (email === undefined) throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the token is not for Sync' });
    if (keyId === undefined) throw new TokenRefused('MISSING_KEY_ID', { reason: 'no X-KeyID' });
    const generation = parseNumericClaim(grant.generation ?? undefined, 'INVALID_GENERATION');
    // Our own clock may have been set back since the key was created.
    if (keyId.keysChangedAt > Math.max(now(), serverTime, Number(generation)) + MAX_KEY_FUTURE_MS)
      throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'X-KeyID has a time of more than a day in the future' });
    // The client controls X-KeyID, so its timestamp must match the signed claim in the token.
    if (
      keysChangedAt !== undefined &&
      parseNumericClaim(keysChangedAt, 'INVALID_KEYS_CHANGED_AT') !== keyId.keysChangedAt
    )
      throw new TokenRefused('INVALID_KEYS_CHANGED_AT', {
        reason: 'the time in X-KeyID is not the one in the token: it must be in milliseconds',
      });
    return { ...keyId, email, generation, deviceId: undefined, sessionId, passwordHistory };
  };
}

/** Returns the period of a password history session's token. @throws TokenRefused if it has expired */
type PasswordHistoryCheck = (claims: Readonly<Record<string, unknown>>) => ValidityPeriod | undefined;

function createPasswordHistoryCheck(now: () => number): PasswordHistoryCheck {
  const isExpired = createSignInCheck(now);
  return ({ sub, exp, password_history_at: startsAt }) => {
    if (typeof startsAt !== 'number') return undefined;
    if (!isExpired(String(sub), startsAt)) return { startsAt, expiresAt: Number(exp) * 1000 };
    throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the password history session has expired' });
  };
}

/** Ignoring the claim would exchange a token of a few minutes for an ordinary Sync token. */
const rejectPasswordHistoryToken: PasswordHistoryCheck = (claims) => {
  if (claims['password_history_at'] === undefined) return undefined;
  throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the token is for the password history of another server' });
};

/** Returns the storage user that the scopes grant access to, or undefined without a Sync scope. */
function userForScopes(scopes: readonly string[], firefoxUser: string): string | undefined {
  if (scopes.includes(SYNC_SCOPE)) return firefoxUser;
  return scopes.includes(THUNDERBIRD_SYNC_SCOPE) ? thunderbirdUser(firefoxUser) : undefined;
}

/** @returns undefined if the token is not a JWT or its signing key is not published. */
async function verifyJwt(
  token: string,
  options: { readonly keys: JWTVerifyGetKey; readonly issuer: string | undefined; readonly now: number },
  checkPasswordHistory: PasswordHistoryCheck,
): Promise<TokenGrant | undefined> {
  try {
    // The audience is the requesting client, so it is not checked. The scope identifies the service.
    const payload = await verifyAccessToken(token, options);
    const claims = accessToken.safeParse(payload);
    if (!claims.success)
      throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the token lacks a user, client or scope' });
    const { sub: user, scope, iat } = claims.data;
    return {
      user,
      scopes: scope.split(/\s+/),
      generation: payload['fxa-generation'],
      keysChangedAt: payload['fxa-keysChangedAt'],
      serverTime: iat * 1000,
      sessionId: readSessionId(payload),
      passwordHistory: checkPasswordHistory(payload),
    };
  } catch (cause) {
    // The check remembers the expiry, in case the clock is set back.
    if (cause instanceof errors.JWTExpired) checkPasswordHistory(cause.payload);
    if (cause instanceof errors.JWSInvalid || cause instanceof errors.JWKSNoMatchingKey) return undefined;
    // Without an issuer, the OAuth server decides about tokens with unknown keys.
    if (cause instanceof KeyUnconfirmed && options.issuer === undefined) return undefined;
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
