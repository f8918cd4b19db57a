/** Tests the OAuth grants for public clients, their error cases, and device commands. */

import { createHash, randomBytes } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, expect, jest, test } from '@jest/globals';
import { createRemoteJWKSet, jwtVerify } from 'jose';
import { type AccountsClient, createAccountsClient } from '../../../../app/client/client.ts';
import type { OAuthClient } from '../../../../app/domain/oauth/clients.ts';
import { listeningPort } from '../../../../app/platform/http-server.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { PUBLIC_URL, proofOf } from '../../../support/store-fixture.ts';

const DESKTOP = '5882386c6d801776';
const ANDROID = 'a2270f727f45f648';
const SYNC = 'https://identity.mozilla.com/apps/oldsync';
const SESSION = 'https://identity.mozilla.com/tokens/session';
const PASSWORD = 'a long password';

let accounts: AccountsService;
let url: string;
let client: AccountsClient;
beforeAll(async () => {
  accounts = await startAccountsService({ remote: true });
  await accounts.app.listen({ host: '127.0.0.1', port: 0 });
  url = `http://127.0.0.1:${listeningPort(accounts.app)}`;
  client = createAccountsClient({
    url: PUBLIC_URL,
    fetch: (input, init) => fetch(String(input).replace(PUBLIC_URL, url), init),
    now: () => accounts.fixture.clock.now,
  });
});
afterAll(() => accounts.close());

let email: string;
let uid: string;
let sessionToken: string;
beforeEach(async () => {
  email = `${randomBytes(6).toString('hex')}@example.org`;
  ({ uid, sessionToken } = await client.createAccount({ email, password: PASSWORD, preVerified: true }));
});

const verifier = randomBytes(32).toString('base64url');
const challenge = createHash('sha256').update(verifier).digest('base64url');
const AUTHORIZATION_REQUEST = {
  client_id: DESKTOP,
  scope: `${SYNC} profile`,
  state: 'the state',
  access_type: 'offline',
  code_challenge: challenge,
  code_challenge_method: 'S256',
  keys_jwe: 'aa..bb.cc.dd',
};

type CommandsResponse = {
  readonly index: number;
  readonly last: boolean;
  readonly messages: readonly { readonly index: number }[];
};
type ApiResponse = Readonly<Record<string, unknown>> & { readonly status: number };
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
  (await client.authorize(sessionToken, { ...AUTHORIZATION_REQUEST, ...changes })).code;
const redemption = (code: string) => ({
  grant_type: 'authorization_code',
  client_id: DESKTOP,
  code,
  code_verifier: verifier,
});
const signedBy = (token: string, method: 'GET' | 'POST', path: string, payload?: string) => {
  const { authorization } = proofOf('sessionToken', token, method, path, payload);
  return { authorization };
};
const bearer = (token: unknown) => ({ authorization: `Bearer ${token}` });
const profile = (token: unknown, headers = {}) =>
  fetch(`${url}/profile/v1/profile`, { headers: { ...bearer(token), ...headers } });

test('a code yields its scoped keys and tokens that verify with the JWKS', async () => {
  const granted = await post('/v1/oauth/token', redemption(await codeOf()));
  expect(granted).toMatchObject({
    status: 200,
    token_type: 'bearer',
    scope: `${SYNC} profile`,
    expires_in: 21_600,
    keys_jwe: 'aa..bb.cc.dd',
  });
  const keys = createRemoteJWKSet(new URL(`${url}/v1/jwks`));
  const { payload } = await jwtVerify(String(granted['access_token']), keys, {
    issuer: PUBLIC_URL,
    typ: 'at+jwt',
    algorithms: ['RS256'],
    currentDate: new Date(accounts.fixture.clock.now),
  });
  expect(payload).toMatchObject({ sub: uid, client_id: DESKTOP, scope: `${SYNC} profile` });
  expect(payload['fxa-keysChangedAt']).toBeGreaterThan(0);
});

