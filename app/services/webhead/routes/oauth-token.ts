/** The OAuth token endpoint. It accepts an authorization code, a refresh token or a session. */

import * as z from 'zod';
import type { HawkProof, RequestContext } from '../../../dbwriter-protocol/values.ts';
import { storedTokenId } from '../../../domain/accounts/sealing.ts';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { PASSWORD_HISTORY_REASON } from '../../../domain/accounts/short-lived-session.ts';
import { deriveToken, storedBearerId, TOKEN_BYTES } from '../../../domain/accounts/tokens.ts';
import { ACCESS_TOKEN_SECONDS_MAX } from '../../../domain/oauth/access-token.ts';
import { decideAccessScope, decideRefreshScope, decideScope } from '../../../domain/oauth/authorization.ts';
import { checkRedemption, deriveRefreshToken } from '../../../domain/oauth/authorization-code.ts';
import { requestedScope } from '../../../domain/oauth/clients.ts';
import { parseScopes, SYNC_SCOPE, SYNC_SCOPES } from '../../../domain/oauth/scopes.ts';
import type { ValidityPeriod } from '../../../platform/time/validity-period.ts';
import { type LiveToken, liveDecodedToken, liveRefreshToken, sessionPeriod } from '../../../storage/live-tokens.ts';
import type { AccountRecord, SessionRecord } from '../../../storage/records.ts';
import { shortLivedReason } from '../../../storage/token-codec.ts';
import { defineRoute, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { hex } from '../values.ts';

const ttl = z.coerce
  .number()
  .int()
  .min(1)
  .transform((seconds) => Math.min(seconds, ACCESS_TOKEN_SECONDS_MAX))
  .default(ACCESS_TOKEN_SECONDS_MAX);

const commonFields = { client_id: hex(16), ttl };
const codeRedemption = z.object({
  ...commonFields,
  grant_type: z.literal('authorization_code').optional(),
  code: hex(64),
  code_verifier: z
    .string()
    .min(43)
    .max(128)
    .regex(/^[\w.~-]+$/),
});
const refreshGrant = z.object({
  ...commonFields,
  grant_type: z.literal('refresh_token'),
  refresh_token: hex(64),
  scope: requestedScope,
});
const sessionGrant = z.object({
  ...commonFields,
  grant_type: z.literal('fxa-credentials'),
  scope: requestedScope,
  access_type: z.enum(['online', 'offline']).default('online').describe('offline also issues a refresh token'),
});

type AccessTokenResponse = {
  readonly access_token: string;
  readonly token_type: 'bearer';
  readonly scope: string;
  readonly expires_in: number;
};

export function oauthTokenRoute(service: WebheadService, path: string): Route {
  return defineRoute({
    method: 'POST',
    path,
    summary:
      'Issues an access token for an authorization code, a refresh token or the session that signed the request. A password history session gets only an online token for the Sync scope, which expires with it.',
    authentication: 'optionalSessionToken',
    takesForms: true,
    body: z.discriminatedUnion('grant_type', [codeRedemption, refreshGrant, sessionGrant]),
    response: z.object({
      access_token: z.string(),
      token_type: z.literal('bearer'),
      scope: z.string(),
      expires_in: z.int().describe('seconds'),
      auth_at: z.int().optional().describe('seconds: when the password was entered; absent for a refresh token'),
      refresh_token: z.string().optional(),
      session_token: z.string().optional(),
      keys_jwe: z.string().optional(),
    }),
    errors: [
      'UNKNOWN_CLIENT',
      'INVALID_SCOPES',
      'UNKNOWN_AUTHORIZATION_CODE',
      'MISMATCHED_AUTHORIZATION_CODE',
      'INVALID_PKCE_VERIFIER',
      'MISSING_PAYLOAD_AUTHENTICATION',
      'INVALID_PAYLOAD_HASH',
      'UNVERIFIED_ACCOUNT',
      'TOO_MANY_REQUESTS',
    ],
    handle: ({ body, auth, proof, context, checkPayload }) => {
      switch (body.grant_type) {
        case undefined:
        case 'authorization_code':
          return redeemCode(service, { body, session: auth?.token, context });
        case 'refresh_token':
          return refresh(service, { body, context });
        case 'fxa-credentials':
          // `offline` issues a long-lived refresh token, so the Hawk signature must cover the body. Otherwise, even in
          // strict Hawk mode, an attacker could capture an `online` request and change its body to `offline`.
          if (auth !== undefined && body.access_type === 'offline') checkPayload();
          return grantToSession(service, { body, live: auth, proof, context });
      }
    },
  });
}

interface Redemption {
  readonly body: z.infer<typeof codeRedemption>;
  /** The session that signed the request, if one did. */
  readonly session: SessionRecord | undefined;
  readonly context: RequestContext;
}

/**
 * Redeems an authorization code. The access token is signed before the code is consumed, so that the client can retry
 * with the same code if signing fails.
 */
async function redeemCode(service: WebheadService, { body, session, context }: Redemption) {
  const { reader, writer, clients, random, now } = service;
  const { code } = body;
  const kind = 'authorizationCode';
  const redeemer = { clientId: body.client_id, codeVerifier: body.code_verifier };
  const stored = await reader.oneTimeTokenWithAccount(kind, storedBearerId(kind, code), context);
  // Forward a reused code to the dbwriter, which revokes the tokens that were issued for it.
  if (stored !== undefined && stored.token.deadAt !== null)
    await writer.redeemAuthorizationCode({ code, ...redeemer, request: context });
  const validCode = liveDecodedToken(kind, stored, { now: now() });
  if (validCode === undefined) throw serviceError('UNKNOWN_AUTHORIZATION_CODE');
  const { grant } = validCode.token;
  const refusal = checkRedemption(grant, redeemer);
  if (refusal !== undefined) throw serviceError(REDEMPTION_ERRORS[refusal]);
  const sign = (sessionStoredId: string) =>
    issueAccessToken(service, {
      account: validCode.account,
      clientId: grant.clientId,
      scope: grant.scope,
      sessionStoredId,
      lifeSeconds: body.ttl,
    });
  // The access token must contain the id of the refresh token, which does not exist yet. The dbwriter derives the
  // refresh token from this seed, so the id can be predicted. Without a refresh token, the authorizing session's id is
  // used.
  const seed = random(TOKEN_BYTES).toString('hex');
  const predictedId = grant.isOffline
    ? storedBearerId('refreshToken', deriveRefreshToken({ code, seed }))
    : grant.sessionStoredId;
  const signed = await sign(predictedId);
  // True if a browser redeems a code that its own session authorized. The new tokens then belong to that same
  // client.
  const holdsSession = session?.storedId === grant.sessionStoredId && clients.get(grant.clientId)?.isBrowser === true;
  const owner = session === undefined ? {} : { uid: session.uid };
  const redeemed = await writer.redeemAuthorizationCode({
    code,
    ...redeemer,
    ...owner,
    holdsSession,
    seed,
    request: context,
  });
  if (redeemed.outcome !== 'redeemed') throw serviceError(REDEMPTION_ERRORS[redeemed.outcome]);
  const { refreshToken, sessionToken } = redeemed;
  // The predicted id is wrong if the code granted only a session. Sign again with the actual id in that case.
  const actualId = issuedStoredId(redeemed) ?? predictedId;
  const tokenResponse = actualId === predictedId ? signed : await sign(actualId);
  return {
    ...tokenResponse,
    auth_at: grant.authAt,
    ...(refreshToken === undefined ? {} : { refresh_token: refreshToken }),
    ...(sessionToken === undefined ? {} : { session_token: sessionToken }),
    ...(grant.keysJwe === undefined ? {} : { keys_jwe: grant.keysJwe }),
  };
}

/**
 * Returns the stored id of the credential that the code issued, if any. Revoking it also invalidates the access token.
 */
function issuedStoredId({
  refreshToken,
  sessionToken,
}: Partial<Record<'refreshToken' | 'sessionToken', string | undefined>>): string | undefined {
  if (refreshToken !== undefined) return storedBearerId('refreshToken', refreshToken);
  if (sessionToken === undefined) return undefined;
  return storedTokenId(deriveToken('sessionToken', Buffer.from(sessionToken, 'hex')).tokenId.toString('hex'));
}

const REDEMPTION_ERRORS = {
  'wrong-client': 'MISMATCHED_AUTHORIZATION_CODE',
  'wrong-verifier': 'INVALID_PKCE_VERIFIER',
  'unknown-code': 'UNKNOWN_AUTHORIZATION_CODE',
} as const;

async function refresh(
  service: WebheadService,
  { body, context }: { readonly body: z.infer<typeof refreshGrant>; readonly context: RequestContext },
) {
  const { reader, clients, toucher, now, sessionIdleMs } = service;
  const token = body.refresh_token;
  const lookup = await reader.sessionWithAccount(storedBearerId('refreshToken', token), context);
  const live = liveRefreshToken(lookup, { now: now(), maxIdleMs: sessionIdleMs });
  // Only a 401 makes mobile clients sign in again. After any other error they retry forever.
  if (live === undefined || live.token.clientId !== body.client_id) throw serviceError('INVALID_TOKEN');
  const client = clients.get(body.client_id);
  if (client === undefined) throw serviceError('UNKNOWN_CLIENT');
  const narrowed = decideRefreshScope(client, { granted: live.token.scope, requested: body.scope });
  if (narrowed === undefined) throw serviceError('INVALID_SCOPES');
  const proof = { authorization: `Bearer ${token}`, method: 'POST', path: '/' } as const;
  toucher.touch({ ...live, proof, context, isForSync: isForSync(narrowed) });
  return issueAccessToken(service, {
    account: live.account,
    clientId: live.token.clientId,
    scope: narrowed,
    sessionStoredId: live.token.storedId,
    lifeSeconds: body.ttl,
  });
}

function isForSync(scope: string): boolean {
  return parseScopes(scope)?.some((name) => SYNC_SCOPES.includes(name)) === true;
}

interface SessionGrant {
  readonly body: z.infer<typeof sessionGrant>;
  readonly live: LiveToken<SessionRecord> | undefined;
  readonly proof: HawkProof;
  readonly context: RequestContext;
}

/**
 * Issues tokens for a session. Also records session activity, because this is one of the few requests that Firefox
 * sends regularly. Mobile clients use it to get a new refresh token after a password change.
 */
async function grantToSession(service: WebheadService, { body, live, proof, context }: SessionGrant) {
  if (live === undefined) throw serviceError('MISSING_AUTHENTICATION');
  if (service.clients.get(body.client_id)?.isBrowser !== true) throw serviceError('UNKNOWN_CLIENT');
  if (!live.account.verified) throw serviceError('UNVERIFIED_ACCOUNT');
  const passwordHistory =
    shortLivedReason(live.token) === PASSWORD_HISTORY_REASON ? sessionPeriod(live.token) : undefined;
  if (passwordHistory !== undefined && (body.access_type !== 'online' || body.scope !== SYNC_SCOPE))
    throw serviceError('NOT_ALLOWED_FOR_SESSION');
  const secondsLeft = passwordHistory && Math.floor((passwordHistory.expiresAt - service.now()) / 1000);
  if (secondsLeft !== undefined && secondsLeft < 1) throw serviceError('INVALID_TOKEN');
  // An offline grant replaces a sign-in, so it names every scope that the client knows.
  const decide = body.access_type === 'online' ? decideAccessScope : decideScope;
  const decision = decide(service.clients, { clientId: body.client_id, scope: body.scope });
  if (decision.refusal !== undefined) throw serviceError(decision.refusal);
  service.toucher.touch({ ...live, proof, context, isForSync: isForSync(body.scope) });
  const requested = { clientId: body.client_id, scope: decision.scope };
  const grant = async (sessionStoredId: string) => ({
    ...(await issueAccessToken(service, {
      ...requested,
      account: live.account,
      sessionStoredId,
      lifeSeconds: Math.min(body.ttl, secondsLeft ?? body.ttl),
      ...(passwordHistory && { passwordHistory }),
    })),
    auth_at: Math.floor(live.token.createdAt / 1000),
  });
  if (body.access_type === 'online') return grant(live.token.storedId);
  const { clientAddress } = context;
  await service.limiter.check({ action: 'createAuthorizationCode', clientAddress, email: live.account.email });
  const created = await service.writer.createRefreshToken({ proof, ...requested, request: context });
  switch (created.outcome) {
    case 'created':
      return {
        ...(await grant(storedBearerId('refreshToken', created.refreshToken))),
        refresh_token: created.refreshToken,
      };
    case 'unverified-account':
      throw serviceError('UNVERIFIED_ACCOUNT');
    case 'invalid-token':
      throw serviceError('INVALID_TOKEN');
  }
}

interface AccessTokenInput {
  readonly account: AccountRecord;
  readonly clientId: string;
  readonly scope: string;
  readonly sessionStoredId: string;
  readonly lifeSeconds: number;
  readonly passwordHistory?: ValidityPeriod;
}

/** Rechecks the scopes before signing, because the operator may have withdrawn some since they were granted. */
async function issueAccessToken(
  { keysigner, clients }: WebheadService,
  { account, ...requested }: AccessTokenInput,
): Promise<AccessTokenResponse> {
  const { uid, generation, keysChangedAt } = account;
  const decision = decideScope(clients, requested);
  if (decision.refusal !== undefined) throw serviceError(decision.refusal);
  const { scope } = decision;
  const signed = await keysigner.signAccessToken({ ...requested, scope, uid, generation, keysChangedAt });
  if (signed.outcome === 'too-many-requests')
    throw serviceError('TOO_MANY_REQUESTS', { extras: { retryAfter: signed.retryAfterSeconds } });
  return {
    access_token: signed.accessToken,
    token_type: 'bearer',
    scope,
    expires_in: requested.lifeSeconds,
  };
}
