/** Tests clients that send a token id as a Bearer credential instead of signing with Hawk. */

import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { type AccountsClient, createAccountsClient } from '../../../../app/client/client.ts';
import { deriveCredentials } from '../../../../app/client/onepw.ts';
import { deriveToken, TOKEN_KINDS, type TokenKind } from '../../../../app/domain/accounts/tokens.ts';
import { listeningPort } from '../../../../app/platform/http/http-server.ts';
import { allRoutes } from '../../../../app/services/webhead/routes/all.ts';
import type { WebheadService } from '../../../../app/services/webhead/service.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { bearerFetch, PREFIX_OF } from '../../../support/bearer-fetch.ts';
import { PUBLIC_URL } from '../../../support/store-fixture.ts';

const PASSWORD = 'a long password';
const FIREFOX = '5882386c6d801776';

let accounts: AccountsService;
let client: AccountsClient;
beforeAll(async () => {
  accounts = await startAccountsService({ remote: true });
  await accounts.app.listen({ host: '127.0.0.1', port: 0 });
  const url = `http://127.0.0.1:${listeningPort(accounts.app)}`;
  const toHere: typeof fetch = (input, init) => fetch(String(input).replace(PUBLIC_URL, url), init);
  client = createAccountsClient({
    url: PUBLIC_URL,
    fetch: bearerFetch(toHere),
    now: () => accounts.fixture.clock.now,
  });
});
afterAll(() => accounts.close());

const address = () => `${randomBytes(6).toString('hex')}@example.org`;
const idOf = (kind: TokenKind, token: string) => deriveToken(kind, Buffer.from(token, 'hex')).tokenId.toString('hex');
const bearer = (prefix: string, id: string) => ({ authorization: `Bearer ${prefix}_${id}` });
const send = async (method: 'GET' | 'POST', url: string, headers: Record<string, string>, payload: object = {}) => {
  const response = await accounts.app.inject({ method, url, headers, ...(method === 'POST' ? { payload } : {}) });
  return { status: response.statusCode, ...response.json() };
};
const mailedCode = () => {
  const mail = accounts.fixture.mails.at(-1);
  return mail !== undefined && 'code' in mail ? mail.code : '';
};

/** Creates one valid token of each kind and returns their ids. */
const makeIds = async (): Promise<Readonly<Record<TokenKind, string>>> => {
  const signUp = async () => {
    const email = address();
    return { email, ...(await client.createAccount({ email, password: PASSWORD, preVerified: true, keys: true })) };
  };
  const one = await signUp();
  const other = await signUp();
  const reset = await client.sendForgotCode(other.email);
  const accountResetToken = await client.verifyForgotCode(reset.passwordForgotToken, mailedCode());
  const { passwordForgotToken } = await client.sendForgotCode(one.email);
  const { authPW } = await deriveCredentials(one.email, PASSWORD);
  const started = await send('POST', '/v1/password/change/start', {}, { email: one.email, oldAuthPW: authPW });
  const tokens = { ...one, accountResetToken, passwordForgotToken, ...started };
  return Object.fromEntries(TOKEN_KINDS.map((kind) => [kind, idOf(kind, tokens[kind])])) as Record<TokenKind, string>;
};

const kindOf = (authentication: string): TokenKind | undefined =>
  /session/i.test(authentication) ? 'sessionToken' : TOKEN_KINDS.find((kind) => kind === authentication);
/** These routes ignore a token that they cannot use. */
const IGNORING_PATHS = ['/v1/recovery_email/verify_code', '/v1/password/change/start', '/v1/account/sync_data/destroy'];
const ROUTES = allRoutes({ redirectDomain: 'firefox.com', development: false } as WebheadService).flatMap(
  ({ method, path, authentication }) => {
    const kind = kindOf(authentication);
    return kind === undefined || IGNORING_PATHS.includes(path) ? [] : [{ method, path, kind }];
  },
);

