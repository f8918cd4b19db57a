/** Tests requests that only current clients send. */

import { createHash, randomBytes } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import Fastify from 'fastify';
import { deriveToken, type TokenKind } from '../../../../app/domain/accounts/tokens.ts';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { registerDiscovery } from '../../../../app/services/webhead/discovery.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { PREFIX_OF } from '../../../support/bearer-fetch.ts';

const ANDROID = 'a2270f727f45f648';
const SYNC = 'https://identity.mozilla.com/apps/oldsync';
const VPN = 'https://identity.mozilla.com/apps/vpn';
const AUTH_PW = 'ab'.repeat(32);

let accounts: AccountsService;
beforeAll(async () => {
  accounts = await startAccountsService({ remote: true });
});
afterAll(() => accounts.close());

let email: string;
let session: Readonly<Record<string, string>>;
beforeEach(async () => {
  email = `${randomBytes(6).toString('hex')}@example.org`;
  const { sessionToken } = await post('/v1/account/create', { email, authPW: AUTH_PW, preVerified: true });
  session = bearing(sessionToken);
});

const bearing = (token: string, kind: TokenKind = 'sessionToken') => {
  const { tokenId } = deriveToken(kind, Buffer.from(token, 'hex'));
  return { authorization: `Bearer ${PREFIX_OF[kind]}_${tokenId.toString('hex')}` };
};
const post = async (url: string, payload: object, headers: Readonly<Record<string, string>> = {}) => {
  const response = await accounts.app.inject({ method: 'POST', url, payload, headers });
  return { status: response.statusCode, ...response.json() };
};

const verifier = randomBytes(32).toString('base64url');
const codeOf = (changes: object = {}) =>
  post(
    '/v1/oauth/authorization',
    {
      client_id: ANDROID,
      scope: `profile ${SYNC}`,
      state: 'state',
      access_type: 'offline',
      code_challenge: createHash('sha256').update(verifier).digest('base64url'),
      code_challenge_method: 'S256',
      ...changes,
    },
    session,
  );
const redeem = async ({ code }: { readonly code: string }, changes: object = {}) =>
  post('/v1/oauth/token', { client_id: ANDROID, code, code_verifier: verifier, ...changes });

describe('Firefox for Android', () => {
  test('signs in when it requests unsupported scopes', async () => {
    const scope = `profile ${SYNC} ${VPN}`;
    const known = await post('/v1/account/scoped-key-data', { client_id: ANDROID, scope }, session);
    expect(Object.keys(known)).toEqual(['status', SYNC]);
    const granted = await redeem(await codeOf({ scope }), { grant_type: 'authorization_code' });
    expect(granted).toMatchObject({ status: 200, scope: `profile ${SYNC}`, refresh_token: expect.any(String) });
  });

  test.each(['', undefined])('gets the default scopes for scope %j', async (scope) => {
    expect(await post('/v1/account/scoped-key-data', { client_id: ANDROID, scope }, session)).toHaveProperty([SYNC]);
    expect(await codeOf({ scope })).toMatchObject({ status: 200, scope: `profile ${SYNC}` });
  });

  test('gets 401 for a revoked refresh token, which prompts a new sign-in', async () => {
    const { refresh_token: refreshToken } = await redeem(await codeOf(), { grant_type: 'authorization_code' });
    const grant = { grant_type: 'refresh_token', client_id: ANDROID, refresh_token: refreshToken };
    expect(await post('/v1/oauth/token', { ...grant, scope: '' })).toMatchObject({ status: 200 });
    await post('/v1/destroy', { token: refreshToken });
    expect(await post('/v1/oauth/token', grant)).toMatchObject({ status: 401, errno: 110 });
  });
});

