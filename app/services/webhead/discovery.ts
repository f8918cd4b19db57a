/** Discovery documents, which let clients find every endpoint from the public URL. */

import type { FastifyInstance } from 'fastify';
import { NO_TOKEN_SERVER_PATH } from '../../platform/http/no-token-server.ts';
import { rootAndPrefix } from '../../platform/http/path-prefix.ts';
import type { WebheadService } from './service.ts';

const CACHE_CONTROL = 'max-age=60, public';

/**
 * Serves the documents both under the public URL, which clients are configured with, and at the host root, where other
 * software expects them.
 */
export function registerDiscovery(
  app: FastifyInstance,
  { publicUrl, tokensUrl }: Pick<WebheadService, 'publicUrl' | 'tokensUrl'>,
): void {
  const documents = {
    'fxa-client-configuration': clientConfiguration(publicUrl, tokensUrl),
    'openid-configuration': openIdConfiguration(publicUrl),
  };
  for (const [name, document] of Object.entries(documents)) {
    for (const prefix of rootAndPrefix(publicUrl))
      app.get(`${prefix}/.well-known/${name}`, async (_request, reply) =>
        reply.header('cache-control', CACHE_CONTROL).send(document),
      );
  }
}

/**
 * The configuration that Firefox reads. Clients append the API version to each URL. Mobile clients refuse to sign in
 * unless every value is a string, so a deployment without a token server advertises a placeholder URL.
 */
function clientConfiguration(publicUrl: string, tokensUrl: string | undefined) {
  return {
    auth_server_base_url: publicUrl,
    oauth_server_base_url: publicUrl,
    profile_server_base_url: `${publicUrl}/profile`,
    sync_tokenserver_base_url: tokensUrl ?? publicUrl + NO_TOKEN_SERVER_PATH,
  };
}

/**
 * @see OpenID Connect Discovery 1.0, 3; RFC 8414. ID tokens are not issued, so clients identify the user through the
 * profile endpoint.
 */
function openIdConfiguration(publicUrl: string) {
  return {
    issuer: publicUrl,
    authorization_endpoint: `${publicUrl}/authorization`,
    token_endpoint: `${publicUrl}/v1/token`,
    revocation_endpoint: `${publicUrl}/v1/destroy`,
    introspection_endpoint: `${publicUrl}/v1/introspect`,
    userinfo_endpoint: `${publicUrl}/profile/v1/profile`,
    jwks_uri: `${publicUrl}/v1/jwks`,
    response_types_supported: ['code'],
    grant_types_supported: ['authorization_code', 'refresh_token'],
    code_challenge_methods_supported: ['S256'],
    token_endpoint_auth_methods_supported: ['none'],
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: ['RS256'],
  };
}
