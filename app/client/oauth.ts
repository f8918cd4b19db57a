/** The client's methods for OAuth. */

import { type Requests, sessionKeys } from './transport.ts';
import type { AuthorizationParameters, AuthorizationPreview } from './types.ts';

export function createOAuthMethods({ post }: Requests) {
  return {
    /** Validates an OAuth request without granting it. */
    previewAuthorization: (parameters: AuthorizationParameters) =>
      post<AuthorizationPreview>('/v1/oauth/authorization/preview', { ...parameters }),
    /** Creates an authorization code, which an OAuth client exchanges for tokens. */
    authorize: (sessionToken: string, parameters: AuthorizationParameters) =>
      post<{ code: string; state: string; redirect: string; scope: string }>(
        '/v1/oauth/authorization',
        { ...parameters },
        sessionKeys(sessionToken),
      ),
    /**
     * Exchanges the session for an access token, as Firefox does.
     * @example await client.accessToken(sessionToken, { clientId: '5882386c6d801776', scope: 'profile' });
     */
    accessToken: (sessionToken: string, { clientId, scope }: { clientId: string; scope: string }) =>
      post<{ access_token: string; expires_in: number }>(
        '/v1/oauth/token',
        { grant_type: 'fxa-credentials', client_id: clientId, scope },
        sessionKeys(sessionToken),
      ),
    /** Returns the key rotation timestamp for each scope. Scopes without keys are omitted. */
    scopedKeyData: (sessionToken: string, { clientId, scope }: { clientId: string; scope: string }) =>
      post<Readonly<Record<string, { readonly keyRotationTimestamp: number }>>>(
        '/v1/account/scoped-key-data',
        { client_id: clientId, scope },
        sessionKeys(sessionToken),
      ),
  };
}