describe('an access token for a service that does not exist here', () => {
  const DESKTOP = '5882386c6d801776';
  const grant = (scope: string, changes: object = {}) =>
    post('/v1/oauth/token', { grant_type: 'fxa-credentials', client_id: DESKTOP, scope, ...changes }, session);

  test.each([
    `${VPN} profile`,
    'https://identity.mozilla.com/apps/relay profile',
    'https://identity.mozilla.com/apps/smartwindow profile:uid',
  ])('is not issued to a session that requests %s', async (scope) =>
    expect(await grant(scope)).toMatchObject({ status: 400, errno: 163 }),
  );

  test.each([
    [SYNC, SYNC],
    ['profile', 'profile'],
    ['profile:write', 'profile:write'],
    [`profile:uid ${SYNC} ${SYNC}`, `profile:uid ${SYNC}`],
    ['', `profile ${SYNC}`],
  ])('is not confused with a request for %j', async (scope, granted) =>
    expect(await grant(scope)).toMatchObject({ status: 200, scope: granted }),
  );

  test('is not issued for a refresh token, although the offline grant drops the scope', async () => {
    const offline = await grant(`profile ${SYNC} ${VPN}`, { access_type: 'offline' });
    expect(offline).toMatchObject({ status: 200, scope: `profile ${SYNC}` });
    const fields = { grant_type: 'refresh_token', client_id: DESKTOP, refresh_token: offline.refresh_token };
    const refresh = (scope: string) => post('/v1/oauth/token', { ...fields, scope });
    expect(await refresh(`${VPN} profile`)).toMatchObject({ status: 400, errno: 163 });
    // The client may have this scope, but the refresh token does not.
    expect(await refresh(`profile:write ${SYNC}`)).toMatchObject({ status: 400, errno: 163 });
    expect(await refresh(SYNC)).toMatchObject({ status: 200, scope: SYNC });
  });
});

test('Thunderbird signs in, gets key data for its Sync scope and registers a device', async () => {
  const thunderbird = '8269bacd7bbc7f80';
  const sync = 'https://identity.thunderbird.net/apps/sync';
  const asked = { client_id: thunderbird, scope: `profile ${sync}` };
  const known = await post('/v1/account/scoped-key-data', asked, session);
  expect(known).toEqual({ status: 200, [sync]: expect.objectContaining({ identifier: sync }) });
  const granted = await redeem(await codeOf(asked), { client_id: thunderbird });
  expect(granted).toMatchObject({ status: 200, scope: asked.scope });
  const bearer = { authorization: `Bearer ${granted.refresh_token}` };
  expect(await post('/v1/account/device', { name: 'Mail', type: 'desktop' }, bearer)).toMatchObject({ name: 'Mail' });
});

