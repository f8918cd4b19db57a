/** OAuth routes: authorization, revocation, token verification, JWKS and scoped key data. */

import * as z from 'zod';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { storedBearerId } from '../../../domain/accounts/tokens.ts';
import { decideAuthorization, decideScope, redirectWithCode } from '../../../domain/oauth/authorization.ts';
import { KEYS_JWE_CHARACTERS_MAX } from '../../../domain/oauth/authorization-code.ts';
import { requestedScope } from '../../../domain/oauth/clients.ts';
import { parseScopes, SYNC_SCOPES } from '../../../domain/oauth/scopes.ts';
import { liveRefreshToken } from '../../../storage/live-tokens.ts';
import { jsonWebKeySet } from '../access-tokens.ts';
import { defineRoute, emptyResponse, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { base64url, hex, unsupported } from '../values.ts';
import { oauthTokenRoute } from './oauth-token.ts';

/**
 * Routes are served under both prefixes. Browsers use the accounts API's paths, and relying services use those of a
 * standalone OAuth server.
 */
const BASE_PATHS = ['/v1/oauth', '/v1'] as const;

const ZERO_ROTATION_SECRET = '00'.repeat(32);

export function oauthRoutes(service: WebheadService): readonly Route[] {
  return [
    ...BASE_PATHS.flatMap((base) => [
      authorize(service, `${base}/authorization`),
      oauthTokenRoute(service, `${base}/token`),
      destroyToken(service, `${base}/destroy`),
      verifyToken(service, `${base}/verify`),
    ]),
    previewAuthorization(service),
    introspect(service),
    keySet(service),
    scopedKeyData(service),
  ];
}

const authorizationRequest = z.object({
  client_id: hex(16),
  scope: requestedScope,
  state: z.string().max(512),
  response_type: z.string().max(16).default('code'),
  access_type: z.enum(['online', 'offline']).default('online'),
  redirect_uri: z.string().max(512).optional(),
  code_challenge: base64url(43).optional(),
  code_challenge_method: z.string().max(16).optional(),
  acr_values: z.string().max(256).trim().optional().describe('accepted authentication levels; must include AAL1'),
  keys_jwe: z
    .string()
    .max(KEYS_JWE_CHARACTERS_MAX)
    .regex(/^[\w-]+\.[\w-]*\.[\w-]+\.[\w-]+\.[\w-]+$/)
    .optional()
    .describe('scoped keys encrypted to the client, returned with its tokens'),
});

const REQUEST_ERRORS = [
  'UNKNOWN_CLIENT',
  'INVALID_SCOPES',
  'INCORRECT_REDIRECT_URI',
  'INVALID_RESPONSE_TYPE',
  'MISSING_PKCE_PARAMETERS',
  'UNSUPPORTED_ACR_VALUES',
] as const;

function validateRequest(clients: WebheadService['clients'], body: z.infer<typeof authorizationRequest>) {
  const decision = decideAuthorization(clients, {
    clientId: body.client_id,
    scope: body.scope,
    redirectUri: body.redirect_uri,
    responseType: body.response_type,
    codeChallenge: body.code_challenge,
    codeChallengeMethod: body.code_challenge_method,
    acrValues: body.acr_values,
  });
  if (decision.refusal !== undefined) throw serviceError(decision.refusal);
  return decision;
}

function previewAuthorization({ clients }: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/oauth/authorization/preview',
    summary: 'Validates an authorization request, and returns what the consent page shows. Grants nothing.',
    authentication: 'none',
    body: authorizationRequest,
    response: z.object({ name: z.string(), scope: z.string(), redirectUri: z.string() }),
    errors: REQUEST_ERRORS,
    handle: async ({ body }) => {
      const { client, scope } = validateRequest(clients, body);
      return { name: client.name, scope, redirectUri: client.redirectUri };
    },
  });
}

function authorize({ clients, limiter, writer }: WebheadService, path: string): Route {
  return defineRoute({
    method: 'POST',
    path,
    summary: 'Creates a single-use authorization code, which the client redeems with its PKCE verifier.',
    authentication: 'sessionToken',
    body: authorizationRequest,
    response: z.object({ code: z.string(), state: z.string(), redirect: z.string(), scope: z.string() }),
    errors: [...REQUEST_ERRORS, 'UNVERIFIED_ACCOUNT', 'TOO_MANY_REQUESTS'],
    handle: async ({ auth: { account }, body, proof, context }) => {
      const decision = validateRequest(clients, body);
      const { client, codeChallenge } = decision;
      const { clientAddress } = context;
      await limiter.check({ action: 'createAuthorizationCode', clientAddress, email: account.email });
      const created = await writer.createAuthorizationCode({
        proof,
        grant: {
          clientId: client.id,
          scope: decision.scope,
          codeChallenge,
          isOffline: body.access_type === 'offline',
          ...(body.keys_jwe === undefined ? {} : { keysJwe: body.keys_jwe }),
        },
        request: context,
      });
      switch (created.outcome) {
        case 'created': {
          const { code } = created;
          const redirect = redirectWithCode(client.redirectUri, { code, state: body.state });
          return { code, state: body.state, redirect, scope: decision.scope };
        }
        case 'unverified-account':
          throw serviceError('UNVERIFIED_ACCOUNT');
        case 'invalid-token':
          throw serviceError('INVALID_TOKEN');
      }
    },
  });
}

