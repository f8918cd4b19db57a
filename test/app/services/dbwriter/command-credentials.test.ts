/** Tests which credentials each command accepts when no webhead has checked them first. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { CommandName } from '../../../../app/dbwriter-protocol/table.ts';
import { newSecondFactor } from '../../../../app/domain/accounts/totp.ts';
import { ANDROID_ID, SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { createCommands } from '../../../../app/services/dbwriter/commands/create-commands.ts';
import { type CredentialChanges, type CredentialKind, seedUser } from '../../../support/seeded-user.ts';
import {
  CONTEXT,
  contextWith,
  openStoreFixture,
  proofOf,
  SESSION_IDLE_MS,
  type StoreFixture,
  stretched,
} from '../../../support/store-fixture.ts';

let fixture: StoreFixture;
beforeAll(async () => {
  fixture = await openStoreFixture();
});
afterAll(() => fixture.close());

const SESSION = ['sessionToken'] as const;
const DEVICE = ['sessionToken', 'refreshToken'] as const;
const SIGN_IN = ['sessionToken', 'pendingSession'] as const;
const RESET = ['accountResetToken'] as const;
const KINDS = [
  ...DEVICE,
  ...RESET,
  'pendingSession',
  'keyFetchToken',
  'passwordChangeToken',
  'passwordForgotToken',
] as const;

const SHORT_LIVED_COMMANDS = {
  phone_pairing: ['verifySessionCode', 'destroySession', 'createAuthorizationCode'],
  password_history: ['verifySessionCode', 'destroySession'],
};

/** The union of the commands' other fields. Each command reads only its own. */
const FIELDS = {
  mail: {},
  device: { name: 'Laptop', type: 'desktop' },
  id: '00'.repeat(16),
  target: '00'.repeat(16),
  storedId: '00'.repeat(32),
  clientId: ANDROID_ID,
  scope: 'profile',
  code: '00'.repeat(16),
  wrapKb: '00'.repeat(32),
  recoveryKeyId: '00'.repeat(16),
  email: 'new@example.org',
};

async function run(command: CommandName, signed: object, writer = fixture.writer): Promise<string> {
  const input = { ...FIELDS, password: await stretched('new'), ...signed };
  return (await writer[command](input as never)).outcome;
}

/** Makes a credential expire `remainingMs` from now. Key fetch tokens never do. */
function expiringIn(kind: CredentialKind, remainingMs: number): CredentialChanges {
  const expiresAt = fixture.clock.now + remainingMs;
  const expiresWhenIdle = kind === 'sessionToken' || kind === 'refreshToken';
  return expiresWhenIdle ? { lastAccessAt: expiresAt - SESSION_IDLE_MS - 1 } : { createdAt: expiresAt - 900_000 };
}

