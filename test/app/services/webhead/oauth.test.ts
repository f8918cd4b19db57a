/** Tests the OAuth grants for public clients and their error cases. */

import { randomBytes } from 'node:crypto';
import { expect, jest, test } from '@jest/globals';
import { createRemoteJWKSet, jwtVerify } from 'jose';
import type { OAuthClient } from '../../../../app/domain/oauth/clients.ts';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import {
  AUTHORIZATION_REQUEST,
  bearer,
  challenge,
  DESKTOP,
  PASSWORD,
  redemption,
  SYNC,
  signedBy,
  useOAuthClient,
} from '../../../support/oauth-client.ts';
import { ANDROID } from '../../../support/signed-in-clients.ts';
import { PUBLIC_URL } from '../../../support/store-fixture.ts';

const SESSION = 'https://identity.mozilla.com/tokens/session';

const { accounts, url, client, user, post, codeOf } = useOAuthClient();

const profile = (token: unknown, headers = {}) =>
  fetch(`${url()}/profile/v1/profile`, { headers: { ...bearer(token), ...headers } });

test('a code yields its scoped keys and tokens that verify with the JWKS', async () => {
  const granted = await post('/v1/oauth/token', redemption(await codeOf()));
  expect(granted).toMatchObject({
    status: 200,
    token_type: 'bearer',
    scope: `${SYNC} profile`,
    expires_in: 21_600,
    keys_jwe: 'aa..bb.cc.dd',
  });
  const keys = createRemoteJWKSet(new URL(`${url()}/v1/jwks`));
  const { payload } = await jwtVerify(String(granted['access_token']), keys, {
    issuer: PUBLIC_URL,
    typ: 'at+jwt',
    algorithms: ['RS256'],
    currentDate: new Date(accounts().fixture.clock.now),
  });
  expect(payload).toMatchObject({ sub: user.uid, client_id: DESKTOP, scope: `${SYNC} profile` });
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
  const { sessionToken: other } = await client.login({ email: user.email, password: PASSWORD });
  await client.destroySession(user.sessionToken);
  expect(await post('/v1/oauth/token', redemption(orphaned))).toMatchObject({ errno: 172 });
  user.sessionToken = other;
  const good = await codeOf();
  const late = await codeOf();
  accounts().fixture.clock.now += 9 * 60_000;
  expect(await post('/v1/oauth/token', redemption(good))).toMatchObject({ status: 200 });
  accounts().fixture.clock.now += 2 * 60_000;
  expect(await post('/v1/oauth/token', redemption(late))).toMatchObject({ errno: 172 });
});

test('an unverified account gets no code', async () => {
  const fresh = await client.createAccount({ email: `new-${user.email}`, password: PASSWORD });
  await expect(client.authorize(fresh.sessionToken, AUTHORIZATION_REQUEST)).rejects.toMatchObject({ errno: 104 });
});

test('a refresh token issues access tokens within its scope until it is revoked', async () => {
  const asked = { client_id: ANDROID, scope: `${SYNC} profile ${SESSION}` };
  const granted = await post('/v1/token', { ...redemption(await codeOf(asked)), client_id: ANDROID });
  const { refresh_token: refreshToken, session_token: session } = granted;
  expect((await client.sessionStatus(String(session))).uid).toBe(user.uid);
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
  expect((await client.devices(user.sessionToken)).map(({ name }) => name)).toEqual(['Telephone']);
  expect(await post('/v1/session/destroy', {}, bearer(refreshToken))).toMatchObject({ status: 401 });

  expect(await post('/v1/introspect', { token: refreshToken })).toEqual({ status: 200, active: true });
  expect(await post('/v1/destroy', { token: refreshToken })).toEqual({ status: 200 });
  expect(await post('/v1/introspect', { token: refreshToken })).toEqual({ status: 200, active: false });
  expect(await refresh()).toMatchObject({ status: 401, errno: 110 });
  expect(await client.devices(user.sessionToken)).toEqual([]);
  expect(await post('/v1/destroy', { token: refreshToken })).toEqual({ status: 200 });
  expect(await post('/v1/oauth/destroy', { client_id: DESKTOP })).toEqual({ status: 200 });
});

