/** Validates OAuth authorization requests and determines the granted scopes. Pure functions. */

import type { OAuthClient, OAuthClients } from './clients.ts';
import { isGranted, parseScopes, SYNC_SCOPES } from './scopes.ts';

/** The default scopes for browsers. */
const BROWSER_SCOPE = `profile ${SYNC_SCOPES.join(' ')}`;

/** The only level that this service asserts, because sessions do not record a second factor. @see NIST SP 800-63B */
const PASSWORD_LEVEL = 'AAL1';

interface AuthorizationRequest {
  readonly clientId: string;
  /** Space-separated. If empty, the client's default scopes apply. */
  readonly scope: string;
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

/** @returns the client and its granted scopes, or the reason for rejection. */
export function decideScope(
  clients: OAuthClients,
  { clientId, scope }: { readonly clientId: string; readonly scope: string },
): GrantDecision<{ client: OAuthClient; scope: string }> {
  const client = clients.get(clientId);
  if (client === undefined) return { refusal: 'UNKNOWN_CLIENT' };
  const asked = scope || (client.isBrowser ? BROWSER_SCOPE : client.scope);
  const narrowed = restrictScope(client.scope, { client, asked });
  return narrowed === undefined ? { refusal: 'INVALID_SCOPES' } : { client, scope: narrowed };
}

/**
 * Restricts the requested scopes (`asked`) to `allowed`. A browser's unsupported scopes are dropped, because browsers
 * request every scope that they know and abort sign-in on an error.
 * @returns undefined if no scope remains, or if a non-browser client requests a disallowed scope.
 */
export function restrictScope(
  allowed: string,
  { client, asked }: { readonly client: OAuthClient; readonly asked: string },
): string | undefined {
  return client.isBrowser ? keepAllowedScopes(asked, allowed) : requireAllAllowed(asked, allowed);
}

/** Returns the requested scopes if all of them are allowed, and otherwise undefined. */
function requireAllAllowed(requested: string, allowed: string): string | undefined {
  const allowedScopes = parseScopes(allowed) ?? [];
  const scopes = parseScopes(requested);
  return scopes?.every((scope) => isGranted(scope, allowedScopes)) ? scopes.join(' ') : undefined;
}

/** Drops the requested scopes that are not allowed. Returns undefined if no scope remains. */
export function keepAllowedScopes(requested: string, allowed: string): string | undefined {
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
