/** Builds the discovery document served at `/`, which lists the supported services and trusted issuers. */

import { APPLICATIONS } from '../../domain/assignments/services.ts';
import { SYNC_SCOPE } from '../../domain/oauth/scopes.ts';
import type { TokenserverConfig } from './config.ts';

export function buildDiscoveryDocument(config: TokenserverConfig): Readonly<Record<string, unknown>> {
  const { TOKENSERVER_ACCOUNTS_URL: accountsUrl, TOKENSERVER_OTHER_ISSUERS: otherIssuers = [] } = config;
  const { TOKENSERVER_OAUTH_URL: oauthUrl } = config;
  const trusted = [accountsUrl, ...otherIssuers].map((url) => new URL(url).host);
  const browserid = { allowed_issuers: config.TOKENSERVER_ANY_ISSUER ? null : trusted, trusted_issuers: trusted };
  return {
    services: Object.fromEntries(APPLICATIONS),
    auth: new URL(config.TOKENSERVER_PUBLIC_URL).origin,
    ...(config.TOKENSERVER_BROWSERID === false ? {} : { browserid }),
    ...(oauthUrl === undefined
      ? {}
      : { oauth: { default_issuer: trusted[0], scope: SYNC_SCOPE, server_url: oauthUrl } }),
  };
}
