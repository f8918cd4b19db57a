/** The client's methods for OAuth. */
import { sessionKeys } from './transport.js';
export function createOAuthMethods({ post }) {
    return {
        /** Validates an OAuth request without granting it. */
        previewAuthorization: (parameters) => post('/v1/oauth/authorization/preview', { ...parameters }),
        /** Creates an authorization code, which an OAuth client exchanges for tokens. */
        authorize: (sessionToken, parameters) => post('/v1/oauth/authorization', { ...parameters }, sessionKeys(sessionToken)),
        /**
         * Exchanges the session for an access token, as Firefox does.
         * @example await client.accessToken(sessionToken, { clientId: '5882386c6d801776', scope: 'profile' });
         */
        accessToken: (sessionToken, { clientId, scope }) => post('/v1/oauth/token', { grant_type: 'fxa-credentials', client_id: clientId, scope }, sessionKeys(sessionToken)),
        /** Returns the key rotation timestamp for each scope. Scopes without keys are omitted. */
        scopedKeyData: (sessionToken, { clientId, scope }) => post('/v1/account/scoped-key-data', { client_id: clientId, scope }, sessionKeys(sessionToken)),
    };
}
