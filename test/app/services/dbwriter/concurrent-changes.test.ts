/** Tests the checks that matter only if an account changes during a command, or a replica lags. */

import { hash } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { openSecurity } from '../../../../app/domain/accounts/security.ts';
import { newSecondFactor } from '../../../../app/domain/accounts/totp.ts';
import { ANDROID_ID, SESSION_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { readAccountWithSecrets } from '../../../../app/services/dbwriter/commands/account-secrets.ts';
import { createCommands } from '../../../../app/services/dbwriter/commands/create-commands.ts';
import { markRecoveryKeyUsed, tryRemoveRecoveryKey } from '../../../../app/services/dbwriter/commands/recovery-key.ts';
import { findSecurityRejection } from '../../../../app/services/dbwriter/commands/security-record.ts';
import { completePendingSession } from '../../../../app/services/dbwriter/commands/sign-in.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import { decodeToken } from '../../../../app/storage/token-codec.ts';
import { totpCode } from '../../../support/authenticator.ts';
import { type SeededCredential, type SeededUser, seedUser } from '../../../support/seeded-user.ts';
import {
  CONTEXT,
  contextWith,
  openStoreFixture,
  proofOf,
  type StoreFixture,
  TEST_KEYRING,
} from '../../../support/store-fixture.ts';
import { CREATED_AT, sessionOf, tokenOf } from '../../storage/records.ts';

const GRANT = { clientId: ANDROID_ID, scope: SESSION_SCOPE };

let fixture: StoreFixture;
let user: SeededUser;
let session: SeededCredential;
beforeAll(async () => {
  fixture = await openStoreFixture();
});
beforeEach(async () => {
  user = await seedUser(fixture);
  session = await user.add('sessionToken');
});
afterAll(() => fixture.close());

const writerWith = (operations: Partial<AccountStore>) => createCommands(contextWith(fixture, operations));
const issued = async () =>
  (await fixture.store.sessionsOf(user.account)).filter(({ lineage }) => lineage !== undefined);
const signOut = () => fixture.store.killSession(session.storedId, { deadAt: CREATED_AT });

/** Runs `interruption` just before each credential is stored. */
const interruptedBy = (interruption: () => Promise<unknown>) =>
  writerWith({
    createSession: async (...args) => {
      await interruption();
      return fixture.store.createSession(...args);
    },
  });

test('a refresh token is revoked if its issuer is signed out meanwhile', async () => {
  const { outcome } = await interruptedBy(signOut).createRefreshToken({ ...session.sign('/v1/token'), ...GRANT });
  expect([outcome, await issued()]).toEqual(['invalid-token', []]);
});

test.each([
  ['sign-out', SESSION_SCOPE],
  ['redemption', 'profile'],
])('a redemption that loses to a %s leaves no credential', async (rival, scope) => {
  const codeVerifier = 'v'.repeat(43);
  const grant = { ...GRANT, scope, isOffline: true, codeChallenge: hash('sha256', codeVerifier, 'base64url') };
  const created = await fixture.writer.createAuthorizationCode({ ...session.sign('/v1/authorization'), grant });
  if (created.outcome !== 'created') throw new Error(created.outcome);
  const input = { code: created.code, clientId: ANDROID_ID, codeVerifier, request: CONTEXT };
  const writer = interruptedBy(rival === 'sign-out' ? signOut : () => fixture.writer.redeemAuthorizationCode(input));
  expect([(await writer.redeemAuthorizationCode(input)).outcome, await issued()]).toEqual(['unknown-code', []]);
});

test('a sign-out also revokes a credential that appears after it has listed them', async () => {
  const lineage = session.storedId;
  const first = await user.add('sessionToken', { lineage });
  const writer = writerWith({
    killSession: async (storedId, options) => {
      if (storedId === first.storedId) await user.add('refreshToken', { lineage });
      return fixture.store.killSession(storedId, options);
    },
  });
  await writer.endSession({ ...session.sign('/v1/account/attached_client/destroy'), storedId: session.storedId });
  expect(await issued()).toEqual([]);
});

test('signing out all others reaches a device that the list of sessions omits', async () => {
  const phone = await user.add('sessionToken');
  await phone.addDevice();
  await writerWith({ sessionsOf: async () => [] }).endOtherSessions(
    session.sign('/v1/account/attached_client/destroy_others'),
  );
  expect(await phone.isRevoked()).toBe(true);
});

test('a repeated code does not complete a sign-in whose session has been revoked', async () => {
  const { account } = user;
  await signOut();
  const token = decodeToken('pendingSession', tokenOf('pendingSession', 1, account, { storedId: session.storedId }));
  expect(await completePendingSession(fixture.context, { account, token }, { request: CONTEXT, isRetry: true })).toBe(
    false,
  );
});

test('a reset link is rejected if the confirmed account has a newer password or is suspended', async () => {
  await fixture.writer.sendForgotCode({ email: user.account.email, mail: {}, request: CONTEXT });
  const { token = '', code = '' } = fixture.mails.findLast((mail) => mail.kind === 'reset-password') ?? {};
  const proof = proofOf('passwordForgotToken', token, 'POST', '/v1/password/forgot/verify_code');
  const input = { proof, code, notify: true, request: CONTEXT };
  const writer = writerWith({ confirmedAccount: async () => ({ ...user.account, generation: CREATED_AT + 1 }) });
  expect(await writer.verifyForgotCode(input)).toEqual({ outcome: 'invalid-token' });
  await user.setSecurity({ suspendedAt: CREATED_AT });
  expect(await fixture.writer.verifyForgotCode(input)).toEqual({ outcome: 'suspended' });
});

test('a session of the previous password does not stand in for the second factor', async () => {
  await user.setSecurity({ secondFactor: newSecondFactor('00', CREATED_AT) });
  const account = { ...user.account, generation: CREATED_AT - 1 };
  expect(findSecurityRejection(fixture.context, await user.read(), sessionOf(1, account))).toEqual({
    outcome: 'code-required',
  });
});

test.each([{ uid: '00'.repeat(16) }, { generation: CREATED_AT - 1 }])(
  'secrets are not taken from a stale row with %j',
  async (stale) => {
    const context = contextWith(fixture, { sealedAccountByEmail: async () => ({ ...user.account, ...stale }) });
    expect(await readAccountWithSecrets(context, user.account, CONTEXT)).toEqual(user.account);
  },
);

test('a reset neither uses nor removes a recovery key once the key or the password has been replaced', async () => {
  const security = { recoveryKey: { idHash: 'aa', data: '00', keysChangedAt: CREATED_AT } };
  await user.setSecurity(security);
  const account = await user.read();
  const replaced = { recoveryKey: { ...security.recoveryKey, idHash: 'bb' } };
  await user.setSecurity(replaced);
  const token = decodeToken('accountResetToken', tokenOf('accountResetToken', 1, account));
  const reset = { outcome: 'authorized', account, security, token } as const;
  expect(await markRecoveryKeyUsed(fixture.context, reset, { request: CONTEXT, authSalt: '00' })).toEqual({
    outcome: 'wrong-recovery-key',
  });
  await tryRemoveRecoveryKey(fixture.context, account, CONTEXT);
  await tryRemoveRecoveryKey(fixture.context, { ...(await user.read()), authSalt: '00' }, CONTEXT);
  expect(openSecurity(await user.read(), TEST_KEYRING)).toEqual(replaced);
});

test('only one of two concurrent sign-ins passes with the same code', async () => {
  await user.setSecurity({ secondFactor: newSecondFactor('00'.repeat(20), CREATED_AT) });
  const signIns = [await user.add('pendingSession'), await user.add('pendingSession')];
  const code = totpCode('A', CREATED_AT);
  const results = await Promise.all(
    signIns.map(({ sign }) =>
      fixture.writer.verifySessionCode({ ...sign('/v1/session/verify/totp'), kind: 'totp', code }),
    ),
  );
  expect(results.map(({ outcome }) => outcome).sort()).toEqual(['done', 'wrong-code']);
});
