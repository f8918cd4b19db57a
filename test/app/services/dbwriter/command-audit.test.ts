/** The dbwriter's log says what happened to an account, and which requests came from one client. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { COMMANDS } from '../../../../app/dbwriter-protocol/table.ts';
import { startLimitedService } from '../../../support/account-requests.ts';
import { bearer } from '../../../support/bearer-fetch.ts';
import { changeAddress } from '../../../support/email-codes.ts';
import { clientOf, errnoOf, plainUser, secure } from '../../../support/secured-user.ts';
import { bySession, signUp, storedIdOf } from '../../../support/signed-in-clients.ts';
import { CONTEXT, proofOf } from '../../../support/store-fixture.ts';

test('the log tells clients apart without revealing their addresses', async () => {
  const lines: Record<string, string>[] = [];
  const service = await startLimitedService({ log: pino({}, { write: (line) => void lines.push(JSON.parse(line)) }) });
  const owner = service.from('192.0.2.1');
  const stranger = service.from('192.0.2.2');
  const credentials = { email: 'ana@example.org', authPW: 'ab'.repeat(32) };
  const { uid } = await owner('/account/create', { ...credentials, preVerified: true });
  await stranger('/account/login', { ...credentials, authPW: '00'.repeat(32) });
  await stranger('/password/forgot/send_code', credentials);
  const { sessionToken } = await owner('/account/login', credentials);
  await owner('/session/destroy', {}, bearer('sessionToken', sessionToken));
  await owner('/account/destroy', credentials);
  await service.close();

  const own = lines.filter((line) => line['uid'] === uid);
  const [ownerHash, strangerHash] = own.map((line) => line['client']);
  expect(own.map(({ command, outcome, client }) => [command, outcome, client])).toEqual([
    ['createAccount', 'created', ownerHash],
    ['login', 'wrong-password', strangerHash],
    ['sendForgotCode', 'sent', strangerHash],
    ['login', expect.any(String), ownerHash],
    ['destroySession', expect.any(String), ownerHash],
    ['destroyAccount', 'destroyed', ownerHash],
  ]);
  expect(ownerHash).toMatch(/^[0-9a-f]{16}$/);
  expect(strangerHash).not.toBe(ownerHash);
  expect(JSON.stringify(lines)).not.toContain('192.0.2.');
});

type Service = Awaited<ReturnType<typeof startLimitedService>>;

const lastCode = ({ fixture }: Service) => fixture.mails.findLast((mail) => 'code' in mail)?.code ?? '';

async function runAccountCommands(service: Service): Promise<string> {
  const client = clientOf(service);
  const email = 'ben@example.org';
  const credentials = { email, password: 'first' };
  const { uid, sessionToken } = await client.createAccount(credentials);
  await client.resendVerifyCode(sessionToken);
  await errnoOf(client.verifyEmail({ uid, code: '00'.repeat(16) }));
  await client.verifyEmail({ uid, code: lastCode(service) });
  await client.lockAccount(credentials);
  await client.sendUnlockCode(email);
  await errnoOf(client.unlockAccount({ uid, code: '00'.repeat(16) }));
  await client.unlockAccount({ uid, code: lastCode(service) });
  await client.syncData(sessionToken);
  await client.deleteSyncData(credentials);
  await client.destroySession(sessionToken);
  await client.changePassword({ email, oldPassword: 'first', newPassword: 'first' });
  const post = service.from('192.0.2.1');
  await post('/password/forgot/send_otp', { email });
  const { passwordForgotToken } = await client.sendForgotCode(email);
  await client.resendForgotCode(passwordForgotToken, email);
  await post('/password/forgot/verify_otp', { email, code: passwordForgotToken + '00'.repeat(16) });
  await errnoOf(client.verifyForgotCode(passwordForgotToken, '00'.repeat(16)));
  await client.destroyAccount(credentials);
  return uid;
}

async function runSecurityCommands(service: Service): Promise<string> {
  const user = await plainUser(service).then(secure);
  const { client, owner, recoveryKey } = user;
  await client.securityStatus(owner);
  await client.verifySessionCode(await user.login(), 'AAAAAAAAAAAA');
  const reset = await user.startReset();
  for (const code of ['AAAAAAAAAAAA', user.nextCode()]) await client.verifyResetCode(reset.accountResetToken, code);
  await client.resetAccount({ ...reset, recoveryKey, newPassword: 'first' });
  const session = await user.login();
  await client.verifySessionCode(session, user.nextCode());
  await errnoOf(client.destroyRecoveryKey(session));
  await client.destroyTotp(session);
  await changeAddress(service, { ...user, owner: session });
  return user.account.uid;
}

async function runDeviceCommands(service: Service): Promise<string> {
  const { uid, owner, must, ...user } = await signUp(service);
  const { id, refresh } = await user.signInPhone();
  await user.redeem(await user.authorize(owner));
  await must('/v1/account/devices/invoke_command', { target: id, command: 'open', payload: {} }, bySession(owner));
  await must('/v1/account/device/commands', undefined, `Bearer ${refresh}`);
  await must('/v1/account/device/destroy', { id }, bySession(owner));
  await must('/v1/oauth/destroy', { token: await user.refreshTokenFor(owner) });
  await user.signOut({ sessionTokenId: storedIdOf(await user.login()) });
  await must('/v1/account/attached_client/destroy_others', {}, bySession(owner));
  const proof = proofOf('sessionToken', owner, 'GET', '/v1/session/status');
  await service.fixture.writer.touchSession({ proof, request: CONTEXT });
  return uid;
}

test("each command on an account is logged with its uid and a hash of the client's address", async () => {
  const ofNoAccount = ['checkLimit', 'ban'];
  const lines: { command: string; outcome: string; uid?: string; client?: string }[] = [];
  const service = await startLimitedService({ log: pino({}, { write: (line) => void lines.push(JSON.parse(line)) }) });
  const logged: typeof lines = [];
  try {
    for (const run of [runAccountCommands, runSecurityCommands, runDeviceCommands]) {
      const uid = await run(service);
      const own = lines.splice(0).filter(({ command }) => command !== undefined && !ofNoAccount.includes(command));
      expect(own.filter((line) => line.uid !== uid || line.client === undefined)).toEqual([]);
      logged.push(...own);
    }
  } finally {
    await service.close();
  }
  expect(Object.keys(COMMANDS).filter((name) => !logged.some(({ command }) => command === name))).toEqual(ofNoAccount);
  expect(logged.filter(({ outcome }) => outcome === 'wrong-code').map(({ command }) => command)).toEqual([
    'verifyEmail',
    'unlockAccount',
    'checkForgotOtp',
    'verifyForgotCode',
    'verifySessionCode',
    'verifyResetCode',
  ]);
});

describe('beyond the log allowance of an account', () => {
  const REPEATS = 80;
  let lines: Record<string, string>[];
  let service: Service;
  beforeEach(async () => {
    lines = [];
    const log = pino({}, { write: (line) => void lines.push(JSON.parse(line)) });
    service = await startLimitedService({ log, limits: false });
  });
  afterEach(() => service.close());

  const count = (command: string) => lines.filter((line) => line['command'] === command).length;
  const repeat = async (request: () => Promise<unknown>) => {
    for (let index = 0; index < REPEATS; index += 1) await request();
  };

  test('every change of a security setting is logged', async () => {
    const user = await plainUser(service);
    await repeat(async () => {
      const { client, owner } = await secure(user);
      await client.securityStatus(owner);
      await client.destroyRecoveryKey(owner);
      await client.destroyTotp(owner);
    });
    const changes = [
      'createTotp',
      'verifySessionCode',
      'replaceBackupCodes',
      'destroyTotp',
      'createRecoveryKey',
      'destroyRecoveryKey',
    ];
    expect(changes.filter((command) => count(command) !== REPEATS)).toEqual([]);
    expect(count('securityStatus')).toBeLessThan(REPEATS);
  });

  test('sign-outs that revoke nothing are limited, and do not hide one that does', async () => {
    const { owner, must, login, refreshTokenFor } = await signUp(service);
    const token = await refreshTokenFor(owner);
    await repeat(async () => expect(await must('/v1/oauth/destroy', { token })).toStrictEqual({}));
    expect(count('destroyRefreshToken')).toBeLessThan(REPEATS);
    const signOutOthers = () => must('/v1/account/attached_client/destroy_others', {}, bySession(owner));
    await repeat(signOutOthers);
    const before = count('endOtherSessions');
    expect(before).toBeLessThan(REPEATS);
    await login();
    await signOutOthers();
    expect(count('endOtherSessions')).toBe(before + 1);
  });

  test('the repeatable steps of a password reset are limited', async () => {
    const { client, startReset, nextCode } = await plainUser(service).then(secure);
    const reset = await startReset();
    await repeat(() => errnoOf(client.resetAccount(reset)));
    const code = nextCode();
    await repeat(() => client.verifyResetCode(reset.accountResetToken, code));
    for (const command of ['resetAccount', 'verifyResetCode']) {
      expect(count(command)).toBeGreaterThan(50);
      expect(count(command)).toBeLessThan(REPEATS);
    }
  });
});
