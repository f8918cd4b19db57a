/** Tests two-step authentication and the security emails through the API. */

import { hash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { SESSION_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { allRoutes } from '../../../../app/services/webhead/routes/all.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { startLimitedService } from '../../../support/account-requests.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { totpCode } from '../../../support/authenticator.ts';
import { bearer, tokenIdOf } from '../../../support/bearer-fetch.ts';
import { clientOf, errnoOf, plainUser, secure } from '../../../support/secured-user.ts';
import { signUp } from '../../../support/signed-in-clients.ts';
import { CONTEXT, proofOf } from '../../../support/store-fixture.ts';
import { STORES } from '../../../support/stores.ts';
import { faultyClient, laggingClient } from '../../storage/cassandra/faulty-client.ts';
import { backingOver, memoryCluster } from '../../storage/cassandra/test-store.ts';

describe.each(STORES)('on $name', ({ open }) => {
  let service: AccountsService;
  beforeAll(async () => {
    service = await startAccountsService({ backing: await open(), remote: true });
  });
  afterAll(() => service.close());
  const securedUser = () => plainUser(service).then(secure);

  test('a sign-in gets its session and keys only after a code', async () => {
    const { client, credentials, nextCode, kBOf, kB } = await securedUser();
    const session = await client.login(credentials);
    const { sessionToken } = session;
    expect(session).toMatchObject({ verified: false, verificationMethod: 'totp-2fa', verificationReason: 'login' });
    expect(await client.emailStatus(sessionToken)).toMatchObject({ verified: false, emailVerified: true });
    expect((await client.sessionStatus(sessionToken)).state).toBe('unverified');
    expect(await errnoOf(kBOf(session))).toBe(104);
    expect(await client.verifySessionCode(sessionToken, nextCode())).toBe(true);
    expect((await client.sessionStatus(sessionToken)).state).toBe('verified');
    expect(await kBOf(session)).toBe(kB);
  });

  test('a pending session is rejected by every route but those that complete or cancel it', async () => {
    const { login, client, owner } = await securedUser();
    const pending = await login();
    const open: string[] = [];
    for (const { method, path: url, authentication } of allRoutes(service.service)) {
      if (authentication === 'none') continue;
      const request = { method, url, headers: bearer('sessionToken', await login()) };
      if (![110, 138].includes((await service.app.inject(request)).json().errno)) open.push(url);
    }
    // These treat it as no session at all.
    const ignoring = ['/v1/account/sync_data/destroy', '/v1/password/change/start', '/v1/recovery_email/verify_code'];
    expect(open.filter((url) => !ignoring.includes(url)).sort()).toEqual([
      '/v1/recovery_email/status',
      '/v1/session/destroy',
      '/v1/session/status',
      '/v1/session/verify/recoveryCode',
      '/v1/session/verify/totp',
      '/v1/totp/exists',
    ]);
    expect(await errnoOf(client.destroySession(pending, tokenIdOf(owner)))).toBe(110);
    expect(await client.attachedClients(owner)).toHaveLength(1);
    const proof = proofOf('sessionToken', pending, 'POST', '/v1/totp/destroy');
    expect(await service.fixture.writer.destroyTotp({ proof, request: CONTEXT })).toEqual({ outcome: 'invalid-token' });
  });

  test('a pending session can be cancelled, and expires after 15 minutes', async () => {
    const { client, login, nextCode, clock } = await securedUser();
    const cancelled = await login();
    const expired = await login();
    await client.destroySession(cancelled);
    expect(await errnoOf(client.verifySessionCode(cancelled, nextCode()))).toBe(110);
    clock.now += 15 * 60_000;
    expect(await errnoOf(client.verifySessionCode(expired, nextCode()))).toBe(110);
  });

  test('the password alone can neither be changed nor delete anything', async () => {
    const { client, credentials, email, owner, login, mailKinds } = await securedUser();
    const change = { email, oldPassword: 'first', newPassword: 'first' };
    for (const session of [{}, { sessionToken: await login() }, { sessionToken: (await plainUser(service)).owner }]) {
      expect(await errnoOf(client.changePassword({ ...change, ...session }))).toBe(138);
      expect(await errnoOf(client.deleteSyncData({ ...credentials, ...session }))).toBe(138);
      expect(await errnoOf(client.destroyAccount({ ...credentials, ...session }))).toBe(138);
    }
    const { sessionToken = '' } = (await client.changePassword({ ...change, sessionToken: owner })) ?? {};
    await client.deleteSyncData({ ...credentials, sessionToken });
    await client.destroyAccount({ ...credentials, sessionToken });
    expect(mailKinds().at(-1)).toBe('account-deleted');
  });

  test('tokens from before the setup cannot set a password', async () => {
    const user = await plainUser(service);
    const reset = await user.startReset();
    const authPW = hash('sha256', 'first');
    const post = async (step: string, payload: object, headers = {}) =>
      (await service.app.inject({ method: 'POST', url: `/v1/password/change/${step}`, payload, headers })).json();
    const { passwordChangeToken } = await post('start', { email: user.email, oldAuthPW: authPW });
    user.clock.now += 1;
    await secure(user);
    expect(await errnoOf(user.client.resetAccount(reset))).toBe(138);
    expect(
      (await post('finish', { authPW, wrapKb: authPW }, bearer('passwordChangeToken', passwordChangeToken))).errno,
    ).toBe(138);
  });

  test('a reset changes nothing before a code, and leaves the second factor on', async () => {
    const { client, credentials, email, startReset, nextCode, recoveryKey, mailKinds } = await securedUser();
    await client.lockAccount(credentials);
    const reset = await startReset();
    expect(await errnoOf(client.resetAccount(reset))).toBe(138);
    expect(await errnoOf(client.resetAccount({ ...reset, recoveryKey }))).toBe(138);
    expect(await errnoOf(client.login(credentials))).toBe(121);
    expect(mailKinds()).not.toContain('password-reset');
    await client.verifyResetCode(reset.accountResetToken, nextCode());
    await client.resetAccount(reset);
    expect(mailKinds()).toContain('password-reset');
    expect((await client.login({ email, password: 'second' })).verificationMethod).toBe('totp-2fa');
  });

  test('a session can repeat its own correct code, but no other', async () => {
    const { client, login, nextCode, backupCodes, secret } = await securedUser();
    for (const code of [nextCode(), backupCodes[0]]) {
      const session = await login();
      expect(await client.verifySessionCode(session, code)).toBe(true);
      expect(await client.verifySessionCode(session, code)).toBe(true);
      expect(await client.verifySessionCode(session, totpCode(secret, 0))).toBe(false);
    }
  });

  test('codes may have dashes and full-width characters', async () => {
    const { client, login, nextCode, backupCodes } = await securedUser();
    const fullWidth = (code: string) => code.replace(/./g, (char) => String.fromCharCode(char.charCodeAt(0) + 0xfee0));
    const withDash = (dash: string) => (code: string) => code.slice(0, 3) + dash + code.slice(3);
    for (const format of [fullWidth, withDash('-'), withDash('\u2013')])
      for (const code of [nextCode(), backupCodes.pop() ?? ''])
        expect(await client.verifySessionCode(await login(), format(code))).toBe(true);
  });

  test('key fetch tokens for the password alone stop working at enrollment, whatever the clocks say', async () => {
    const user = await plainUser(service);
    user.clock.now += 1000;
    const session = await user.client.login(user.credentials);
    const payload = { email: user.email, oldAuthPW: hash('sha256', 'first') };
    const started = await service.app.inject({ method: 'POST', url: '/v1/password/change/start', payload });
    user.clock.now -= 1000;
    await secure(user);
    expect(await errnoOf(user.kBOf(session))).toBe(110);
    expect(await errnoOf(user.kBOf({ ...session, ...started.json() }))).toBe(110);
  });

  test('a session from an OAuth grant can neither change security settings nor send codes', async () => {
    const { owner, authorize, redeem } = await signUp(service);
    const { session_token: granted } = await redeem(await authorize(owner, { scope: `profile ${SESSION_SCOPE}` }));
    const client = clientOf(service);
    for (const change of [client.createTotp, client.destroyTotp, client.replaceBackupCodes, client.destroyRecoveryKey])
      expect(await errnoOf(change(granted))).toBe(164);
    expect(await errnoOf(client.createRecoveryKey(granted, { kB: '00'.repeat(32) }))).toBe(164);
    expect(await errnoOf(client.verifySessionCode(granted, '000000'))).toBe(164);
  });

  test('a user who needs 14 minutes to find a backup code can still replace the codes', async () => {
    const { client, login, clock, backupCodes } = await securedUser();
    const session = await login();
    clock.now += 840_000;
    await client.verifySessionCode(session, backupCodes[0]);
    expect(await errnoOf(client.replaceBackupCodes(session))).toBe('ok');
  });

  test('the session of a new password inherits a recent code, but not an old one', async () => {
    const { client, email, owner, startReset, nextCode, login, clock } = await securedUser();
    const change = async (sessionToken: string) =>
      (await client.changePassword({ email, oldPassword: 'first', newPassword: 'first', sessionToken }))?.sessionToken;
    expect(await errnoOf(client.replaceBackupCodes((await change(owner)) ?? ''))).toBe('ok');
    const old = await login();
    await client.verifySessionCode(old, nextCode());
    clock.now += 600_001;
    expect(await errnoOf(client.replaceBackupCodes((await change(old)) ?? ''))).toBe(138);
    const reset = await startReset();
    await client.verifyResetCode(reset.accountResetToken, nextCode());
    const session = await client.resetAccount({ ...reset, wantsSession: true });
    expect(await errnoOf(client.replaceBackupCodes(session?.sessionToken ?? ''))).toBe('ok');
  });

  test('a reset sends its email even if the second factor is removed midway', async () => {
    const { client, owner, startReset, mailKinds } = await securedUser();
    const reset = await startReset();
    await client.destroyTotp(owner);
    await client.resetAccount(reset);
    expect(mailKinds()).toContain('password-reset');
  });

  test('only the reset that used a backup code can repeat it', async () => {
    const { client, startReset, backupCodes } = await securedUser();
    const { accountResetToken } = await startReset();
    expect(await client.verifyResetCode(accountResetToken, backupCodes[0])).toBe(true);
    expect(await client.verifyResetCode(accountResetToken, backupCodes[0])).toBe(true);
    expect(await client.verifyResetCode((await startReset()).accountResetToken, backupCodes[0])).toBe(false);
  });

  test('five wrong codes block all sessions and resets, but not the backup codes', async () => {
    const { client, login, startReset, nextCode, secret, backupCodes, mailKinds } = await securedUser();
    const guesses = Array.from({ length: 8 }, async () =>
      errnoOf(client.verifySessionCode(await login(), totpCode(secret, 0))),
    );
    expect((await Promise.all(guesses)).sort()).toEqual([114, 114, 114, 'ok', 'ok', 'ok', 'ok', 'ok']);
    expect(mailKinds().at(-1)).toBe('wrong-codes');
    expect(await errnoOf(client.verifyResetCode((await startReset()).accountResetToken, nextCode()))).toBe(114);
    expect(await client.verifySessionCode(await login(), backupCodes[0])).toBe(true);
  });

  test('setup needs a recent password, and a correct code from the same session', async () => {
    const { client, owner, login, clock } = await plainUser(service);
    clock.now += 600_001;
    expect(await errnoOf(client.createTotp(owner))).toBe(164);
    const session = await login();
    const { secret } = await client.createTotp(session);
    expect(await errnoOf(client.verifySessionCode(owner, totpCode(secret, clock.now)))).toBe(155);
    expect(await client.verifySessionCode(session, totpCode(secret, 0))).toBe(false);
    expect((await client.securityStatus(owner)).hasTotp).toBe(false);
    expect(await client.verifySessionCode(session, totpCode(secret, clock.now))).toBe(true);
    expect(await errnoOf(client.createTotp(session))).toBe(154);
  });

  test('earlier sessions stay signed in, but changes need a recent password and a code', async () => {
    const user = await plainUser(service);
    const earlier = await user.login();
    const { client, owner, login, clock, nextCode, credentials, mailKinds } = await secure(user);
    expect((await client.sessionStatus(earlier)).state).toBe('verified');
    const changes = [
      client.destroyTotp,
      client.replaceBackupCodes,
      client.destroyRecoveryKey,
      (session: string) => client.createRecoveryKey(session, user),
    ];
    for (const change of changes) expect(await errnoOf(change(earlier))).toBe(138);
    clock.now += 600_001;
    for (const change of changes) expect(await errnoOf(change(owner))).toBe(164);
    const session = await login();
    await client.verifySessionCode(session, nextCode());
    await client.destroyTotp(session);
    expect((await client.login(credentials)).verified).toBe(true);
    expect(mailKinds()).toEqual(['totp-added', 'backup-codes-created', 'recovery-key-added', 'totp-removed']);
  });
});

test('a lagging region whose writes time out completes a sign-in, and uses up its code everywhere', async () => {
  const cluster = memoryCluster();
  const lagging = laggingClient(cluster.client, ['readToken', 'readSession', 'readSealedAccount']);
  const client = faultyClient(lagging, { setAccountSecurity: ['lost', 'done-in-silence'] });
  const east = await startAccountsService({ backing: backingOver(cluster) });
  const west = await startAccountsService({ backing: backingOver(cluster, { client }) });
  try {
    const user = await secure(await plainUser(east));
    const session = await user.login();
    const code = user.nextCode();
    expect(await clientOf(west).verifySessionCode(session, code)).toBe(true);
    expect((await user.client.sessionStatus(session)).state).toBe('verified');
    expect(await user.client.verifySessionCode(await user.login(), code)).toBe(false);
  } finally {
    await Promise.all([east.close(), west.close()]);
  }
});

test('a sign-in that fails after a correct backup code can be retried with that code', async () => {
  const service = await startAccountsService({ backing: backingOver(memoryCluster()) });
  try {
    const { client, credentials, backupCodes } = await secure(await plainUser(service));
    const { sessionToken } = await client.login({ ...credentials, service: 'sync' });
    jest.spyOn(service.fixture.context.store, 'devicesOf').mockRejectedValueOnce(new StoreUnavailable('down'));
    expect(await errnoOf(client.verifySessionCode(sessionToken, backupCodes[0]))).toBe(201);
    expect(await client.verifySessionCode(sessionToken, backupCodes[0])).toBe(true);
    expect((await client.sessionStatus(sessionToken)).state).toBe('verified');
    expect((await client.securityStatus(sessionToken)).backupCodes).toBe(7);
  } finally {
    await service.close();
  }
});

test('nobody can enroll until the operator has excluded older releases', async () => {
  const { store, ...backing } = backingOver(memoryCluster());
  const service = await startAccountsService({
    backing: { ...backing, store: { ...store, isSecurityEnabled: async () => false } },
  });
  try {
    const { client, owner, kB } = await plainUser(service);
    expect((await client.securityStatus(owner)).isEnabled).toBe(false);
    expect(await errnoOf(client.createTotp(owner))).toBe(202);
    expect(await errnoOf(client.createRecoveryKey(owner, { kB }))).toBe(202);
  } finally {
    await service.close();
  }
});

test('the first sign-in from each device and address sends an email', async () => {
  const { from, fixture, close } = await startLimitedService();
  try {
    const credentials = { email: 'ana@example.org', authPW: 'ab'.repeat(32) };
    await from('192.0.2.1')('/account/create', { ...credentials, preVerified: true });
    for (const address of ['192.0.2.1', '192.0.2.1', '192.0.2.2'])
      await from(address)('/account/login', credentials, { 'user-agent': 'Mozilla/5.0 (X11) Firefox/140.0' });
    const change = { email: credentials.email, oldAuthPW: credentials.authPW };
    await from('192.0.2.3')('/password/change/start', change, { 'user-agent': 'curl/8' });
    expect(fixture.mails).toMatchObject([
      { kind: 'new-sign-in', detail: 'Firefox, Linux, 192.0.2.1' },
      { kind: 'new-sign-in', detail: 'Firefox, Linux, 192.0.2.2' },
      { kind: 'new-sign-in', detail: 'curl, 192.0.2.3' },
    ]);
  } finally {
    await close();
  }
});