describe('a device', () => {
  const LINUX = { 'user-agent': 'Mozilla/5.0 (X11; Linux x86_64; rv:153.0) Gecko/20100101 Firefox/153.0' };
  const COMMAND = 'https://identity.mozilla.com/cmd/close-uri/v1';

  test('gets a default name when its name is cleared, and is returned in full to mobile clients', async () => {
    const { refresh_token: refreshToken } = await redeem(await codeOf());
    const phone = { authorization: `Bearer ${refreshToken}` };
    const submitted = { name: 'Mine', type: 'mobile', availableCommands: { [COMMAND]: 'key' } };
    const { id } = await post('/v1/account/device', submitted, phone);
    const cleared = await post('/v1/account/device', { name: null }, phone);
    expect(cleared).toMatchObject({
      ...submitted,
      status: 200,
      id,
      name: 'Firefox for Android',
      pushEndpointExpired: false,
    });
    expect(await post('/v1/account/device', { availableCommands: null }, phone)).toEqual(
      expect.objectContaining({ name: 'Firefox for Android', availableCommands: {} }),
    );
    const registered = await post('/v1/account/device', { name: null, type: null }, { ...session, ...LINUX });
    expect(registered).toMatchObject({ status: 200, name: 'Firefox, Linux', type: 'desktop' });
  });

  test('is omitted from the list if idle since the given time', async () => {
    await post('/v1/account/device', { name: 'Old', type: 'desktop' }, session);
    accounts.fixture.clock.now += 20 * DAY_MS;
    const device = { name: 'New', type: 'mobile' };
    const { sessionToken } = await post('/v1/account/login', { email, authPW: AUTH_PW, device });
    const list = async (query: string, headers: Readonly<Record<string, string>> = bearing(sessionToken)) =>
      (await accounts.app.inject({ url: `/v1/account/devices${query}`, headers: { ...headers } })).json();
    const since = `?filterIdleDevicesTimestamp=${accounts.fixture.clock.now - 10 * DAY_MS}`;
    expect(await list('')).toHaveLength(2);
    expect(await list(since)).toMatchObject([{ name: 'New', isCurrentDevice: true }]);
    expect(await list(since, session)).toHaveLength(2);
    expect(await list('?filterIdleDevicesTimestamp=yesterday')).toMatchObject({
      errno: 107,
      validation: { keys: ['filterIdleDevicesTimestamp'] },
    });
  });

  test('can receive a thousand tabs, even from a client without a device', async () => {
    const device = { name: 'Telephone', type: 'mobile', availableCommands: { [COMMAND]: 'key' } };
    const login = await post('/v1/account/login', { email, authPW: AUTH_PW, device });
    const send = (characters: number) => {
      const payload = { encrypted: 'x'.repeat(characters) };
      return post(
        '/v1/account/devices/invoke_command',
        { target: login.device.id, command: COMMAND, payload },
        session,
      );
    };
    expect(await send(130_000)).toEqual({ status: 200 });
    expect(JSON.parse(accounts.pushed.at(-1)?.payload ?? '')).toMatchObject({ data: { command: COMMAND, sender: '' } });
    const headers = bearing(login.sessionToken);
    const { messages } = (await accounts.app.inject({ url: '/v1/account/device/commands', headers })).json();
    expect(messages[0].data.payload.encrypted).toHaveLength(130_000);
    expect(await send(140_000)).toMatchObject({ status: 413, errno: 113 });
  });
});

describe('other devices are notified', () => {
  let laptop: string;
  let phone: { readonly id: string; readonly session: Record<string, string> };
  beforeEach(async () => {
    laptop = (await post('/v1/account/device', { name: 'Laptop', type: 'desktop' }, session)).id;
    accounts.pushed.length = 0;
    const device = { name: 'Telephone', type: 'mobile' };
    const login = await post('/v1/account/login', { email, authPW: AUTH_PW, device });
    phone = { id: login.device.id, session: bearing(login.sessionToken) };
    expect(await nextPush()).toEqual([['Laptop'], 'device_connected', { deviceName: 'Telephone' }]);
  });

  /** Waits for the next background push and returns its recipients, command and data. */
  const nextPush = async () => {
    const find = () => accounts.pushed.find(({ devices }) => devices.length > 0);
    for (let polls = 0; find() === undefined && polls < 1000; polls += 1)
      await new Promise((resolve) => setImmediate(resolve));
    const { devices, payload = '{}' } = find() ?? { devices: [] };
    accounts.pushed.length = 0;
    const { command, data } = JSON.parse(payload);
    return [devices.map(({ name }) => name).sort(), command?.replace('fxaccounts:', ''), data];
  };

  test('of their own removal or sign-out by another device', async () => {
    const gone = { id: phone.id };
    await post('/v1/account/device/destroy', gone, session);
    expect(await nextPush()).toEqual([['Telephone'], 'device_disconnected', gone]);
    await post('/v1/account/login', { email, authPW: AUTH_PW, device: { name: 'Tablet', type: 'mobile' } });
    await nextPush();
    const listed = await accounts.app.inject({ url: '/v1/account/attached_clients', headers: session });
    const { sessionTokenId } = listed.json().find(({ name }: { name: string }) => name === 'Tablet');
    await post('/v1/account/attached_client/destroy', { sessionTokenId }, session);
    expect(await nextPush()).toEqual([['Tablet'], 'device_disconnected', { id: expect.any(String) }]);
  });

  test('only if the account is verified', async () => {
    const { sessionToken } = await post('/v1/account/create', { email: `new-${email}`, authPW: AUTH_PW });
    await post('/v1/account/device', { name: 'Laptop', type: 'desktop' }, bearing(sessionToken));
    const device = { name: 'Telephone', type: 'mobile' };
    await post('/v1/account/login', { email: `new-${email}`, authPW: AUTH_PW, device });
    expect(await nextPush()).toEqual([[], undefined, undefined]);
  });

  test('of a sign-out', async () => {
    await post('/v1/session/destroy', {}, session);
    expect(await nextPush()).toEqual([['Telephone'], 'device_disconnected', { id: laptop }]);
  });

  test('of a password change, except the device that made it', async () => {
    const { bearer, body } = await readyFor('/v1/password/change/finish');
    const [, sessionToken] = session['authorization']?.split('_') ?? [];
    await post('/v1/password/change/finish', { ...body, sessionToken }, bearer);
    expect(await nextPush()).toEqual([['Telephone'], 'password_changed', undefined]);
  });

  test('of a reset', async () => {
    const { bearer, body } = await readyFor('/v1/account/reset');
    await post('/v1/account/reset', body, bearer);
    expect(await nextPush()).toEqual([['Laptop', 'Telephone'], 'password_reset', undefined]);
  });

  test('of account deletion', async () => {
    const { uid } = (await accounts.app.inject({ url: '/v1/session/status', headers: session })).json();
    await post('/v1/account/destroy', { email, authPW: AUTH_PW }, phone.session);
    expect(await nextPush()).toEqual([['Laptop'], 'account_destroyed', { uid }]);
  });
});

