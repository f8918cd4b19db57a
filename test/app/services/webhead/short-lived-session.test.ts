/** Tests what the sessions for pairing and for the password history may do, and for how long. */

import { hash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { deriveToken } from '../../../../app/domain/accounts/tokens.ts';
import { ANDROID_ID } from '../../../../app/domain/oauth/scopes.ts';
import { allRoutes } from '../../../../app/services/webhead/routes/all.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { AUTHORIZATION_REQUEST, DESKTOP, redemption, SYNC, signedBy } from '../../../support/oauth-client.ts';
import { errnoOf, plainUser, secure } from '../../../support/secured-user.ts';
import { CONTEXT, proofOf, stretched } from '../../../support/store-fixture.ts';

const MINUTE_MS = 60_000;
const COMMON_PATHS = [
  '/v1/account/scoped-key-data',
  '/v1/session/destroy',
  '/v1/session/status',
  '/v1/session/verify/recoveryCode',
  '/v1/session/verify/totp',
];
const PAIRING_PATHS = ['/v1/pairing', '/v1/pairing/request', '/v1/pairing/response'];

let accounts: AccountsService;
beforeAll(async () => {
  accounts = await startAccountsService({ remote: true });
});
afterAll(() => accounts.close());

type User = Awaited<ReturnType<typeof plainUser>>;
const tokenIdOf = (session: string) => deriveToken('sessionToken', Buffer.from(session, 'hex')).tokenId.toString('hex');

async function send(session: string, method: 'GET' | 'POST', url: string, body: object = {}) {
  const payload = method === 'POST' ? JSON.stringify(body) : undefined;
  const headers = { ...signedBy(session, method, url, payload), 'content-type': 'application/json' };
  const response = await accounts.app.inject({ method, url, headers, ...(payload && { payload }) });
  return response.json<{ errno?: number }>().errno ?? 'ok';
}

describe.each([
  { reason: 'phone_pairing', minutes: 5, paths: [...PAIRING_PATHS, '/v1/authorization', '/v1/oauth/authorization'] },
  { reason: 'password_history', minutes: 10, paths: ['/v1/oauth/token', '/v1/token'] },
])('a session with the reason $reason', ({ reason, minutes, paths }) => {
  const login = ({ client, credentials }: User) => client.login({ ...credentials, reason });

  test('is rejected by every route that accepts sessions, except those that it needs', async () => {
    const user = await plainUser(accounts);
    const accepted = new Set<string>();
    for (const { method, path, authentication } of allRoutes(accounts.service)) {
      if (!/session/i.test(authentication)) continue;
      if ((await send((await login(user)).sessionToken, method, path)) !== 1105) accepted.add(path);
    }
    expect([...accepted].sort()).toEqual([...COMMON_PATHS, ...paths].sort());
  });

  test('gets no other command from a dbwriter, even if a webhead forwards it', async () => {
    const user = await secure(await plainUser(accounts));
    const { sessionToken } = await login(user);
    await user.client.verifySessionCode(sessionToken, user.nextCode());
    const { writer } = accounts.fixture;
    const signed = (path: string) => ({ proof: proofOf('sessionToken', sessionToken, 'POST', path), request: CONTEXT });
    const results = [
      await writer.destroyTotp(signed('/v1/totp/destroy')),
      await writer.createRefreshToken({ ...signed('/v1/oauth/token'), clientId: DESKTOP, scope: SYNC }),
      await writer.endOtherSessions(signed('/v1/account/attached_client/destroy_others')),
      await writer.destroySession({ ...signed('/v1/session/destroy'), otherTokenId: tokenIdOf(user.owner) }),
    ];
    expect(results.map(({ outcome }) => outcome)).toEqual(Array(4).fill('invalid-token'));
    expect((await user.client.securityStatus(user.owner)).hasTotp).toBe(true);
  });

  test('does not stand in for the second factor at the end of a password change', async () => {
    const user = await secure(await plainUser(accounts));
    const { sessionToken } = await login(user);
    await user.client.verifySessionCode(sessionToken, user.nextCode());
    const { writer } = accounts.fixture;
    const url = '/v1/password/change/start';
    const payload = JSON.stringify({ email: user.email, oldAuthPW: hash('sha256', 'first') });
    const headers = { ...signedBy(user.owner, 'POST', url, payload), 'content-type': 'application/json' };
    const { passwordChangeToken } = (await accounts.app.inject({ method: 'POST', url, headers, payload })).json();
    const finish = async (session: string) =>
      writer.finishPasswordChange({
        proof: proofOf('passwordChangeToken', passwordChangeToken, 'POST', '/v1/password/change/finish'),
        request: CONTEXT,
        password: await stretched('second'),
        wrapKb: '00'.repeat(32),
        sessionTokenId: tokenIdOf(session),
        wantsSession: true,
        wantsKeys: false,
      });
    expect((await finish(sessionToken)).outcome).toBe('code-required');
    expect((await finish(user.owner)).outcome).toBe('password-set');
  });

  test('registers no device at its login', async () => {
    const { client, email, owner } = await plainUser(accounts);
    const payload = { email, authPW: hash('sha256', 'first'), reason, device: { name: 'Laptop', type: 'desktop' } };
    expect((await accounts.app.inject({ method: 'POST', url: '/v1/account/login', payload })).statusCode).toBe(200);
    expect(await client.devices(owner)).toEqual([]);
  });

  test(`expires with its key fetch token ${minutes} minutes after the password, and leaves no entry`, async () => {
    const user = await plainUser(accounts);
    const session = await login(user);
    user.clock.now += minutes * MINUTE_MS - 1;
    expect(await errnoOf(user.client.sessionStatus(session.sessionToken))).toBe('ok');
    user.clock.now += 1;
    expect(await errnoOf(user.client.sessionStatus(session.sessionToken))).toBe(110);
    expect(await errnoOf(user.kBOf(session))).toBe(110);
    expect(await user.client.attachedClients(user.owner)).toHaveLength(1);
  });

  test.each([1, minutes, 60])('stays expired after the clock is set back by %d minutes', async (back) => {
    const user = await plainUser(accounts);
    const { sessionToken } = await login(user);
    user.clock.now += minutes * MINUTE_MS;
    expect(await errnoOf(user.client.sessionStatus(sessionToken))).toBe(110);
    user.clock.now -= back * MINUTE_MS;
    expect(await errnoOf(user.client.sessionStatus(sessionToken))).toBe(110);
    expect(await errnoOf(user.client.sessionStatus((await login(user)).sessionToken))).toBe('ok');
  });
});

test("a pairing's code stays expired after the clock is set back", async () => {
  const { client, credentials, clock } = await plainUser(accounts);
  const { sessionToken } = await client.login({ ...credentials, reason: 'phone_pairing' });
  const { code } = await client.authorize(sessionToken, { ...AUTHORIZATION_REQUEST, client_id: ANDROID_ID });
  const payload = { ...redemption(code), client_id: ANDROID_ID };
  const redeem = async () => (await accounts.app.inject({ method: 'POST', url: '/v1/token', payload })).json().errno;
  clock.now += 5 * MINUTE_MS;
  expect(await redeem()).toBe(172);
  clock.now -= MINUTE_MS;
  expect(await redeem()).toBe(172);
});

describe('a password history session', () => {
  const grant = { grant_type: 'fxa-credentials', client_id: DESKTOP, scope: SYNC };

  test('gets only an online access token for the Sync scope', async () => {
    const { client, credentials } = await plainUser(accounts);
    const { sessionToken } = await client.login({ ...credentials, reason: 'password_history' });
    const request = (changes: object) => send(sessionToken, 'POST', '/v1/oauth/token', { ...grant, ...changes });
    for (const changes of [{ access_type: 'offline' }, { scope: '' }, { scope: `${SYNC} profile` }])
      expect(await request(changes)).toBe(1105);
    expect(await request({})).toBe('ok');
  });

  test('gets no token before the second factor, and cannot spend the last backup code', async () => {
    const { client, credentials, backupCodes } = await secure(await plainUser(accounts));
    const login = async () => (await client.login({ ...credentials, reason: 'password_history' })).sessionToken;
    const [last, ...others] = backupCodes;
    for (const code of others) await client.verifySessionCode(await login(), code);
    const sessionToken = await login();
    expect(await errnoOf(client.verifySessionCode(sessionToken, last))).toBe(1104);
    expect(await send(sessionToken, 'POST', '/v1/oauth/token', grant)).toBe(138);
  });
});
