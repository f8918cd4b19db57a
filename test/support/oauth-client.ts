/** Makes the HTTP requests of a public OAuth client to an accounts service. */

import { createHash, randomBytes } from 'node:crypto';
import { createAccountsClient } from '../../app/client/client.ts';
import { listeningPort } from '../../app/platform/http-server.ts';
import type { AccountsService } from './accounts-service.ts';
import { PUBLIC_URL, proofOf } from './store-fixture.ts';

export const DESKTOP = '5882386c6d801776';
export const ANDROID = 'a2270f727f45f648';
export const SYNC = 'https://identity.mozilla.com/apps/oldsync';

const verifier = randomBytes(32).toString('base64url');
export const challenge = createHash('sha256').update(verifier).digest('base64url');
export const AUTHORIZATION_REQUEST = {
  client_id: DESKTOP,
  scope: `${SYNC} profile`,
  state: 'the state',
  access_type: 'offline',
  code_challenge: challenge,
  code_challenge_method: 'S256',
  keys_jwe: 'aa..bb.cc.dd',
};

export const redemption = (code: string) => ({
  grant_type: 'authorization_code',
  client_id: DESKTOP,
  code,
  code_verifier: verifier,
});
export const signedBy = (token: string, method: 'GET' | 'POST', path: string, payload?: string) => {
  const { authorization } = proofOf('sessionToken', token, method, path, payload);
  return { authorization };
};
export const bearer = (token: unknown) => ({ authorization: `Bearer ${token}` });

type ApiResponse = Readonly<Record<string, unknown>> & { readonly status: number };

/** Starts listening on loopback, and returns clients for that port. */
export async function oauthClient(accounts: AccountsService) {
  await accounts.app.listen({ host: '127.0.0.1', port: 0 });
  const url = `http://127.0.0.1:${listeningPort(accounts.app)}`;
  const client = createAccountsClient({
    url: PUBLIC_URL,
    fetch: (input, init) => fetch(String(input).replace(PUBLIC_URL, url), init),
    now: () => accounts.fixture.clock.now,
  });
  async function post(
    path: string,
    body: object | URLSearchParams,
    headers: Record<string, string> = {},
  ): Promise<ApiResponse> {
    const isForm = body instanceof URLSearchParams;
    const response = await fetch(url + path, {
      method: 'POST',
      headers: { ...(isForm ? {} : { 'content-type': 'application/json' }), ...headers },
      body: isForm ? body : JSON.stringify(body),
    });
    return { status: response.status, ...((await response.json()) as object) };
  }
  const get = async (path: string, headers: Record<string, string>) => (await fetch(url + path, { headers })).json();
  return { url, client, post, get };
}