test('withdrawing a client or scope also applies to existing grants', async () => {
  const { refresh_token: refreshToken } = await post('/v1/token', {
    ...redemption(await codeOf({ client_id: ANDROID })),
    client_id: ANDROID,
  });
  const code = await codeOf({ client_id: ANDROID });
  const clients = accounts().service.clients as Map<string, OAuthClient>;
  const android = clients.get(ANDROID) as OAuthClient;
  const refresh = (changes = {}) =>
    post('/v1/token', { grant_type: 'refresh_token', client_id: ANDROID, refresh_token: refreshToken, ...changes });
  const devices = () => fetch(`${url()}/v1/account/devices`, { headers: bearer(refreshToken) });
  try {
    clients.set(ANDROID, { ...android, scope: 'profile' });
    expect(await refresh()).toMatchObject({ status: 200, scope: 'profile' });
    expect(await refresh({ scope: SYNC })).toMatchObject({ errno: 163 });
    expect(await refresh({ scope: `profile ${SYNC}` })).toMatchObject({ errno: 163 });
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
  const first = await tokenFor();
  const access = await tokenFor();
  expect(await post('/v1/verify', { token: access })).toMatchObject({ user: user.uid, scope: [SYNC, 'profile'] });
  expect(await post('/v1/introspect', new URLSearchParams({ token: access }))).toEqual({
    status: 200,
    active: true,
  });
  const tampered = access.slice(0, -8) + (access.endsWith('AAAAAAAA') ? 'BBBBBBBB' : 'AAAAAAAA');
  expect(await post('/v1/verify', { token: tampered })).toMatchObject({ status: 401 });
  const { sessionToken: other } = await client.login({ email: user.email, password: PASSWORD });
  await client.destroySession(user.sessionToken);
  expect(await post('/v1/verify', { token: access })).toMatchObject({ status: 401, errno: 110 });
  expect(await post('/v1/introspect', { token: access })).toEqual({ status: 200, active: false });
  user.sessionToken = other;
  const next = await tokenFor();
  await client.changePassword({ email: user.email, oldPassword: PASSWORD, newPassword: 'the next password' });
  for (const token of [first, next]) expect((await profile(token)).status).toBe(401);
});

test('an unchanged profile returns 304', async () => {
  const token = (await post('/v1/oauth/token', redemption(await codeOf())))['access_token'];
  const told = await profile(token);
  expect(await told.json()).toMatchObject({ uid: user.uid, email: user.email, avatarDefault: true });
  const tag = told.headers.get('etag') ?? '';
  const again = await profile(token, { 'if-none-match': tag });
  expect([again.status, await again.text()]).toEqual([304, '']);
});

test('the key rotation timestamp is returned only for Sync scopes and survives a password change', async () => {
  const age = async () =>
    (await client.scopedKeyData(user.sessionToken, { clientId: DESKTOP, scope: `${SYNC} profile` }))[SYNC];
  const born = await age();
  expect(born?.keyRotationTimestamp).toBeGreaterThan(0);
  const changed = await client.changePassword({
    email: user.email,
    oldPassword: PASSWORD,
    newPassword: 'the next password',
    sessionToken: user.sessionToken,
  });
  user.sessionToken = changed?.sessionToken ?? '';
  expect(await age()).toEqual(born);
  expect(await client.scopedKeyData(user.sessionToken, { clientId: DESKTOP, scope: 'profile' })).toStrictEqual({});
});

test('a mobile client gets a refresh token for its new session after a password change', async () => {
  const newPassword = 'the next password';
  const changed = await client.changePassword({
    email: user.email,
    oldPassword: PASSWORD,
    newPassword,
    sessionToken: user.sessionToken,
  });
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

test('requesting access tokens keeps a session from expiring', async () => {
  const touches = jest.spyOn(accounts().fixture.writer, 'touchSession');
  for (let days = 0; days < 35; days += 7) {
    await client.accessToken(user.sessionToken, { clientId: DESKTOP, scope: 'profile' });
    // The access time is written in the background.
    await Promise.all(touches.mock.results.map(({ value }) => value));
    accounts().fixture.clock.now += 7 * DAY_MS;
  }
  touches.mockRestore();
  expect(await client.sessionStatus(user.sessionToken)).toMatchObject({ uid: user.uid });
});
