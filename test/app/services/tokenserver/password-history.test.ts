/** Follows the password history claim from the login, through the token server, to the storage service's caller. */

// @ts-expect-error it has no types
import { client as hawk } from '@hapi/hawk';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { FastifyRequest } from 'fastify';
import { createLocalJWKSet, decodeJwt } from 'jose';
import { Agent } from 'undici';
import { deriveSyncKey } from '../../../../app/client/scoped-keys.ts';
import { ANDROID_ID, SESSION_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { createAuthentication } from '../../../../app/services/syncstorage/authentication.ts';
import { createOAuthAuthenticator } from '../../../../app/services/tokenserver/proofs/oauth.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { AUTHORIZATION_REQUEST, DESKTOP, redemption, SYNC, signedBy } from '../../../support/oauth-client.ts';
import { plainUser, secure } from '../../../support/secured-user.ts';
import { PUBLIC_URL } from '../../../support/store-fixture.ts';
import { ISSUER, NODE, NODE_SECRET, startTokenService, type TokenService } from '../../../support/token-service.ts';

const MINUTE_MS = 60_000;
const GRANT = { clientId: DESKTOP, scope: SYNC };

let accounts: AccountsService;
let tokens: TokenService;
let authenticate: ReturnType<typeof createAuthentication>;
let user: Awaited<ReturnType<typeof plainUser>>;
let keyId: string;

async function startTokens(isOwnIssuer: boolean): Promise<TokenService> {
  const keys = createLocalJWKSet((await accounts.app.inject({ url: '/v1/jwks' })).json());
  const now = () => accounts.fixture.clock.now;
  const options = { url: PUBLIC_URL, issuer: PUBLIC_URL, usersHost: ISSUER, agent: new Agent(), now };
  const oauth = createOAuthAuthenticator({ ...options, keys, isOwnIssuer });
  return startTokenService({ oauth, tokenSeconds: 3600, clock: accounts.fixture.clock });
}

async function keyIdOf(sessionToken: string, kB: string): Promise<string> {
  const keysChangedAt = (await user.client.scopedKeyData(sessionToken, GRANT))[SYNC]?.keyRotationTimestamp ?? 0;
  return deriveSyncKey({ kB, keysChangedAt }).kid;
}

beforeEach(async () => {
  accounts = await startAccountsService();
  // The keysigner and the assignments use the real time.
  const { clock } = accounts.fixture;
  clock.now = Date.now();
  tokens = await startTokens(true);
  const read = async () => [{ node: NODE, secret: NODE_SECRET }];
  authenticate = createAuthentication({ secrets: { current: read, renewed: read }, now: () => clock.now });
  user = await plainUser(accounts);
  keyId = await keyIdOf(user.owner, user.kB);
});
afterEach(async () => {
  await tokens.close();
  await accounts.close();
});

const accessTokenOf = async (session: string) => (await user.client.accessToken(session, GRANT)).access_token;
const historyLogin = async (password = 'first') =>
  (await user.client.login({ email: user.email, password, reason: 'password_history' })).sessionToken;
const exchange = (accessToken: string, kid = keyId) =>
  tokens.ask({ authorization: `Bearer ${accessToken}`, 'x-keyid': kid });
const syncDevice = async () => exchange(await accessTokenOf(user.owner));
const oauthToken = async (payload: object) =>
  (await accounts.app.inject({ method: 'POST', url: '/v1/oauth/token', payload })).json();

/** Resolves to the caller's `isPasswordHistorySignIn`, or to the reason for rejecting the Sync token. */
function claimOf({ body }: Awaited<ReturnType<typeof exchange>>): Promise<boolean | string | undefined> {
  const credentials = { id: body['id'], key: body['key'], algorithm: 'sha256' };
  const { header } = hawk.header(`${NODE}/1.5`, 'GET', { credentials });
  const request = { headers: { authorization: header }, raw: { method: 'GET', url: '/1.5' } } as FastifyRequest;
  return authenticate(request).then(
    (caller) => caller.isPasswordHistorySignIn,
    (error: Error) => error.message,
  );
}

describe('the claim', () => {
  test("comes with a password history sign-in, for the devices' uid, also after a second factor", async () => {
    const device = await syncDevice();
    const history = await exchange(await accessTokenOf(await historyLogin()));
    expect([await claimOf(history), history.body['uid']]).toEqual([true, device.body['uid']]);
    const { nextCode } = await secure(user);
    const session = await historyLogin();
    await user.client.verifySessionCode(session, nextCode());
    expect(await claimOf(await exchange(await accessTokenOf(session)))).toBe(true);
  });

  test.each(['signin', 'phone_pairing'])('is in no token that descends from a login for %s', async (reason) => {
    const { sessionToken } = await user.client.login({ ...user.credentials, reason });
    const request = { ...AUTHORIZATION_REQUEST, client_id: ANDROID_ID, scope: `${SYNC} ${SESSION_SCOPE}` };
    const { code } = await user.client.authorize(sessionToken, request);
    const phone = await oauthToken({ ...redemption(code), client_id: ANDROID_ID });
    const refreshed = await oauthToken({
      grant_type: 'refresh_token',
      client_id: ANDROID_ID,
      refresh_token: phone.refresh_token,
      reason: 'password_history',
      passwordHistory: { startsAt: user.clock.now, expiresAt: user.clock.now + MINUTE_MS },
    });
    for (const accessToken of [phone.access_token, refreshed.access_token, await accessTokenOf(phone.session_token)])
      expect(await claimOf(await exchange(accessToken))).toBe(false);
  });

  test("is in no token of a device's session, of the session after a password change, or of an assertion", async () => {
    expect(await claimOf(await syncDevice())).toBe(false);
    const change = { email: user.email, oldPassword: 'first', newPassword: 'second', sessionToken: user.owner };
    const changed = await user.client.changePassword(change);
    expect(await claimOf(await exchange(await accessTokenOf(changed?.sessionToken ?? '')))).toBe(false);
    const assertion = tokens.assertion({ claims: { password_history_at: user.clock.now } });
    expect(await claimOf(await tokens.ask({ authorization: `BrowserID ${assertion}` }))).toBe(false);
  });

  test('cannot be requested as a service or a scope', async () => {
    await expect(user.client.login({ ...user.credentials, service: 'password_history' })).rejects.toMatchObject({
      errno: 107,
    });
    await expect(
      user.client.accessToken(user.owner, { ...GRANT, scope: `${SYNC} password_history` }),
    ).rejects.toMatchObject({ errno: 163 });
  });

  test('gets no Sync token if the accounts service is external', async () => {
    await tokens.close();
    tokens = await startTokens(false);
    expect((await syncDevice()).status).toBe(200);
    expect((await exchange(await accessTokenOf(await historyLogin()))).status).toBe(401);
  });
});

describe('the tokens of a password history session', () => {
  test('expire with it, and stay expired after the clock is set back', async () => {
    await syncDevice();
    const sessionEnd = user.clock.now + 10 * MINUTE_MS;
    const accessToken = await accessTokenOf(await historyLogin());
    expect(decodeJwt(accessToken).exp).toBe(Math.floor(sessionEnd / 1000));
    user.clock.now += 4 * MINUTE_MS;
    const syncToken = await exchange(accessToken);
    expect([syncToken.body['duration'], await claimOf(syncToken)]).toEqual([360, true]);
    for (const now of [sessionEnd, sessionEnd - 5 * MINUTE_MS, sessionEnd - 60 * MINUTE_MS]) {
      user.clock.now = now;
      expect([(await exchange(accessToken)).status, await claimOf(syncToken)]).toEqual([401, 'the token has expired']);
    }
  });

  test('are remembered as one sign-in, whatever their lifetimes', async () => {
    await syncDevice();
    const session = await historyLogin();
    const accessToken = await accessTokenOf(session);
    const url = '/v1/oauth/token';
    const payload = { grant_type: 'fxa-credentials', client_id: DESKTOP, scope: SYNC, ttl: 400 };
    const headers = signedBy(session, 'POST', url);
    const shorterAccessToken = (await accounts.app.inject({ method: 'POST', url, headers, payload })).json()
      .access_token;
    expect(decodeJwt(shorterAccessToken).exp).not.toBe(decodeJwt(accessToken).exp);
    const syncToken = await exchange(accessToken);
    const shorterSyncToken = await tokens.ask(
      { authorization: `Bearer ${accessToken}`, 'x-keyid': keyId },
      '/1.0/sync/1.5?duration=400',
    );
    user.clock.now += 10 * MINUTE_MS;
    await Promise.all([exchange(accessToken), claimOf(syncToken)]);
    user.clock.now -= 8 * MINUTE_MS;
    expect([(await exchange(shorterAccessToken)).status, await claimOf(shorterSyncToken)]).toEqual([
      401,
      'the token has expired',
    ]);
  });

  test('are accepted by no route of the accounts service', async () => {
    const headers = { authorization: `Bearer ${await accessTokenOf(await historyLogin())}` };
    expect((await accounts.app.inject({ url: '/v1/account/profile', headers })).statusCode).toBe(401);
  });

  test('neither assign storage nor announce a new key', async () => {
    const stored = async () =>
      (await tokens.store.findUser({ service: 'sync-1.5', email: `${user.account.uid}@${ISSUER}` })).user;
    const first = await exchange(await accessTokenOf(await historyLogin()));
    expect([first.status, first.body['status'], await stored()]).toEqual([409, 'no-sync-data', undefined]);
    await syncDevice();
    const before = await stored();
    user.clock.now += MINUTE_MS;
    await user.client.resetAccount(await user.startReset());
    const session = await historyLogin('second');
    expect((await exchange(await accessTokenOf(session), await keyIdOf(session, 'ab'.repeat(32)))).status).toBe(409);
    expect(await stored()).toEqual(before);
  });

  test.each([
    ['ahead', 5 * MINUTE_MS],
    ['behind', -60 * MINUTE_MS],
  ])('name the new key if a device keeps the old uid after a reset, with the clock %s', async (_name, offsetMs) => {
    const before = await syncDevice();
    user.clock.now += offsetMs;
    await user.client.resetAccount(await user.startReset());
    const { sessionToken } = await user.client.login({ email: user.email, password: 'second' });
    const forgedKeyId = await keyIdOf(sessionToken, user.kB);
    const openHistory = async () => exchange(await accessTokenOf(await historyLogin('second')), forgedKeyId);
    expect((await openHistory()).status).toBe(409);
    expect((await exchange(await accessTokenOf(sessionToken), forgedKeyId)).body['uid']).toBe(before.body['uid']);
    expect(Buffer.from(String((await openHistory()).body['id']), 'base64url').toString()).toContain(forgedKeyId);
    expect(forgedKeyId).not.toBe(keyId);
  });

  test('reach the uid of a key that was created while the clock was ahead', async () => {
    user.clock.now += 5 * MINUTE_MS;
    await user.client.resetAccount(await user.startReset());
    const { sessionToken } = await user.client.login({ email: user.email, password: 'second' });
    const newKeyId = await keyIdOf(sessionToken, 'ab'.repeat(32));
    const { uid } = (await exchange(await accessTokenOf(sessionToken), newKeyId)).body;
    const history = await exchange(await accessTokenOf(await historyLogin('second')), newKeyId);
    expect([history.status, history.body['uid']]).toEqual([200, uid]);
  });

  test('reach the same uid after a reset with the recovery key', async () => {
    const { uid } = (await syncDevice()).body;
    const recoveryKey = await user.client.createRecoveryKey(user.owner, user);
    user.clock.now += MINUTE_MS;
    await user.client.resetAccount({ ...(await user.startReset()), recoveryKey });
    expect((await exchange(await accessTokenOf(await historyLogin('second')))).body['uid']).toBe(uid);
  });
});