const REFRESH_TOKEN = /^[0-9a-f]{64}$/;

function destroyToken({ writer }: WebheadService, path: string): Route {
  const token = z.string().max(4096).optional();
  return defineRoute({
    method: 'POST',
    path,
    summary:
      'Revokes a refresh token. Unknown tokens are ignored. An access token stays valid until it expires or its session is revoked.',
    authentication: 'none',
    takesForms: true,
    body: z.object({ token, refresh_token: token, access_token: token, ...unsupported('refresh_token_id') }),
    response: emptyResponse,
    errors: [],
    handle: async ({ body, context }) => {
      const candidate = (body.refresh_token ?? body.token ?? '').toLowerCase();
      if (REFRESH_TOKEN.test(candidate)) await writer.destroyRefreshToken({ token: candidate, request: context });
      return {};
    },
  });
}

function verifyToken({ accessTokens }: WebheadService, path: string): Route {
  return defineRoute({
    method: 'POST',
    path,
    summary: "Returns an access token's user and scopes, for services that do not verify it with the published keys.",
    authentication: 'none',
    takesForms: true,
    body: z.object({ token: z.string().max(4096) }),
    response: z.object({
      user: z.string(),
      client_id: z.string(),
      scope: z.array(z.string()),
      generation: z.int().describe('ms'),
    }),
    errors: ['INVALID_TOKEN'],
    handle: async ({ body: { token }, context }) => {
      const access = await accessTokens.granted(token, context);
      if (access === undefined) throw serviceError('INVALID_TOKEN');
      const { account, clientId, scopes } = access;
      return { user: account.uid, client_id: clientId, scope: [...scopes], generation: account.generation };
    },
  });
}

function introspect({ accessTokens, reader, now, sessionIdleMs }: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/introspect',
    summary: 'Checks whether an access token or refresh token is active.',
    authentication: 'none',
    takesForms: true,
    body: z.object({ token: z.string().max(4096) }),
    response: z.object({ active: z.boolean() }),
    errors: [],
    handle: async ({ body: { token }, context }) => {
      if (!REFRESH_TOKEN.test(token)) return { active: (await accessTokens.granted(token, context)) !== undefined };
      const found = await reader.sessionWithAccount(storedBearerId('refreshToken', token), context);
      return { active: liveRefreshToken(found, { now: now(), maxIdleMs: sessionIdleMs }) !== undefined };
    },
  });
}

function keySet({ keysigner }: WebheadService): Route {
  return defineRoute({
    method: 'GET',
    path: '/v1/jwks',
    summary: 'Returns the public keys that verify access tokens.',
    authentication: 'none',
    response: z.object({ keys: z.array(z.record(z.string(), z.string())) }),
    errors: [],
    handle: async () => jsonWebKeySet(await keysigner.publishedKeys()),
  });
}

function scopedKeyData({ clients }: WebheadService): Route {
  return defineRoute({
    method: 'POST',
    path: '/v1/account/scoped-key-data',
    summary: 'Returns the data that a client needs to derive its scoped keys from kB.',
    authentication: 'sessionToken',
    body: z.object({ client_id: hex(16), scope: requestedScope }),
    response: z.record(
      z.string(),
      z.object({
        identifier: z.string(),
        keyRotationSecret: z.string(),
        keyRotationTimestamp: z.int().describe('when kB was created, in ms'),
      }),
    ),
    errors: ['UNKNOWN_CLIENT', 'INVALID_SCOPES', 'UNVERIFIED_ACCOUNT'],
    handle: async ({ auth: { account }, body }) => {
      const decision = decideScope(clients, { clientId: body.client_id, scope: body.scope });
      if (decision.refusal !== undefined) throw serviceError(decision.refusal);
      if (!account.verified) throw serviceError('UNVERIFIED_ACCOUNT');
      const syncScopes = (parseScopes(decision.scope) ?? []).filter((scope) => SYNC_SCOPES.includes(scope));
      const rotation = { keyRotationSecret: ZERO_ROTATION_SECRET, keyRotationTimestamp: account.keysChangedAt };
      return Object.fromEntries(syncScopes.map((identifier) => [identifier, { identifier, ...rotation }]));
    },
  });
}