test('the Lockwise client id can exchange a session for Sync access', async () => {
  const grant = { grant_type: 'fxa-credentials', client_id: 'e7ce535d93522896', scope: SYNC, access_type: 'offline' };
  expect(await post('/v1/oauth/token', grant, session)).toMatchObject({ status: 200, scope: SYNC });
  expect(await post('/v1/oauth/token', { ...grant, client_id: 'ab'.repeat(8) }, session)).toMatchObject({ errno: 162 });
});

test.each([
  ['/v1/account/create', 'sign-up'],
  ['/v1/password/change/finish', 'password change'],
  ['/v1/account/reset', 'reset'],
])('%s rejects key stretching v2 fields by name, and the %s succeeds with v1', async (path) => {
  const { bearer, body } = await readyFor(path);
  for (const field of ['authPWVersion2', 'wrapKbVersion2', 'clientSalt']) {
    const refused = await post(path, { ...body, [field]: 'ab'.repeat(32) }, bearer);
    expect(refused).toMatchObject({ status: 400, errno: 107, validation: { keys: [field] } });
  }
  expect(await post(path, body, bearer)).toMatchObject({ status: 200 });
});

test('a reset with a recovery key that the account lacks changes nothing', async () => {
  const { bearer, body } = await readyFor('/v1/account/reset');
  const withKey = { ...body, wrapKb: 'ab'.repeat(32), recoveryKeyId: 'ab'.repeat(16) };
  expect(await post('/v1/account/reset', withKey, bearer)).toMatchObject({ status: 400, errno: 158 });
  expect(await post('/v1/account/login', { email, authPW: AUTH_PW })).toMatchObject({ status: 200 });
});

/** Returns the headers and body for a request that sets a password. */
const readyFor = async (path: string): Promise<{ bearer: Record<string, string>; body: object }> => {
  const authPW = 'cd'.repeat(32);
  if (path === '/v1/account/create') return { bearer: {}, body: { email: `new-${email}`, authPW } };
  if (path === '/v1/password/change/finish') {
    const { passwordChangeToken } = await post('/v1/password/change/start', { email, oldAuthPW: AUTH_PW });
    return { bearer: bearing(passwordChangeToken, 'passwordChangeToken'), body: { authPW, wrapKb: authPW } };
  }
  const { passwordForgotToken } = await post('/v1/password/forgot/send_code', { email });
  const mail = accounts.fixture.mails.at(-1);
  const code = mail !== undefined && 'code' in mail ? mail.code : '';
  const forgot = bearing(passwordForgotToken, 'passwordForgotToken');
  const { accountResetToken } = await post('/v1/password/forgot/verify_code', { code }, forgot);
  return { bearer: bearing(accountResetToken, 'accountResetToken'), body: { authPW } };
};