test('any invalid redemption parameter is rejected without consuming the code', async () => {
  const code = await codeOf();
  const changes: readonly [object, number, number][] = [
    [{ client_id: ANDROID }, 400, 173],
    [{ client_id: '0'.repeat(16) }, 400, 173],
    [{ code_verifier: randomBytes(32).toString('base64url') }, 400, 175],
    [{ code_verifier: challenge }, 400, 175],
    [{ code: randomBytes(32).toString('hex') }, 400, 172],
    [{ code_verifier: undefined }, 400, 108],
    [{ code: undefined }, 400, 108],
    [{ grant_type: 'password' }, 400, 107],
  ];
  for (const [change, status, errno] of changes)
    expect(await post('/v1/oauth/token', { ...redemption(code), ...change })).toMatchObject({ status, errno });
  // An invalid signature does not consume it either.
  const unsigned = await post('/v1/oauth/token', redemption(code), {
    authorization: 'Hawk id="00", ts="1", nonce="a", mac="b"',
  });
  expect(unsigned).toMatchObject({ status: 401 });
  expect(await post('/v1/oauth/token', redemption(code))).toMatchObject({ status: 200 });
});

test('any invalid authorization parameter is rejected', async () => {
  const changes: readonly [object, number][] = [
    [{ client_id: '0'.repeat(16) }, 162],
    [{ scope: 'https://identity.mozilla.com/apps/vpn' }, 163],
    [{ redirect_uri: 'https://example.org/' }, 167],
    [{ redirect_uri: 'urn:ietf:wg:oauth:2.0:oob:oauth-redirect-webchannel/more' }, 167],
    [{ response_type: 'token' }, 168],
    [{ code_challenge: undefined }, 169],
    [{ code_challenge_method: 'plain' }, 169],
    [{ scope: 'a"b' }, 107],
    [{ keys_jwe: 'x'.repeat(1025) }, 107],
  ];
  for (const [change, errno] of changes) await expect(codeOf(change)).rejects.toMatchObject({ errno });
});

test('exactly one of ten concurrent redemptions succeeds', async () => {
  const code = await codeOf();
  const answers = await Promise.all(Array.from({ length: 10 }, () => post('/v1/oauth/token', redemption(code))));
  expect(answers.filter(({ status }) => status === 200)).toHaveLength(1);
  expect(answers.filter(({ errno }) => errno === 172)).toHaveLength(9);
});

test('a code expires after ten minutes or with its session', async () => {
  const orphaned = await codeOf();
  const { sessionToken: other } = await client.login({ email, password: PASSWORD });
  await client.destroySession(sessionToken);
  expect(await post('/v1/oauth/token', redemption(orphaned))).toMatchObject({ errno: 172 });
  sessionToken = other;
  const [good, late] = [await codeOf(), await codeOf()];
  accounts.fixture.clock.now += 9 * 60_000;
  expect(await post('/v1/oauth/token', redemption(good))).toMatchObject({ status: 200 });
  accounts.fixture.clock.now += 2 * 60_000;
  expect(await post('/v1/oauth/token', redemption(late))).toMatchObject({ errno: 172 });
});

test('an unverified account gets no code', async () => {
  const fresh = await client.createAccount({ email: `new-${email}`, password: PASSWORD });
  await expect(client.authorize(fresh.sessionToken, AUTHORIZATION_REQUEST)).rejects.toMatchObject({ errno: 104 });
});

test('a refresh token issues access tokens within its scope until it is revoked', async () => {
  const asked = { client_id: ANDROID, scope: `${SYNC} profile ${SESSION}` };
  const granted = await post('/v1/token', { ...redemption(await codeOf(asked)), client_id: ANDROID });
  const { refresh_token: refreshToken, session_token: session } = granted;
  expect((await client.sessionStatus(String(session))).uid).toBe(uid);
  const refresh = (changes = {}) => {
    const fields = { grant_type: 'refresh_token', client_id: ANDROID, refresh_token: String(refreshToken), ...changes };
    return post('/v1/token', new URLSearchParams(fields));
  };
  expect(await refresh({ scope: 'profile', ttl: '60' })).toMatchObject({
    status: 200,
    scope: 'profile',
    expires_in: 60,
  });
  expect(await refresh({ scope: 'profile:write' })).toMatchObject({ errno: 163 });
  expect(await refresh({ client_id: DESKTOP })).toMatchObject({ status: 401, errno: 110 });
  // A refresh token can register a device, but cannot call session routes.
  const device = await post('/v1/account/device', { name: 'Telephone', type: 'mobile' }, bearer(refreshToken));
  expect(device).toMatchObject({ status: 200, name: 'Telephone' });
  expect((await client.devices(sessionToken)).map(({ name }) => name)).toEqual(['Telephone']);
  expect(await post('/v1/session/destroy', {}, bearer(refreshToken))).toMatchObject({ status: 401 });

  expect(await post('/v1/introspect', { token: refreshToken })).toEqual({ status: 200, active: true });
  expect(await post('/v1/destroy', { token: refreshToken })).toEqual({ status: 200 });
  expect(await post('/v1/introspect', { token: refreshToken })).toEqual({ status: 200, active: false });
  expect(await refresh()).toMatchObject({ status: 401, errno: 110 });
  expect(await client.devices(sessionToken)).toEqual([]);
  expect(await post('/v1/destroy', { token: refreshToken })).toEqual({ status: 200 });
  expect(await post('/v1/oauth/destroy', { client_id: DESKTOP })).toEqual({ status: 200 });
});

