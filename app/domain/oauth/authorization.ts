/** Validates OAuth authorization requests and determines the granted scopes. Pure functions. */

import type { OAuthClient, OAuthClients } from './clients.ts';
import { isGranted, parseScopes, SYNC_SCOPES } from './scopes.ts';

/** The default scopes for browsers. */
const BROWSER_SCOPE = `profile ${SYNC_SCOPES.join(' ')}`;

/** The only level that this service asserts, because sessions do not record a second factor. @see NIST SP 800-63B */
const PASSWORD_LEVEL = 'AAL1';

interface ScopeRequest {
  readonly clientId: string;
  /** Space-separated. If empty, the client's default scopes apply. */
  readonly scope: string;
}

interface AuthorizationRequest extends ScopeRequest {
  /** Defaults to the client's registered URI. */
  readonly redirectUri: string | undefined;
  readonly responseType: string;
  readonly codeChallenge: string | undefined;
  readonly codeChallengeMethod: string | undefined;
  /** The authentication levels that the client accepts, space-separated. Undefined or empty accepts any level. */
  readonly acrValues?: string | undefined;
}

type Refusal =
  | 'UNKNOWN_CLIENT'
  | 'INVALID_SCOPES'
  | 'INCORRECT_REDIRECT_URI'
  | 'INVALID_RESPONSE_TYPE'
  | 'MISSING_PKCE_PARAMETERS'
  | 'UNSUPPORTED_ACR_VALUES';

type GrantDecision<Granted> = { readonly refusal: Refusal } | ({ readonly refusal?: undefined } & Granted);

/** @returns the grant for an authorization code, or the first reason to reject the request. */
export function decideAuthorization(
  clients: OAuthClients,
  request: AuthorizationRequest,
): GrantDecision<{ client: OAuthClient; scope: string; codeChallenge: string }> {
  const scopeDecision = decideScope(clients, request);
  if (scopeDecision.refusal !== undefined) return scopeDecision;
  const { client } = scopeDecision;
  if (request.responseType !== 'code') return { refusal: 'INVALID_RESPONSE_TYPE' };
  if (request.redirectUri !== undefined && request.redirectUri !== client.redirectUri)
    return { refusal: 'INCORRECT_REDIRECT_URI' };
  // All clients are public, so without PKCE an attacker could redeem a stolen code.
  if (request.codeChallenge === undefined || request.codeChallengeMethod !== 'S256')
    return { refusal: 'MISSING_PKCE_PARAMETERS' };
  if (request.acrValues && !request.acrValues.split(' ').includes(PASSWORD_LEVEL))
    return { refusal: 'UNSUPPORTED_ACR_VALUES' };
  return { ...scopeDecision, codeChallenge: request.codeChallenge };
}

type ScopeDecision = GrantDecision<{ client: OAuthClient; scope: string }>;

/**
 * Decides the scopes of a sign-in. A browser's unsupported scopes are dropped, because browsers request every scope
 * that they know and abort sign-in on an error. Other clients get all requested scopes or none.
 * @returns the client and its granted scopes, or the reason for rejection.
 */
export function decideScope(clients: OAuthClients, { clientId, scope }: ScopeRequest): ScopeDecision {
  const client = clients.get(clientId);
  if (client === undefined) return { refusal: 'UNKNOWN_CLIENT' };
  const granted = client.isBrowser
    ? keepAllowedScopes(scope || BROWSER_SCOPE, client.scope)
    : requireAllAllowed(scope || client.scope, client.scope);
  return granted === undefined ? { refusal: 'INVALID_SCOPES' } : { client, scope: granted };
}

/**
 * Decides the scopes of a single access token, which gets all requested scopes or none. Firefox ignores the granted
 * scopes, and would send a `profile` token that it requested for Mozilla's VPN or Relay to that service.
 */
export function decideAccessScope(clients: OAuthClients, request: ScopeRequest): ScopeDecision {
  const decision = decideScope(clients, request);
  if (decision.refusal !== undefined || request.scope === '') return decision;
  return requireAllAllowed(request.scope, decision.scope) === undefined ? { refusal: 'INVALID_SCOPES' } : decision;
}

/**
 * Decides the scopes of a refresh. Each requested scope must be in the grant, and still be allowed for the client. A
 * request without scopes gets those of the grant that are still allowed.
 * @returns undefined if the request must be rejected.
 */
export function decideRefreshScope(
  client: OAuthClient,
  { granted, requested }: { readonly granted: string; readonly requested: string },
): string | undefined {
  if (requested === '') return keepAllowedScopes(granted, client.scope);
  return requireAllAllowed(requested, granted) && requireAllAllowed(requested, client.scope);
}

/** Returns the requested scopes if all of them are allowed, and otherwise undefined. */
function requireAllAllowed(requested: string, allowed: string): string | undefined {
  const allowedScopes = parseScopes(allowed) ?? [];
  const scopes = parseScopes(requested);
  return scopes?.every((scope) => isGranted(scope, allowedScopes)) ? scopes.join(' ') : undefined;
}

/** Drops the requested scopes that are not allowed. Returns undefined if no scope remains. */
function keepAllowedScopes(requested: string, allowed: string): string | undefined {
  const allowedScopes = parseScopes(allowed) ?? [];
  return (
    parseScopes(requested)
      ?.filter((scope) => isGranted(scope, allowedScopes))
      .join(' ') || undefined
  );
}

/** Adds `code` and `state` to the client's redirect URI. */
export function redirectWithCode(redirectUri: string, { code, state }: { code: string; state: string }): string {
  const url = new URL(redirectUri);
  url.searchParams.set('code', code);
  url.searchParams.set('state', state);
  return url.href;
}
