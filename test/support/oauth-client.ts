/** Makes the HTTP requests of a public OAuth client to an accounts service. */

import { createHash, randomBytes } from 'node:crypto';
import { afterAll, beforeAll, beforeEach } from '@jest/globals';
import { createAccountsClient } from '../../app/client/client.ts';
import { listeningPort } from '../../app/platform/http/http-server.ts';
import { type AccountsService, startAccountsService } from './accounts-service.ts';
import { PUBLIC_URL, proofOf } from './store-fixture.ts';

export const DESKTOP = '5882386c6d801776';
export const SYNC = 'https://identity.mozilla.com/apps/oldsync';
export const PASSWORD = 'a long password';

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

/** Starts a service on loopback for the file's tests, and fills `user` with a new verified account before each. */
export function useOAuthClient() {
  let accounts: AccountsService;
  let url: string;
  beforeAll(async () => {
    accounts = await startAccountsService({ remote: true });
    await accounts.app.listen({ host: '127.0.0.1', port: 0 });
    url = `http://127.0.0.1:${listeningPort(accounts.app)}`;
  });
  afterAll(() => accounts.close());

  const client = createAccountsClient({
    url: PUBLIC_URL,
    fetch: (input, init) => fetch(String(input).replace(PUBLIC_URL, url), init),
    now: () => accounts.fixture.clock.now,
  });

  const user = { email: '', uid: '', sessionToken: '' };
  beforeEach(async () => {
    const email = `${randomBytes(6).toString('hex')}@example.org`;
    const { uid, sessionToken } = await client.createAccount({ email, password: PASSWORD, preVerified: true });
    Object.assign(user, { email, uid, sessionToken });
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
  const codeOf = async (changes: object = {}) =>
    (await client.authorize(user.sessionToken, { ...AUTHORIZATION_REQUEST, ...changes })).code;
  return { accounts: () => accounts, url: () => url, client, user, post, get, codeOf };
}