test('withdrawing a client or scope also applies to existing grants', async () => {
  const { refresh_token: refreshToken } = await post('/v1/token', {
    ...redemption(await codeOf({ client_id: ANDROID })),
    client_id: ANDROID,
  });
  const code = await codeOf({ client_id: ANDROID });
  const clients = accounts.service.clients as Map<string, OAuthClient>;
  const android = clients.get(ANDROID) as OAuthClient;
  const refresh = (changes = {}) =>
    post('/v1/token', { grant_type: 'refresh_token', client_id: ANDROID, refresh_token: refreshToken, ...changes });
  const devices = () => fetch(`${url}/v1/account/devices`, { headers: bearer(refreshToken) });
  try {
    clients.set(ANDROID, { ...android, scope: 'profile' });
    expect(await refresh()).toMatchObject({ status: 200, scope: 'profile' });
    expect(await refresh({ scope: SYNC })).toMatchObject({ errno: 163 });
    clients.set(ANDROID, { ...android, scope: 'openid' });
    expect(await refresh()).toMatchObject({ errno: 163 });
    clients.delete(ANDROID);
    expect(await refresh()).toMatchObject({ errno: 162 });
    expect(await post('/v1/token', { ...redemption(code), client_id: ANDROID })).toMatchObject({ errno: 162 });
    expect((await devices()).status).toBe(401);
  } finally {
    clients.set(ANDROID, android);
  }
  expect((await devices()).status).toBe(200);
});

test('an access token is rejected once its session is revoked or the password changes', async () => {
  const tokenFor = async () =>
    String((await post('/v1/oauth/token', redemption(await codeOf({ access_type: 'online' }))))['access_token']);
  const [first, access] = [await tokenFor(), await tokenFor()];
  expect(await post('/v1/verify', { token: access })).toMatchObject({ user: uid, scope: [SYNC, 'profile'] });
  expect(await post('/v1/introspect', new URLSearchParams({ token: access }))).toEqual({
    status: 200,
    active: true,
  });
  const tampered = access.slice(0, -8) + (access.endsWith('AAAAAAAA') ? 'BBBBBBBB' : 'AAAAAAAA');
  expect(await post('/v1/verify', { token: tampered })).toMatchObject({ status: 401 });
  const { sessionToken: other } = await client.login({ email, password: PASSWORD });
  await client.destroySession(sessionToken);
  expect(await post('/v1/verify', { token: access })).toMatchObject({ status: 401, errno: 110 });
  expect(await post('/v1/introspect', { token: access })).toEqual({ status: 200, active: false });
  sessionToken = other;
  const next = await tokenFor();
  await client.changePassword({ email, oldPassword: PASSWORD, newPassword: 'the next password' });
  for (const token of [first, next]) expect((await profile(token)).status).toBe(401);
});

test('an unchanged profile returns 304', async () => {
  const token = (await post('/v1/oauth/token', redemption(await codeOf())))['access_token'];
  const told = await profile(token);
  expect(await told.json()).toMatchObject({ uid, email, avatarDefault: true });
  const tag = told.headers.get('etag') ?? '';
  const again = await profile(token, { 'if-none-match': tag });
  expect([again.status, await again.text()]).toEqual([304, '']);
});

