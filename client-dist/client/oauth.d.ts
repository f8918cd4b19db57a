/** The client's methods for OAuth. */
import { type Requests } from './transport.ts';
import type { AuthorizationParameters, AuthorizationPreview } from './types.ts';
export declare function createOAuthMethods({ post }: Requests): {
    /** Validates an OAuth request without granting it. */
    previewAuthorization: (parameters: AuthorizationParameters) => Promise<AuthorizationPreview>;
    /** Creates an authorization code, which an OAuth client exchanges for tokens. */
    authorize: (sessionToken: string, parameters: AuthorizationParameters) => Promise<{
        code: string;
        state: string;
        redirect: string;
        scope: string;
    }>;
    /**
     * Exchanges the session for an access token, as Firefox does.
     * @example await client.accessToken(sessionToken, { clientId: '5882386c6d801776', scope: 'profile' });
     */
    accessToken: (sessionToken: string, { clientId, scope }: {
        clientId: string;
        scope: string;
    }) => Promise<{
        access_token: string;
        expires_in: number;
    }>;
    /** Returns the key rotation timestamp for each scope. Scopes without keys are omitted. */
    scopedKeyData: (sessionToken: string, { clientId, scope }: {
        clientId: string;
        scope: string;
    }) => Promise<Readonly<Record<string, {
        readonly keyRotationTimestamp: number;
    }>>>;
};
