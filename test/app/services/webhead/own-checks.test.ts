/** Tests what the webhead decides by itself, before or without the dbwriter. */

import { setImmediate } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, expect, jest, test } from '@jest/globals';
import { decodeJwt } from 'jose';
import { serviceError } from '../../../../app/domain/accounts/service-errors.ts';
import { storedBearerId } from '../../../../app/domain/accounts/tokens.ts';
import { IOS_ID, SESSION_SCOPE, SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { type CredentialKind, type SeededCredential, type SeededUser, seedUser } from '../../../support/seeded-user.ts';
import { ANDROID, AUTH_PW, NOTES, type SignedInClients, signUp } from '../../../support/signed-in-clients.ts';
import { SESSION_IDLE_MS } from '../../../support/store-fixture.ts';

const GRANT = { grant_type: 'fxa-credentials', client_id: ANDROID, scope: SYNC_SCOPE };
const NOTIFICATION = { to: 'all', payload: { version: 1, command: 'fxaccounts:profile_updated' } };
const RECOVERY_KEY = { recoveryKeyId: '00'.repeat(16), recoveryData: '00'.repeat(32) };

let accounts: AccountsService;
let clock: { now: number };
let client: SignedInClients;
let user: SeededUser;
beforeAll(async () => {
  accounts = await startAccountsService();
  ({ clock } = accounts.fixture);
});
beforeEach(async () => {
  client = await signUp(accounts);
  user = await seedUser(accounts.fixture);
});
afterEach(() => void jest.restoreAllMocks());
afterAll(() => accounts.close());

async function send({ sign }: SeededCredential, path: string, body?: object) {
  const { proof } = sign(path, body === undefined ? 'GET' : 'POST', JSON.stringify(body));
  return (await client.send(path, body, proof.authorization)).body;
}

const refresh = async ({ token }: SeededCredential, changes: object = {}) =>
  (
    await client.send('/v1/token', {
      grant_type: 'refresh_token',
      client_id: ANDROID,
      refresh_token: token,
      ...changes,
    })
  ).body;

test('a code with another verifier or client, or after ten minutes, never reaches the dbwriter', async () => {
  const redemption = await client.authorize(client.owner);
  const command = jest.spyOn(accounts.service.writer, 'redeemAuthorizationCode');
  const errnoWith = async (changes: object) =>
    (await client.send('/v1/token', { ...redemption, ...changes })).body['errno'];
  clock.now += 599_999;
  expect(await errnoWith({ code_verifier: 'v'.repeat(42) })).toBe(107);
  expect(await errnoWith({ code_verifier: 'w'.repeat(43) })).toBe(175);
  expect(await errnoWith({ client_id: IOS_ID })).toBe(173);
  clock.now += 1;
  expect(await errnoWith({})).toBe(172);
  expect(command).not.toHaveBeenCalled();
});

test("a session cannot redeem another account's code", async () => {
  expect(await send(await user.add('sessionToken'), '/v1/token', await client.authorize(client.owner))).toMatchObject({
    errno: 172,
  });
});

test('a locked account is rejected before its password is hashed', async () => {
  await accounts.fixture.writer.lockAccount(user.withPassword);
  const stretch = jest.spyOn(accounts.service.stretcher, 'stretch');
  const { body } = await client.send('/v1/account/login', { email: user.account.email, authPW: AUTH_PW });
  expect([body['errno'], stretch.mock.calls]).toEqual([121, []]);
});

test('an unverified account gets no token, keys, pairing or push message', async () => {
  const { add } = await seedUser(accounts.fixture, { verified: false });
  const session = await add('sessionToken');
  const fetchKeys = jest.spyOn(accounts.service.writer, 'fetchKeys');
  const responses = [
    await send(session, '/v1/token', GRANT),
    await send(session, '/v1/account/scoped-key-data', GRANT),
    await send(session, '/v1/account/devices/notify', NOTIFICATION),
    await send(await add('sessionToken', { origin: 'phone_pairing' }), '/v1/pairing', { tokenHash: '00'.repeat(32) }),
    await send(await add('keyFetchToken'), '/v1/account/keys'),
  ];
  expect(responses.map(({ errno }) => errno)).toEqual([104, 104, 104, 104, 104]);
  expect(fetchKeys).not.toHaveBeenCalled();
});

test('only a browser can exchange a session, and only its own client a refresh token', async () => {
  expect(
    await send(await user.add('sessionToken'), '/v1/token', { ...GRANT, client_id: NOTES, scope: 'profile' }),
  ).toMatchObject({ errno: 162 });
  expect(await refresh(await user.add('refreshToken'), { client_id: IOS_ID })).toMatchObject({ errno: 110 });
});

test.each([
  [1, 1],
  [21_601, 21_600],
])('every grant with a ttl of %d s gives a token for exactly %d s', async (ttl, seconds) => {
  const responses = [
    await client.redeem({ ...(await client.authorize(client.owner)), ttl }),
    await client.redeem({ ...GRANT, ttl }, client.owner),
    await refresh(await user.add('refreshToken'), { ttl }),
  ];
  const tokens = responses.map(({ access_token }) => String(access_token));
  clock.now = 1000 * (Math.floor(clock.now / 1000) + seconds) - 1;
  expect(await client.valid(...tokens)).toEqual([true, true, true]);
  clock.now += 1;
  expect(await client.valid(...tokens)).toEqual([false, false, false]);
});

test("a password history session gets a token until its last second, but not one for the webhead's routes", async () => {
  const early = await user.add('sessionToken', { origin: 'password_history' });
  const late = await user.add('sessionToken', { origin: 'password_history' });
  const { access_token: token = '' } = await send(early, '/v1/token', GRANT);
  expect(decodeJwt(token).sub).toBe(user.account.uid);
  expect(await client.valid(token)).toEqual([false]);
  clock.now += 599_000;
  expect(await send(early, '/v1/token', GRANT)).toMatchObject({ expires_in: 1 });
  clock.now += 1;
  expect(await send(late, '/v1/token', GRANT)).toMatchObject({ errno: 110 });
});

test('an idle refresh token expires with its access token, and leaves the list of clients', async () => {
  jest.spyOn(accounts.service.toucher, 'touch').mockReturnValue();
  const session = await user.add('sessionToken');
  const idle = await user.add('refreshToken', { lastAccessAt: clock.now - SESSION_IDLE_MS });
  const { access_token: token = '' } = await refresh(idle);
  expect(await client.valid(idle.token, token)).toEqual([true, true]);
  expect(await client.list(session.token)).toHaveLength(3);
  clock.now += 1;
  expect(await client.valid(idle.token, token)).toEqual([false, false]);
  expect(await client.list(session.token)).toHaveLength(2);
  expect(await refresh(idle)).toMatchObject({ errno: 110 });
});

test.each([
  ['profile', [200, 200, 200], ['email', 'locale']],
  ['profile:email', [200, 200, 400], ['email']],
  ['profile:uid', [400, 400, 200], []],
  ['profile:locale', [400, 400, 400], ['locale']],
  [SYNC_SCOPE, [400, 400, 400], []],
])('the scope %s gets %j for profile, email and uid, and the account fields %j', async (scope, statuses, fields) => {
  const { access_token: token } = await refresh(await user.add('refreshToken', { scope: `profile ${SYNC_SCOPE}` }), {
    scope,
  });
  const get = (path: string) => client.send(path, undefined, `Bearer ${token}`);
  const responses = await Promise.all(['profile', 'email', 'uid'].map((name) => get(`/profile/v1/${name}`)));
  expect(responses.map(({ status }) => status)).toEqual(statuses);
  expect(Object.keys((await get('/v1/account/profile')).body)).toEqual(fields);
});

test("a push message reaches only the chosen, live devices of the sender's account", async () => {
  const addDevice = async (changes = {}) => (await user.add('sessionToken', changes)).addDevice();
  const sender = await user.add('sessionToken');
  const chosen = await addDevice();
  const excluded = await addDevice();
  await addDevice();
  const outdated = await addDevice({ generation: user.account.generation - 1 });
  const to = [chosen, excluded, outdated, await sender.addDevice(), (await client.signInPhone()).id];
  await send(sender, '/v1/account/devices/notify', { ...NOTIFICATION, to, excluded: [excluded] });
  expect(accounts.pushed.at(-1)?.devices).toMatchObject([{ id: chosen }]);
});

test.each([
  ['/v1/account/create', 'accountCreate'],
  ['/v1/account/login', 'accountLogin'],
  ['/v1/account/status', 'accountStatusCheck'],
  ['/v1/account/destroy', 'accountDestroy'],
  ['/v1/account/sync_data/destroy', 'accountDestroy'],
  ['/v1/account/lock', 'accountLock'],
  ['/v1/account/unlock/resend_code', 'accountUnlockResendCode'],
  ['/v1/account/devices/notify', 'notifyDevices'],
  ['/v1/account/devices/invoke_command', 'sendDeviceCommand'],
  ['/v1/recovery_email/resend_code', 'recoveryEmailResendCode'],
  ['/v1/password/change/start', 'passwordChange'],
  ['/v1/password/forgot/send_code', 'passwordForgotSendCode'],
  ['/v1/password/forgot/send_otp', 'passwordForgotSendCode'],
  ['/v1/password/forgot/resend_code', 'passwordForgotResendCode'],
  ['/v1/oauth/authorization', 'createAuthorizationCode'],
  ['/v1/oauth/token', 'createAuthorizationCode'],
  ['/v1/totp/create', 'changeSecurity'],
  ['/v1/totp/destroy', 'changeSecurity'],
  ['/v1/recoveryCodes', 'changeSecurity'],
  ['/v1/recoveryKey', 'changeSecurity'],
  ['/v1/recoveryKey/destroy', 'changeSecurity'],
])('%s is rate-limited as %s', async (path, action) => {
  const { add, account } = await seedUser(accounts.fixture, { verified: action !== 'recoveryEmailResendCode' });
  const { email } = account;
  const credential = await add(action === 'passwordForgotResendCode' ? 'passwordForgotToken' : 'sessionToken');
  const target = await (await add('sessionToken')).addDevice();
  // Routes ignore unknown fields, so one body suits them all.
  const body = {
    ...GRANT,
    ...NOTIFICATION,
    ...RECOVERY_KEY,
    ...client.authorization,
    email,
    authPW: AUTH_PW,
    oldAuthPW: AUTH_PW,
    target,
    command: 'open',
  };
  const check = jest.spyOn(accounts.service.limiter, 'check').mockRejectedValue(serviceError('TOO_MANY_REQUESTS'));
  expect(await send(credential, path, body)).toMatchObject({ errno: 114 });
  expect(check.mock.calls).toEqual([[{ action, email, clientAddress: '127.0.0.1' }]]);
});

test.each<[string, CredentialKind, object]>([
  ['/v1/account/reset', 'accountResetToken', { authPW: AUTH_PW }],
  ['/v1/recoveryKey', 'sessionToken', RECOVERY_KEY],
  ['/v1/token', 'sessionToken', { ...GRANT, access_type: 'offline' }],
])('%s rejects a %s whose signature omits the body', async (path, kind, body) => {
  const response = await client.send(path, body, (await user.add(kind)).sign(path).proof.authorization);
  expect(response.body).toMatchObject({ errno: 110, message: expect.stringContaining('payload') });
});

test("each session's use is written once an hour", async () => {
  const lastAccessAt = clock.now - 3_599_999;
  const first = await user.add('refreshToken', { lastAccessAt, scope: 'profile' });
  const second = await user.add('refreshToken', { lastAccessAt, scope: 'profile' });
  const touch = jest.spyOn(accounts.service.writer, 'touchSession').mockResolvedValue({ outcome: 'touched' });
  await refresh(first);
  await setImmediate();
  expect(touch).toHaveBeenCalledTimes(0);
  clock.now += 1;
  for (const credential of [first, first, second]) await refresh(credential);
  await setImmediate();
  expect(touch).toHaveBeenCalledTimes(2);
});

test.each([
  ['a browser that holds the session', ANDROID, true, false],
  ['a browser with another session', ANDROID, false, true],
  ['an app that holds the session', NOTES, true, true],
])(
  'a grant is signed out with its session only if one browser holds both: %s',
  async (_who, client_id, holdsSession, survives) => {
    const session = await client.login();
    const redemption = await client.authorize(session, { client_id, scope: 'profile' });
    const tokens = await client.redeem(redemption, holdsSession ? session : client.owner);
    await client.signOut({ refreshTokenId: storedBearerId('refreshToken', tokens.refresh_token) });
    expect(await client.valid(tokens.refresh_token, tokens.access_token, session)).toEqual([false, false, survives]);
  },
);

test('a replayed code revokes its tokens and those issued from them', async () => {
  const redemption = await client.authorize(client.owner, { scope: SESSION_SCOPE, access_type: 'online' });
  const { access_token, session_token } = await client.redeem(redemption);
  const tokens = [access_token, session_token, await client.refreshTokenFor(session_token), client.owner];
  expect(await client.valid(...tokens)).toEqual([true, true, true, true]);
  await client.send('/v1/token', redemption);
  expect(await client.valid(...tokens)).toEqual([false, false, false, true]);
});

test('a reset OTP must match in full, and reaches the dbwriter only for its own address and for an hour', async () => {
  const { email, uid } = user.account;
  await client.must('/v1/password/forgot/send_otp', { email });
  const { token = '', code = '' } = accounts.fixture.mails.findLast((mail) => mail.kind === 'reset-password') ?? {};
  const verify = async (changes: object) =>
    (await client.send('/v1/password/forgot/verify_otp', { email, code: token + code, ...changes })).body;
  clock.now += 3_599_999;
  for (const wrong of [token + '0'.repeat(32), `${token}${code}0`, `0${token}${code}`])
    expect(await verify({ code: wrong })).toMatchObject({ errno: 105 });
  expect(await verify({})).toEqual({ token, code, uid, emailToHashWith: email });
  const command = jest.spyOn(accounts.service.writer, 'checkForgotOtp');
  expect(await verify({ email: client.email })).toMatchObject({ errno: 105 });
  clock.now += 1;
  expect(await verify({})).toMatchObject({ errno: 105 });
  expect(command).not.toHaveBeenCalled();
});