test('the key rotation timestamp is returned only for Sync scopes and survives a password change', async () => {
  const age = async () =>
    (await client.scopedKeyData(sessionToken, { clientId: DESKTOP, scope: `${SYNC} profile` }))[SYNC];
  const born = await age();
  expect(born?.keyRotationTimestamp).toBeGreaterThan(0);
  const changed = await client.changePassword({
    email,
    oldPassword: PASSWORD,
    newPassword: 'the next password',
    sessionToken,
  });
  sessionToken = changed?.sessionToken ?? '';
  expect(await age()).toEqual(born);
  expect(await client.scopedKeyData(sessionToken, { clientId: DESKTOP, scope: 'profile' })).toEqual({});
});

test('all attached clients are listed and can be signed out', async () => {
  const granted = await post('/v1/token', redemption(await codeOf()));
  const other = await client.login({ email, password: PASSWORD });
  await client.putDevice(other.sessionToken, { name: 'Laptop', type: 'desktop' });
  const listed = await client.attachedClients(sessionToken);
  expect(listed.map(({ name, isCurrentSession }) => [name, isCurrentSession]).sort()).toEqual(
    [
      ['Firefox', false],
      ['Laptop', false],
      [null, true],
    ].sort(),
  );
  for (const one of listed.filter(({ isCurrentSession }) => !isCurrentSession))
    await client.endAttachedClient(sessionToken, one);
  expect(await client.attachedClients(sessionToken)).toHaveLength(1);
  await expect(client.sessionStatus(other.sessionToken)).rejects.toMatchObject({ errno: 110 });
  const refreshed = { grant_type: 'refresh_token', client_id: DESKTOP, refresh_token: granted['refresh_token'] };
  expect(await post('/v1/token', refreshed)).toMatchObject({ status: 401, errno: 110 });
});

test('a mobile client updates its device without an id and always gets the full device back', async () => {
  const { refresh_token: token } = await post('/v1/token', redemption(await codeOf()));
  const put = (members: object) => post('/v1/account/device', members, bearer(token));
  // Firefox for Android rejects a device that lacks any of these fields.
  const whole = { name: 'Telephone', type: 'mobile', availableCommands: {}, pushEndpointExpired: false };
  const { id, ...registered } = await put({ name: 'Telephone', type: 'mobile' });
  expect(registered).toMatchObject({ status: 200, ...whole });
  const availableCommands = { 'https://identity.mozilla.com/cmd/open-uri': 'its key' };
  expect(await put({ availableCommands })).toMatchObject({ status: 200, ...whole, id, availableCommands });
  expect(await put({ name: 'Phone' })).toMatchObject({ status: 200, ...whole, id, name: 'Phone', availableCommands });
  expect(await put({ name: 'Telephone', type: 'mobile' })).toMatchObject({ status: 200, id, availableCommands });
  const listed = await get('/v1/account/devices', bearer(token));
  expect(listed).toMatchObject([{ ...whole, id, availableCommands, isCurrentDevice: true, location: {} }]);
});

test('a mobile client gets a refresh token for its new session after a password change', async () => {
  const newPassword = 'the next password';
  const changed = await client.changePassword({ email, oldPassword: PASSWORD, newPassword, sessionToken });
  const session = String(changed?.sessionToken);
  const asked = { grant_type: 'fxa-credentials', client_id: ANDROID, scope: SYNC };
  const offline = { ...asked, access_type: 'offline' };
  const plainly = signedBy(session, 'POST', '/v1/token');
  expect(await post('/v1/token', asked, plainly)).not.toHaveProperty('refresh_token');
  // Replaying that header cannot yield a refresh token, because that requires a signed payload.
  expect(await post('/v1/token', offline, plainly)).toMatchObject({ errno: 110 });
  for (const path of ['/v1/token', '/v1/oauth/token']) {
    const signed = signedBy(session, 'POST', path, JSON.stringify(offline));
    const { refresh_token: token } = await post(path, offline, signed);
    const refresh = { grant_type: 'refresh_token', client_id: ANDROID, refresh_token: token };
    expect(await post('/v1/token', refresh)).toMatchObject({ status: 200, scope: SYNC });
    expect(await post('/v1/token', { ...refresh, scope: 'profile' })).toMatchObject({ errno: 163 });
  }
});