test.each<[CommandName, 'GET' | 'POST', string, readonly CredentialKind[], string]>([
  ['resendVerifyCode', 'POST', '/v1/recovery_email/resend_code', SESSION, 'done'],
  ['destroySession', 'POST', '/v1/session/destroy', SIGN_IN, 'destroyed'],
  ['putDevice', 'POST', '/v1/account/device', DEVICE, 'registered'],
  ['destroyDevice', 'POST', '/v1/account/device/destroy', DEVICE, 'unknown-device'],
  ['sendDeviceCommand', 'POST', '/v1/account/devices/invoke_command', DEVICE, 'unknown-device'],
  ['takeDeviceCommands', 'GET', '/v1/account/device/commands', DEVICE, 'taken'],
  ['endSession', 'POST', '/v1/account/attached_client/destroy', SESSION, 'unknown-session'],
  ['endOtherSessions', 'POST', '/v1/account/attached_client/destroy_others', SESSION, 'ended'],
  ['createAuthorizationCode', 'POST', '/v1/authorization', SESSION, 'created'],
  ['createRefreshToken', 'POST', '/v1/token', SESSION, 'created'],
  ['finishPasswordChange', 'POST', '/v1/password/change/finish', ['passwordChangeToken'], 'password-set'],
  ['resetAccount', 'POST', '/v1/account/reset', RESET, 'password-set'],
  ['fetchKeys', 'GET', '/v1/account/keys', ['keyFetchToken'], 'keys'],
  ['measureSyncData', 'GET', '/v1/account/sync_data', SESSION, 'elsewhere'],
  ['securityStatus', 'GET', '/v1/totp/exists', SIGN_IN, 'done'],
  ['createTotp', 'POST', '/v1/totp/create', SESSION, 'done'],
  ['sendEmailCodes', 'POST', '/v1/account/email/send_codes', SESSION, 'sent'],
  ['destroyTotp', 'POST', '/v1/totp/destroy', SESSION, 'done'],
  ['verifySessionCode', 'POST', '/v1/session/verify/totp', SIGN_IN, 'no-totp'],
  ['verifyResetCode', 'POST', '/v1/totp/verify', RESET, 'no-totp'],
  ['replaceBackupCodes', 'POST', '/v1/recoveryCodes', SESSION, 'no-totp'],
  ['createRecoveryKey', 'POST', '/v1/recoveryKey', SESSION, 'done'],
  ['destroyRecoveryKey', 'POST', '/v1/recoveryKey/destroy', SESSION, 'done'],
  ['readRecoveryData', 'POST', '/v1/recoveryKey/data', RESET, 'no-recovery-key'],
])('%s accepts only a live credential for %s %s of the kinds %j', async (command, method, path, kinds, outcome) => {
  const { add, account } = await seedUser(fixture);
  const expectRejected = async (flaw: unknown, signed: object) =>
    expect([flaw, await run(command, signed)]).toEqual([flaw, 'invalid-token']);

  for (const kind of KINDS.filter((other) => !kinds.includes(other)))
    await expectRejected(kind, (await add(kind)).sign(path, method));
  for (const [reason, commands] of Object.entries(SHORT_LIVED_COMMANDS))
    if (!commands.includes(command))
      await expectRejected(reason, (await add('sessionToken', { origin: reason })).sign(path, method));
  for (const kind of kinds) {
    const flaws: CredentialChanges[] = [
      { deadAt: fixture.clock.now },
      { generation: account.generation - 1 },
      { generation: account.generation + 1 },
    ];
    if (kind !== 'keyFetchToken') flaws.push(expiringIn(kind, 0));
    if (kind === 'refreshToken') flaws.push({ scope: `profile ${SYNC_SCOPE}/tabs` });
    for (const flaw of flaws) await expectRejected(flaw, (await add(kind, flaw)).sign(path, method));

    const { sign } = await add(kind, expiringIn(kind, 1));
    await expectRejected('method', sign(path, method === 'GET' ? 'POST' : 'GET'));
    await expectRejected('suffix', sign(`${path}/other`, method));
    await expectRejected('prefix', sign(`/other${path}`, method));
    expect(await run(command, sign(path, method))).toBe(outcome);
  }
});

test.each(DEVICE)('a touch does not revive an idle %s', async (kind) => {
  const { add } = await seedUser(fixture);
  const touch = async (remainingMs: number) =>
    run('touchSession', (await add(kind, expiringIn(kind, remainingMs))).sign('/'));
  expect([await touch(1), await touch(0)]).toEqual(['touched', 'invalid-token']);
});

test('a reset link is resent unchanged for 30 minutes, and works for an hour and for its own address', async () => {
  const { writer, clock } = fixture;
  const { email } = (await seedUser(fixture)).account;
  const other = await seedUser(fixture);
  const sent = await writer.sendForgotCode({ email, mail: {}, request: CONTEXT });
  if (sent.outcome !== 'sent') throw new Error(sent.outcome);
  const token = sent.passwordForgotToken;
  const sign = (step: string) => ({
    proof: proofOf('passwordForgotToken', token, 'POST', `/v1/password/forgot/${step}`),
    request: CONTEXT,
  });
  const resend = () => writer.resendForgotCode({ ...sign('resend_code'), mail: {} });
  const useEverywhere = async () => [
    await run('resendForgotCode', sign('resend_code')),
    await run('verifyForgotCode', sign('verify_code')),
    await run('checkForgotOtp', { email, token, request: CONTEXT }),
  ];
  expect(await run('checkForgotOtp', { email: other.account.email, token, request: CONTEXT })).toBe('invalid-token');
  clock.now += 1_800_000;
  expect(await resend()).toMatchObject({ passwordForgotToken: token, ttlSeconds: 1800 });
  clock.now += 1;
  expect(await resend()).toMatchObject({ ttlSeconds: 3600 });
  clock.now += 1_799_998;
  expect(await useEverywhere()).toEqual(['sent', 'wrong-code', 'wrong-code']);
  clock.now += 1;
  expect(await useEverywhere()).toEqual(['invalid-token', 'invalid-token', 'invalid-token']);
});

const SETTINGS: [CommandName, string][] = [
  ['createTotp', '/v1/totp/create'],
  ['destroyTotp', '/v1/totp/destroy'],
  ['replaceBackupCodes', '/v1/recoveryCodes'],
  ['createRecoveryKey', '/v1/recoveryKey'],
  ['destroyRecoveryKey', '/v1/recoveryKey/destroy'],
];

