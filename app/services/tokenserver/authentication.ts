/** Authenticates a request with BrowserID or OAuth, depending on its Authorization scheme. */

import type { IncomingHttpHeaders } from 'node:http';
import { type KeyId, readClientState, readKeyId, type VerifiedIdentity } from './proofs/proof.ts';
import { TokenRefused } from './token-errors.ts';

export interface Authenticators {
  /** Undefined if assertions are disabled. */
  readonly browserid: ((assertion: string, clientState: string) => Promise<VerifiedIdentity>) | undefined;
  /** Undefined if bearer tokens are disabled. */
  readonly oauth: ((token: string, keyId: KeyId | undefined) => Promise<VerifiedIdentity>) | undefined;
}

/** Clients from 2012 send `Browser-ID`. */
const SCHEMES = ['browserid', 'browser-id', 'bearer'];

/** Verifies the request's credentials and returns the identity. @throws TokenRefused or VerifierUnavailable. */
export async function authenticate(
  headers: IncomingHttpHeaders,
  { browserid, oauth }: Authenticators,
): Promise<VerifiedIdentity> {
  // Client test suites expect this header to be validated before the credentials.
  const clientState = readClientState(headerValue(headers['x-client-state']));
  const [, scheme = '', credentials = ''] = /^\s*(\S+)\s+(.*)$/.exec(headers.authorization ?? '') ?? [];
  if (credentials === '')
    throw new TokenRefused('UNAUTHORIZED', { reason: 'no credentials in the Authorization header' });
  const kind = scheme.toLowerCase();
  if (!SCHEMES.includes(kind) || (kind === 'bearer' && oauth === undefined)) throw unsupportedScheme();
  const keyIdText = headerValue(headers['x-keyid']);
  const keyId = keyIdText === undefined ? undefined : readKeyId(keyIdText);
  if (keyId !== undefined && clientState !== '' && keyId.clientState !== clientState)
    throw new TokenRefused('OTHER_CLIENT_STATE', { reason: 'X-KeyID and X-Client-State identify different keys' });
  if (kind === 'bearer' && oauth !== undefined) return oauth(credentials, keyId);
  if (browserid === undefined) throw unsupportedScheme();
  return browserid(credentials, clientState);
}

function unsupportedScheme(): TokenRefused {
  return new TokenRefused('UNSUPPORTED_SCHEME', { reason: 'unsupported authorization scheme' });
}

function headerValue(header: string | readonly string[] | undefined): string | undefined {
  return typeof header === 'string' || header === undefined ? header : header.join(', ');
}