test('a refresh token without a Sync scope cannot manage devices', async () => {
  const device = await client.putDevice(sessionToken, { name: 'Laptop', type: 'desktop' });
  const granted = await post('/v1/token', redemption(await codeOf({ scope: 'profile' })));
  const { refresh_token: token } = granted;
  expect(await post('/v1/account/device/destroy', { id: device.id }, bearer(token))).toMatchObject({ errno: 110 });
  expect(await post('/v1/account/device', { name: 'Notes', type: 'web' }, bearer(token))).toMatchObject({ errno: 110 });
  expect(await client.devices(sessionToken)).toHaveLength(1);
});

test('requesting access tokens keeps a session from expiring', async () => {
  const day = 86_400_000;
  const touches = jest.spyOn(accounts.fixture.writer, 'touchSession');
  for (let days = 0; days < 35; days += 7) {
    await client.accessToken(sessionToken, { clientId: DESKTOP, scope: 'profile' });
    // The access time is written in the background.
    await Promise.all(touches.mock.results.map(({ value }) => value));
    accounts.fixture.clock.now += 7 * day;
  }
  touches.mockRestore();
  expect(await client.sessionStatus(sessionToken)).toMatchObject({ uid });
});

test('a supported device command is queued and can be fetched again', async () => {
  const openUri = 'https://identity.mozilla.com/cmd/open-uri';
  const device = async (name: string, availableCommands: object) => {
    const { refresh_token: token } = await post('/v1/token', redemption(await codeOf()));
    const { id } = await post('/v1/account/device', { name, type: 'mobile', availableCommands }, bearer(token));
    return { token, id };
  };
  const [sender, receiver] = [await device('Telephone', {}), await device('Tablet', { [openUri]: 'its key' })];
  const send = (target: unknown, command: string, payload: object) =>
    post('/v1/account/devices/invoke_command', { target, command, payload }, bearer(sender.token));
  const take = (query: string) => get(`/v1/account/device/commands${query}`, bearer(receiver.token));
  expect(await take('?index=0')).toEqual({ index: 0, last: true, messages: [] });
  for (const tab of ['one', 'two']) expect(await send(receiver.id, openUri, { tab })).toEqual({ status: 200 });
  const told = (index: number, tab: string) => ({
    index,
    data: { command: openUri, payload: { tab }, sender: sender.id },
  });
  expect(await take('?index=0&limit=1')).toEqual({ index: 1, last: false, messages: [told(1, 'one')] });
  expect(await take('?index=1')).toMatchObject({ last: true, messages: expect.arrayContaining([told(2, 'two')]) });
  expect(await send(receiver.id, 'another command', {})).toMatchObject({ status: 400, errno: 157 });
  expect(await send(sender.id, openUri, {})).toMatchObject({ status: 400, errno: 157 });
  expect(await send('ab'.repeat(16), openUri, {})).toMatchObject({ status: 400, errno: 123 });
});

/** Registers a device that accepts commands. @returns its id */
const addDevice = async (token: string) => {
  const path = '/v1/account/device';
  const device = { name: 'Laptop', type: 'desktop', availableCommands: { open: 'its key' } };
  return String((await post(path, device, signedBy(token, 'POST', path)))['id']);
};

test('a large command queue is delivered over several responses', async () => {
  const deviceId = await addDevice(sessionToken);
  const payload = JSON.stringify({ text: '€'.repeat(15_000) });
  const message = { uid, deviceId, command: 'open', payload, sender: null, createdAt: accounts.fixture.clock.now };
  for (let sent = 0; sent < 40; sent += 1) await accounts.fixture.store.addDeviceCommand(message);
  const received = new Set<number>();
  for (let answer: CommandsResponse = { index: 0, last: false, messages: [] }; !answer.last; ) {
    const path = `/v1/account/device/commands?index=${answer.index + 1}`;
    answer = (await get(path, signedBy(sessionToken, 'GET', path))) as CommandsResponse;
    for (const { index } of answer.messages) received.add(index);
  }
  expect(received.size).toBe(40);
});

test('an unverified account cannot send device commands', async () => {
  const fresh = await client.createAccount({ email: `new-${email}`, password: PASSWORD });
  const target = await addDevice(fresh.sessionToken);
  const path = '/v1/account/devices/invoke_command';
  const sent = await post(path, { target, command: 'open', payload: {} }, signedBy(fresh.sessionToken, 'POST', path));
  expect(sent).toMatchObject({ errno: 104 });
});
