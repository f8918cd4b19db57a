/** Tests the boundaries of the dbwriter's commands for keys, passwords and the second factor. */

import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { SealBroken, storedTokenId } from '../../../../app/domain/accounts/sealing.ts';
import { newSecondFactor } from '../../../../app/domain/accounts/totp.ts';
import { decryptSecrets, sameCode } from '../../../../app/services/dbwriter/commands/account-secrets.ts';
import { createCommands } from '../../../../app/services/dbwriter/commands/create-commands.ts';
import { totpCode } from '../../../support/authenticator.ts';
import {
  type CredentialChanges,
  type SeededCredential,
  type SeededUser,
  seedUser,
} from '../../../support/seeded-user.ts';
import {
  CONTEXT,
  openStoreFixture,
  proofOf,
  SESSION_IDLE_MS,
  type StoreFixture,
  stretched,
  TEST_KEYRING,
} from '../../../support/store-fixture.ts';

const SECRET = { hex: '00'.repeat(20), base32: 'A'.repeat(32) };

let fixture: StoreFixture;
let user: SeededUser;
let now: number;
beforeAll(async () => {
  fixture = await openStoreFixture();
  ({ now } = fixture.clock);
});
beforeEach(async () => {
  user = await seedUser(fixture);
});
afterAll(() => fixture.close());

const enableSecondFactor = () => user.setSecurity({ secondFactor: newSecondFactor(SECRET.hex, now) });
const newPassword = async () => ({ password: await stretched('new'), wantsSession: false, wantsKeys: false });

async function fetchKeys(changes: CredentialChanges): Promise<string> {
  const { sign } = await user.add('keyFetchToken', changes);
  return (await fixture.writer.fetchKeys(sign('/v1/account/keys', 'GET'))).outcome;
}

test('a key fetch token from before the second factor is rejected, even without the password-only flag', async () => {
  await enableSecondFactor();
  expect([await fetchKeys({ createdAt: now - 1 }), await fetchKeys({ createdAt: now })]).toEqual([
    'invalid-token',
    'keys',
  ]);
});

test('a key fetch token that is bound to a session works only while that session does', async () => {
  const fetchWith = async (changes: CredentialChanges) =>
    fetchKeys({ payload: `00.${(await user.add('sessionToken', changes)).storedId}` });
  expect(await fetchWith({ deadAt: now })).toBe('invalid-token');
  expect(await fetchWith({ origin: 'phone_pairing', createdAt: now - 300_000 })).toBe('invalid-token');
  expect(await fetchWith({ origin: 'phone_pairing', createdAt: now - 299_999 })).toBe('keys');
});

test.each([
  [3_600_000, 'done'],
  [3_600_001, 'no-totp'],
])('the first code, %d ms after the start of the setup, gives %s', async (ageMs, outcome) => {
  const { sign, storedId } = await user.add('sessionToken');
  await user.setSecurity({ setup: { secret: SECRET.hex, storedId, at: now - ageMs } });
  const input = { ...sign('/v1/session/verify/totp'), kind: 'totp', code: totpCode(SECRET.base32, now) } as const;
  expect((await fixture.writer.verifySessionCode(input)).outcome).toBe(outcome);
});

test('with a second factor, a password change can be finished only with a live session of the same account', async () => {
  await enableSecondFactor();
  const signed = (await user.add('passwordChangeToken')).sign('/v1/password/change/finish');
  const input = { ...signed, ...(await newPassword()), wrapKb: '00'.repeat(32) };
  const finish = async ({ id }: SeededCredential) =>
    (await fixture.writer.finishPasswordChange({ ...input, sessionTokenId: id })).outcome;
  expect(await finish(await (await seedUser(fixture)).add('sessionToken'))).toBe('code-required');
  expect(await finish(await user.add('refreshToken'))).toBe('code-required');
  expect(await finish(await user.add('sessionToken', { deadAt: now }))).toBe('code-required');
  expect(await finish(await user.add('sessionToken', { lastAccessAt: now - SESSION_IDLE_MS - 1 }))).toBe(
    'code-required',
  );
  expect(await finish(await user.add('sessionToken'))).toBe('password-set');
});

test('recovery data needs the id of a key for the current kB, and the second factor', async () => {
  const id = '01'.repeat(16);
  const recoveryKey = { idHash: storedTokenId(id), data: 'da7a', keysChangedAt: now };
  const signed = (await user.add('accountResetToken')).sign('/v1/recoveryKey/data');
  const read = (recoveryKeyId: string) => fixture.writer.readRecoveryData({ ...signed, recoveryKeyId });
  await user.setSecurity({ recoveryKey });
  expect(await read(id)).toEqual({ outcome: 'done', recoveryData: 'da7a' });
  expect(await read('02'.repeat(16))).toEqual({ outcome: 'wrong-recovery-key' });
  await user.setSecurity({ recoveryKey: { ...recoveryKey, keysChangedAt: now - 1 } });
  expect(await read(id)).toEqual({ outcome: 'no-recovery-key' });
  await user.setSecurity({ recoveryKey, secondFactor: newSecondFactor(SECRET.hex, now) });
  expect(await read(id)).toEqual({ outcome: 'code-required' });
});

test('a new password needs a new salt and, in production, a strong hash', async () => {
  const input = { ...(await user.add('accountResetToken')).sign('/v1/account/reset'), ...(await newPassword()) };
  const production = createCommands({ ...fixture.context, development: false });
  await expect(production.resetAccount(input)).rejects.toThrow('verifierVersion: 0 is for development only');
  const password = await stretched('new', user.account.authSalt);
  await expect(fixture.writer.resetAccount({ ...input, password })).rejects.toThrow('authSalt: must differ');
  expect(await user.read()).toEqual(user.account);
});

test('a user cannot lock their account in production', async () => {
  const production = createCommands({ ...fixture.context, development: false });
  expect(await production.lockAccount(user.withPassword)).toEqual({ outcome: 'not-in-production' });
});

test('with keep=true, a reset link works four times', async () => {
  await fixture.writer.sendForgotCode({ email: user.account.email, mail: {}, request: CONTEXT });
  const { token = '', code = '' } = fixture.mails.findLast((mail) => mail.kind === 'reset-password') ?? {};
  const proof = proofOf('passwordForgotToken', token, 'POST', '/v1/password/forgot/verify_code?keep=true');
  for (const outcome of ['verified', 'verified', 'verified', 'verified', 'invalid-token'])
    expect(await fixture.writer.verifyForgotCode({ proof, code, notify: true, request: CONTEXT })).toMatchObject({
      outcome,
    });
});

test.each([0, 1, 5000])(
  'a sign-in raises a generation that is %d ms behind the last sign-out to that of the sign-out',
  async (lagMs) => {
    await user.setSecurity({ minGeneration: now + lagMs });
    await fixture.writer.login({ ...user.withPassword, wantsKeys: false });
    expect(await user.read()).toMatchObject({ generation: now + lagMs, keysChangedAt: now });
  },
);

test('encrypted keys cannot be moved to another account or generation', () => {
  for (const change of [{ uid: '00'.repeat(16) }, { generation: now + 1 }])
    expect(() => decryptSecrets({ ...user.account, ...change }, TEST_KEYRING)).toThrow(SealBroken);
});

test('an emailed code must match in full', () => {
  const code = 'ab'.repeat(16);
  const typed = [code, '', code.slice(2), `${code}ab`, `${code.slice(2)}ac`];
  expect(typed.filter((candidate) => sameCode(code, candidate))).toEqual([code]);
});