test.each<[CommandName, string]>([
  ...SETTINGS,
  ['createAuthorizationCode', '/v1/oauth/authorization'],
  ['createRefreshToken', '/v1/oauth/token'],
])('%s rejects an unverified account', async (command, path) => {
  const { add } = await seedUser(fixture, { verified: false });
  expect(await run(command, (await add('sessionToken')).sign(path))).toBe('unverified-account');
});

test.each(SETTINGS)(
  '%s needs a password from the last ten minutes, a code and an unsuspended account',
  async (command, path) => {
    const { now } = fixture.clock;
    const { add, setSecurity } = await seedUser(fixture);
    const runWith = async (changes: CredentialChanges) => run(command, (await add('sessionToken', changes)).sign(path));
    await setSecurity({ secondFactor: { ...newSecondFactor('00', now), passedBy: [FIELDS.storedId] } });
    expect(await runWith({ createdAt: now - 600_001 })).toBe('stale-sign-in');
    expect(await runWith({ lineage: FIELDS.storedId })).toBe('stale-sign-in');
    expect(await runWith({ createdAt: now - 600_000 })).toBe('code-required');
    await setSecurity({ suspendedAt: now });
    expect(await runWith({})).toBe('suspended');
  },
);

test.each<[CommandName, string, CredentialKind]>([
  ['finishPasswordChange', '/v1/password/change/finish', 'passwordChangeToken'],
  ['resetAccount', '/v1/account/reset', 'accountResetToken'],
  ['readRecoveryData', '/v1/recoveryKey/data', 'accountResetToken'],
  ['verifyResetCode', '/v1/totp/verify', 'accountResetToken'],
  ['verifySessionCode', '/v1/session/verify/totp', 'pendingSession'],
])('%s checks the confirmed account for a newer password and a suspension', async (command, path, kind) => {
  const { add, account, setSecurity } = await seedUser(fixture);
  const signed = (await add(kind)).sign(path);
  const confirmedAccount = async () => ({ ...account, generation: account.generation + 1 });
  expect(await run(command, signed, createCommands(contextWith(fixture, { confirmedAccount })))).toBe('invalid-token');
  await setSecurity({ suspendedAt: fixture.clock.now });
  expect(await run(command, signed)).toBe('suspended');
});

test.each<[CommandName, string, string]>([
  ['destroyAccount', '/v1/account/destroy', 'destroyed'],
  ['deleteSyncData', '/v1/account/sync_data/destroy', 'elsewhere'],
  ['startPasswordChange', '/v1/password/change/start', 'started'],
])(
  'with a second factor, %s needs the password and a full session of the same account',
  async (command, path, outcome) => {
    // The clock is frozen, so both accounts have the same generation.
    const user = await seedUser(fixture);
    const other = await seedUser(fixture);
    await user.setSecurity({ secondFactor: newSecondFactor('00', fixture.clock.now) });
    for (const { sign } of [
      await other.add('sessionToken'),
      await user.add('refreshToken'),
      await user.add('pendingSession'),
    ])
      expect(await run(command, { ...user.withPassword, ...sign(path) })).toBe('code-required');
    const input = { ...user.withPassword, ...(await user.add('sessionToken')).sign(path) };
    expect(await run(command, { ...input, password: await stretched('wrong', user.account.authSalt) })).toBe(
      'wrong-password',
    );
    expect(await run(command, input)).toBe(outcome);
    expect(await other.read()).toEqual(other.account);
  },
);

test.each([
  ['phone_pairing', 300_000],
  ['password_history', 600_000],
])('a pending %s session can send codes for %d ms', async (payload, lifetimeMs) => {
  const { sign } = await (await seedUser(fixture)).add('pendingSession', { payload });
  fixture.clock.now += lifetimeMs - 1;
  expect(await run('verifySessionCode', sign('/v1/session/verify/totp'))).toBe('no-totp');
  fixture.clock.now += 1;
  expect(await run('verifySessionCode', sign('/v1/session/verify/totp'))).toBe('invalid-token');
});

test("a password is not checked under another account's address, whose limit on guesses would apply", async () => {
  const { withPassword } = await seedUser(fixture);
  const { email } = (await seedUser(fixture)).account;
  expect(await run('startPasswordChange', { ...withPassword, email })).toBe('unknown-account');
  expect(await run('startPasswordChange', withPassword)).toBe('started');
});
