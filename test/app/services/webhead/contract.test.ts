/** Tests the details of the account and device routes that clients depend on. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { address, authPW, bySession, type Signing, signedClient } from '../../../support/signed-client.ts';
import { PUBLIC_URL } from '../../../support/store-fixture.ts';

let accounts: AccountsService;
const { call, create } = signedClient(() => accounts);
beforeAll(async () => {
  accounts = await startAccountsService();
});
afterAll(async () => {
  await accounts.close();
});
afterEach(() => {
  Object.assign(accounts.fixture.transport, { gone: false, full: false });
});

describe('login', () => {
  test('returns the expected errors for account, email case, lock and password', async () => {
    const { email } = await create();
    const login = (body: object) => call('POST', '/v1/account/login', { body: { email, authPW, ...body } });
    expect((await login({ email: 'nobody@example.org' })).body).toMatchObject({
      errno: 102,
      email: 'nobody@example.org',
    });
    expect((await login({ email: email.toLowerCase(), authPW: '00'.repeat(32) })).body).toMatchObject({
      errno: 120,
      email,
    });
    expect((await login({ originalLoginEmail: 'other@example.org' })).body).toMatchObject({ errno: 142 });
    expect((await login({ originalLoginEmail: email.toUpperCase() })).status).toBe(200);
    expect((await login({ authPW: '00'.repeat(32) })).body).toMatchObject({ errno: 103, email });
    expect((await login({ authPW: authPW.toUpperCase() })).status).toBe(200);
    await call('POST', '/v1/account/lock', { body: { email, authPW } });
    expect((await login({})).body).toMatchObject({ errno: 121 });
    expect((await call('POST', '/v1/account/lock', { body: { email, authPW } })).status).toBe(200);
  });

  test('returns a key fetch token only for keys=true, and authAt in seconds', async () => {
    const { email } = await create();
    const withKeys = await call('POST', '/v1/account/login?keys=true', { body: { email, authPW } });
    expect(withKeys.body).toEqual({
      uid: expect.any(String),
      sessionToken: expect.any(String),
      keyFetchToken: expect.any(String),
      verified: true,
      authAt: Math.floor(accounts.fixture.clock.now / 1000),
    });
    expect((await call('POST', '/v1/account/login?keys=TRUE', { body: { email, authPW } })).body).not.toHaveProperty(
      'keyFetchToken',
    );
  });

  test('returns the verification method for an unverified account', async () => {
    const { email } = await create({ preVerified: false });
    expect((await call('POST', '/v1/account/login', { body: { email, authPW } })).body).toMatchObject({
      verified: false,
      verificationMethod: 'email',
      verificationReason: 'signup',
    });
  });
});

describe('sign-up', () => {
  test('rejects a verified address in any letter case and echoes it as sent', async () => {
    const { email } = await create();
    const again = await call('POST', '/v1/account/create', { body: { email: email.toUpperCase(), authPW } });
    expect(again.body).toMatchObject({ errno: 101, email: email.toUpperCase() });
  });

  test('has no preVerified, backdating or lock route in production', async () => {
    const production = await startAccountsService({ development: false });
    const post = async (url: string, payload: object) =>
      (await production.app.inject({ method: 'POST', url, payload })).json();
    expect(await post('/v1/account/create', { email: address(), authPW, preVerified: true })).toMatchObject({
      errno: 107,
      validation: { keys: ['preVerified'] },
    });
    expect(await post('/v1/account/lock', { email: address(), authPW })).toMatchObject({ code: 404 });
    const created = await post('/v1/account/create?_createdAt=5', { email: address(), authPW });
    expect(created.authAt).toBe(Math.floor(production.fixture.clock.now / 1000));
    await production.close();
  });

  test('can backdate a session for tests, but not postdate it', async () => {
    expect((await create({}, '?_createdAt=5000')).body.authAt).toBe(5);
    const future = await call('POST', `/v1/account/create?_createdAt=${accounts.fixture.clock.now + 1}`, {
      body: { email: address(), authPW },
    });
    expect(future.body.errno).toBe(107);
  });

  test('rejects preVerifyToken and redirects outside the configured domain', async () => {
    expect(
      (await call('POST', '/v1/account/create', { body: { email: address(), authPW, preVerifyToken: 'a.b.c' } })).body,
    ).toMatchObject({ errno: 105 });
    expect(
      (
        await call('POST', '/v1/account/create', {
          body: { email: address(), authPW, redirectTo: 'https://evil.example/firefox.com' },
        })
      ).body,
    ).toMatchObject({ errno: 107 });
    expect(
      (
        await call('POST', '/v1/account/create', {
          body: { email: address(), authPW, redirectTo: 'https://accounts.firefox.com/x' },
        })
      ).status,
    ).toBe(200);
  });

  test('reports a failed verification email and still queues further requests', async () => {
    accounts.fixture.transport.gone = true;
    const { token, email } = await create({ preVerified: false });
    const { now: mailFailedAt } = accounts.fixture.clock;
    const status = () => call('GET', '/v1/recovery_email/status', { signed: bySession(token) });
    const resend = () => call('POST', '/v1/recovery_email/resend_code', { body: {}, signed: bySession(token) });
    expect((await status()).body).toMatchObject({ verified: false, mailFailedAt });
    expect(await resend()).toMatchObject({ status: 200, body: { mailFailedAt } });
    expect((await call('POST', '/v1/password/forgot/send_code', { body: { email } })).status).toBe(200);
    accounts.fixture.transport.gone = false;
    expect((await resend()).status).toBe(200);
    expect((await status()).body).not.toHaveProperty('mailFailedAt');
    expect((await resend()).body).toStrictEqual({});
    expect(accounts.fixture.mails.at(-1)).toMatchObject({ kind: 'verify-email', to: email });
  });

  test('reports failed reset and unlock emails, and errno 102 for an unknown account', async () => {
    accounts.fixture.transport.gone = true;
    const { email } = await create();
    const { now: mailFailedAt } = accounts.fixture.clock;
    const send = async (asked = email) =>
      (await call('POST', '/v1/password/forgot/send_code', { body: { email: asked } })).body;
    const first = await send();
    expect(first).not.toHaveProperty('mailFailedAt');
    const signed: Signing = { kind: 'passwordForgotToken', token: first.passwordForgotToken };
    const status = async () => (await call('GET', '/v1/password/forgot/status', { signed })).body;
    expect(await status()).toMatchObject({ tries: 3, mailFailedAt });
    expect((await call('POST', '/v1/password/forgot/resend_code', { body: {}, signed })).body).toMatchObject({
      mailFailedAt,
    });
    expect(await send()).toMatchObject({ mailFailedAt });
    expect(await send(address())).toMatchObject({ errno: 102 });

    const unlock = async () => (await call('POST', '/v1/account/unlock/resend_code', { body: { email } })).body;
    expect(await unlock()).toMatchObject({ errno: 122 });
    await call('POST', '/v1/account/lock', { body: { email, authPW } });
    expect(await unlock()).toStrictEqual({});
    expect(await unlock()).toEqual({ mailFailedAt });

    accounts.fixture.transport.gone = false;
    await send();
    expect(await status()).not.toHaveProperty('mailFailedAt');
  });

  test('succeeds with a full email queue, while code requests get 503', async () => {
    accounts.fixture.transport.full = true;
    const { token, email } = await create({ preVerified: false });
    const resend = await call('POST', '/v1/recovery_email/resend_code', { body: {}, signed: bySession(token) });
    expect([resend.status, resend.body.errno, resend.body.retryAfter, resend.headers['retry-after']]).toEqual([
      503,
      201,
      30,
      '30',
    ]);
    expect((await call('POST', '/v1/password/forgot/send_code', { body: { email } })).status).toBe(503);
  });

  test('registers the device in the request', async () => {
    const { body, token } = await create({
      device: { name: 'Laptop', type: 'desktop', pushCallback: '', pushPublicKey: '' },
    });
    expect(body.device).toMatchObject({ id: expect.stringMatching(/^[0-9a-f]{32}$/), name: 'Laptop' });
    expect((await call('GET', '/v1/account/devices', { signed: bySession(token) })).body).toMatchObject([
      { name: 'Laptop', isCurrentDevice: true },
    ]);
  });
});

describe('email verification', () => {
  test('accepts the code, sends one confirmation and wakes devices', async () => {
    const { uid, token, email } = await create({
      preVerified: false,
      device: { name: 'a', type: 'b', pushCallback: 'https://push.example/x' },
    });
    const mail = accounts.fixture.mails.findLast(({ to }) => to === email);
    const code = mail?.kind === 'verify-email' ? mail.code : '';
    const verify = (body: object) => call('POST', '/v1/recovery_email/verify_code', { body });
    expect((await verify({ uid, code: '0'.repeat(32) })).body).toMatchObject({ errno: 105 });
    expect((await verify({ uid: 'ab'.repeat(16), code })).body).toMatchObject({ errno: 102 });
    expect((await call('GET', '/v1/recovery_email/status', { signed: bySession(token) })).body).toEqual({
      email,
      verified: false,
      emailVerified: false,
      sessionVerified: false,
    });
    expect((await verify({ uid: uid.toUpperCase(), code, service: 'sync', reminder: 'first' })).status).toBe(200);
    expect((await verify({ uid, code: '0'.repeat(32) })).body).toStrictEqual({});
    expect(
      (await call('GET', '/v1/recovery_email/status?reason=push', { signed: bySession(token) })).body,
    ).toMatchObject({ verified: true });
    expect(accounts.pushed.at(-1)?.devices.map(({ pushCallback }) => pushCallback)).toEqual(['https://push.example/x']);
    expect(accounts.fixture.mails.filter(({ to }) => to === email).map(({ kind }) => kind)).toEqual([
      'verify-email',
      'email-verified',
    ]);
  });

  test('links redirect to the pages', async () => {
    for (const path of [
      'verify_email?uid=a&code=b',
      'complete_reset_password?token=a',
      'complete_unlock_account?uid=a',
    ]) {
      const { statusCode, headers } = await accounts.app.inject({ method: 'GET', url: `/v1/${path}` });
      expect([statusCode, headers.location]).toEqual([302, `${PUBLIC_URL}/pages/v1/${path}`]);
    }
  });
});

describe('devices', () => {
  const put = (token: string, body: object) => call('POST', '/v1/account/device', { body, signed: bySession(token) });

  test('are validated with the expected errno and field name', async () => {
    const { token } = await create();
    expect((await put(token, { name: 'x' })).body).toMatchObject({ errno: 108, param: 'id' });
    expect((await put(token, { id: 'ab'.repeat(16) })).body).toMatchObject({ errno: 108, param: 'value' });
    expect((await put(token, { id: 'ab'.repeat(16), name: 'x' })).body).toMatchObject({ errno: 123 });
    expect((await put(token, { name: 'x', type: 'y', pushPublicKey: 'BASE64url_-' })).body).toMatchObject({
      errno: 108,
      param: 'pushAuthKey',
    });
    expect((await put(token, { name: 'x', type: 'y', pushAuthKey: 'BASE64url_-' })).body).toMatchObject({
      errno: 108,
      param: 'pushPublicKey',
    });
    expect((await put(token, { name: 'x', type: 'y', pushCallback: 'ftp://a/' })).body).toMatchObject({ errno: 107 });
    const { id, createdAt } = (await put(token, { name: 'x', type: 'y' })).body;
    expect(createdAt).toBe(accounts.fixture.clock.now);
    expect((await put(token, { name: 'z', type: 'y' })).body).toMatchObject({ errno: 124, deviceId: id });
    expect((await put(token, { id, name: 'z' })).body).toEqual({ id, name: 'z' });
  });

  test('are listed with the fields that newer clients need', async () => {
    const { token } = await create();
    await put(token, {
      name: 'x',
      type: 'y',
      pushCallback: 'https://push.example/1',
      pushPublicKey: 'ab'.repeat(32),
      availableCommands: { 'https://x/c': 'y' },
    });
    const [device] = (await call('GET', '/v1/account/devices', { signed: bySession(token) })).body;
    expect(device).toEqual({
      id: expect.any(String),
      isCurrentDevice: true,
      lastAccessTime: accounts.fixture.clock.now,
      name: 'x',
      type: 'y',
      pushCallback: 'https://push.example/1',
      pushPublicKey: 'ab'.repeat(32),
      availableCommands: { 'https://x/c': 'y' },
      pushEndpointExpired: false,
      location: {},
    });
  });

  test('can be sent only known push messages', async () => {
    const { token } = await create();
    const notify = (body: object) => call('POST', '/v1/account/devices/notify', { body, signed: bySession(token) });
    const payload = { version: 1, command: 'sync:collection_changed', data: { collections: ['tabs'] } };
    expect((await notify({ to: 'all', payload })).body).toStrictEqual({});
    expect(accounts.pushed.at(-1)).toEqual({ devices: [], payload: JSON.stringify(payload) });
    expect((await notify({ to: 'all', payload: { version: 1, command: 'rm -rf', data: {} } })).body).toMatchObject({
      errno: 107,
    });
    expect((await notify({ to: ['zz'], payload })).body).toMatchObject({ errno: 107 });
    const withUnknownField = { ...payload, data: { ...payload.data, color: 'red' } };
    expect((await notify({ to: 'all', payload: withUnknownField })).body).toMatchObject({
      errno: 107,
      validation: { keys: ['payload.data.color'] },
    });
  });
});

test('the profile requires authentication', async () => {
  const { token, email } = await create();
  expect((await call('GET', '/v1/account/profile', { signed: bySession(token) })).body).toEqual({ email });
  expect((await call('GET', '/v1/account/profile')).status).toBe(401);
});