test.each(ROUTES)('$method $path accepts only the id of a $kind', async ({ method, path, kind }) => {
  const ids = await makeIds();
  const refused = { status: 401, errno: 110, message: 'Invalid authentication token in request signature' };
  for (const other of TOKEN_KINDS.filter((one) => one !== kind)) {
    expect(await send(method, path, bearer(PREFIX_OF[other], ids[other]))).toMatchObject(refused);
    expect(await send(method, path, bearer(PREFIX_OF[kind], ids[other]))).toMatchObject(refused);
    expect(await send(method, path, bearer(PREFIX_OF[other], ids[kind]))).toMatchObject(refused);
  }
  // A 400 for the empty body also shows that authentication passed.
  expect([200, 400]).toContain((await send(method, path, bearer(PREFIX_OF[kind], ids[kind].toUpperCase()))).status);
});

test('the whole account lifecycle works with Bearer ids', async () => {
  const email = address();
  const { uid, sessionToken, ...made } = await client.createAccount({ email, password: PASSWORD, keys: true });
  await client.resendVerifyCode(sessionToken);
  await client.verifyEmail({ uid, code: mailedCode() });
  const keys = await client.fetchKeys({ keyFetchToken: '', ...made });
  await client.putDevice(sessionToken, { name: 'Laptop', type: 'desktop' });
  expect(await client.devices(sessionToken)).toMatchObject([{ name: 'Laptop', isCurrentDevice: true }]);
  const publicKey = { algorithm: 'RS' as const, n: '1', e: '3' };
  expect(await client.signCertificate(sessionToken, { publicKey, durationMs: 1000 })).toContain('.');

  const passwords = { oldPassword: PASSWORD, newPassword: 'second' };
  const changed = await client.changePassword({ email, ...passwords, sessionToken });
  await expect(client.sessionStatus(sessionToken)).rejects.toMatchObject({ errno: 110 });
  const { passwordForgotToken } = await client.sendForgotCode(email);
  const accountResetToken = await client.verifyForgotCode(passwordForgotToken, mailedCode());
  await client.resetAccount({ accountResetToken, email, newPassword: 'third' });
  await expect(client.sessionStatus(changed?.sessionToken ?? '')).rejects.toMatchObject({ errno: 110 });
  const last = await client.login({ email, password: 'third', keys: true });
  expect((await client.fetchKeys({ keyFetchToken: '', ...last })).kA).toBe(keys.kA);
  await client.destroySession(last.sessionToken);
  await expect(client.sessionStatus(last.sessionToken)).rejects.toMatchObject({ errno: 110 });
});

test('a session id can be exchanged for a refresh token, and both can list devices', async () => {
  const { sessionToken } = await client.createAccount({ email: address(), password: PASSWORD, preVerified: true });
  const headers = bearer('fxs', idOf('sessionToken', sessionToken));
  const scope = 'https://identity.mozilla.com/apps/oldsync';
  const grant = { grant_type: 'fxa-credentials', client_id: FIREFOX, scope, access_type: 'offline' };
  const { refresh_token: refresh } = await send('POST', '/v1/oauth/token', headers, grant);
  for (const authHeaders of [headers, { authorization: `Bearer ${refresh}` }])
    expect((await accounts.app.inject({ url: '/v1/account/devices', headers: authHeaders })).json()).toEqual([]);
  const named = { authorization: `Bearer fxs_${refresh}` };
  expect(await send('GET', '/v1/account/devices', named)).toMatchObject({ status: 401, errno: 110 });
});

test('a malformed Bearer id is rejected with errno 110', async () => {
  const { sessionToken } = await client.createAccount({ email: address(), password: PASSWORD, preVerified: true });
  const id = idOf('sessionToken', sessionToken);
  for (const text of [
    `fxs_${id}0`,
    `fxs_${id.slice(1)}`,
    `fxs${id}`,
    `fxx_${id}`,
    id,
    sessionToken,
    `fxs_${sessionToken}`,
  ])
    expect(await send('GET', '/v1/session/status', { authorization: `Bearer ${text}` })).toMatchObject({
      status: 401,
      errno: 110,
    });
});

test('strict Hawk rejects Bearer ids, because they can be replayed', async () => {
  const strict = await startAccountsService({ hawkSkewSeconds: 60 });
  const payload = { email: address(), authPW: 'ab'.repeat(32), preVerified: true };
  const created = await strict.app.inject({ method: 'POST', url: '/v1/account/create', payload });
  const headers = bearer('fxs', idOf('sessionToken', created.json().sessionToken));
  const response = await strict.app.inject({ url: '/v1/session/status', headers });
  expect(response.json()).toMatchObject({ code: 401, errno: 110 });
  await strict.close();
});