test('a code can be redeemed without grant_type', async () => {
  expect(await redeem(await codeOf())).toMatchObject({ status: 200, refresh_token: expect.any(String) });
  expect(await post('/v1/token', { client_id: ANDROID })).toMatchObject({ errno: 108, param: 'code' });
});

test('login and sign-up both return the submitted device', async () => {
  const device = { name: 'Telephone', type: 'mobile' };
  const expected = { ...device, id: expect.stringMatching(/^[0-9a-f]{32}$/), createdAt: accounts.fixture.clock.now };
  const known = { email, authPW: AUTH_PW };
  expect(await post('/v1/account/login', { ...known, device })).toMatchObject({ status: 200, device: expected });
  expect(await post('/v1/account/login', known)).not.toHaveProperty('device');
  const signUp = { email: `new-${email}`, authPW: AUTH_PW, device };
  expect(await post('/v1/account/create', signUp)).toMatchObject({ status: 200, device: expected });
  // An unknown device id is not stored, but the login succeeds.
  const unknown = { ...device, id: 'ab'.repeat(16) };
  expect(await post('/v1/account/login', { ...known, device: unknown })).not.toHaveProperty('device');
});

test('the service query parameter reaches every email link', async () => {
  const fresh = `new-${email}`;
  const { sessionToken } = await post('/v1/account/create?service=sync', { email: fresh, authPW: AUTH_PW });
  const services = () => accounts.fixture.mails.slice(-1).map(({ context }) => context.service);
  expect(services()).toEqual(['sync']);
  await post('/v1/recovery_email/resend_code?service=notes', {}, bearing(sessionToken));
  expect(services()).toEqual(['notes']);
  const { passwordForgotToken } = await post('/v1/password/forgot/send_code?service=sync', { email });
  expect(services()).toEqual(['sync']);
  const forgot = bearing(passwordForgotToken, 'passwordForgotToken');
  await post('/v1/password/forgot/resend_code?service=notes', { service: 'body' }, forgot);
  expect(services()).toEqual(['body']);
  await post('/v1/account/lock', { email, authPW: AUTH_PW });
  await post('/v1/account/unlock/resend_code?service=notes', { email });
  expect(services()).toEqual(['notes']);
});

describe('the profile of an account', () => {
  const profile = async (headers: Readonly<Record<string, string>>) => {
    const response = await accounts.app.inject({ url: '/v1/account/profile', headers: { ...headers } });
    return { status: response.statusCode, ...response.json() };
  };
  const tokenFor = async (scope: string) => {
    const { access_token: token } = await redeem(await codeOf({ scope }));
    return { authorization: `Bearer ${token}` };
  };

  test.each([
    ['profile', true],
    ['profile:write', true],
    ['profile:email', true],
    ['profile:locale', false],
    [SYNC, false],
  ])('includes the email address for scope %s: %j', async (scope, hasEmail) => {
    expect(await profile(await tokenFor(scope))).toEqual({ status: 200, ...(hasEmail ? { email } : {}) });
  });

  test('is returned for a session but not for an invalid token', async () => {
    expect(await profile(session)).toEqual({ status: 200, email });
    expect(await profile({ authorization: 'Bearer a.b.c' })).toMatchObject({ status: 401, errno: 110 });
  });
});

test('discovery returns a placeholder Sync URL if there is no token server', async () => {
  const { publicUrl } = accounts.service;
  const app = Fastify();
  registerDiscovery(app, { publicUrl, tokensUrl: undefined });
  const { sync_tokenserver_base_url: url } = (await app.inject('/.well-known/fxa-client-configuration')).json();
  expect(url).toBe(`${publicUrl}/no-token-server`);
  const asked = await accounts.app.inject(`${new URL(url).pathname}/1.0/sync/1.5`);
  expect(asked.statusCode).toBe(404);
});
