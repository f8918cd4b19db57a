/** Tests the dbwriter's own checks of grants and sign-outs, without a webhead in front of it. */

import { hash } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import type { CommandInput } from '../../../../app/dbwriter-protocol/table.ts';
import { ANDROID_ID, IOS_ID, SESSION_SCOPE, SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { type SeededCredential, type SeededUser, seedUser } from '../../../support/seeded-user.ts';
import { CONTEXT, openStoreFixture, SESSION_IDLE_MS, type StoreFixture } from '../../../support/store-fixture.ts';

let fixture: StoreFixture;
let user: SeededUser;
let other: SeededUser;
let session: SeededCredential;
beforeAll(async () => {
  fixture = await openStoreFixture();
});
beforeEach(async () => {
  user = await seedUser(fixture);
  other = await seedUser(fixture);
  session = await user.add('sessionToken');
});
afterAll(() => fixture.close());

describe('an authorization code', () => {
  /** @returns a function that redeems the new code */
  async function authorize({ issuer = session, scope = 'profile', isOffline = true } = {}) {
    const codeVerifier = 'v'.repeat(43);
    const grant = { clientId: ANDROID_ID, scope, isOffline, codeChallenge: hash('sha256', codeVerifier, 'base64url') };
    const created = await fixture.writer.createAuthorizationCode({ ...issuer.sign('/v1/authorization'), grant });
    if (created.outcome !== 'created') throw new Error(created.outcome);
    const input = { code: created.code, clientId: ANDROID_ID, codeVerifier, request: CONTEXT };
    return async (changes: Partial<CommandInput<'redeemAuthorizationCode'>> = {}) =>
      (await fixture.writer.redeemAuthorizationCode({ ...input, ...changes })).outcome;
  }
  const issued = async () =>
    (await fixture.store.sessionsOf(user.account)).filter(({ lineage }) => lineage !== undefined);

  test('is neither redeemed nor used up with another verifier, client or account', async () => {
    const redeem = await authorize();
    expect(await redeem({ codeVerifier: 'w'.repeat(43) })).toBe('wrong-verifier');
    expect(await redeem({ clientId: IOS_ID })).toBe('wrong-client');
    expect(await redeem({ uid: other.account.uid })).toBe('unknown-code');
    expect(await issued()).toEqual([]);
    expect(await redeem({ uid: user.account.uid })).toBe('redeemed');
  });

  test('expires after exactly ten minutes', async () => {
    const redeemFirst = await authorize();
    const redeemSecond = await authorize();
    fixture.clock.now += 599_999;
    expect(await redeemFirst()).toBe('redeemed');
    fixture.clock.now += 1;
    expect(await redeemSecond()).toBe('unknown-code');
  });

  test.each([true, false])('expires when its session is revoked or idle (offline: %s)', async (isOffline) => {
    const issuer = await user.add('sessionToken', { lastAccessAt: fixture.clock.now - SESSION_IDLE_MS });
    const redeemIdle = await authorize({ issuer, isOffline });
    const redeemRevoked = await authorize({ isOffline });
    await fixture.writer.destroySession(session.sign('/v1/session/destroy'));
    fixture.clock.now += 1;
    expect([await redeemIdle(), await redeemRevoked()]).toEqual(['unknown-code', 'unknown-code']);
  });

  test.each([true, false])(
    'revokes only its own tokens on a replay with the verifier (holds the session: %s)',
    async (holdsSession) => {
      const redeem = await authorize();
      const redeemOther = await authorize({ scope: SYNC_SCOPE });
      await redeem({ holdsSession });
      await redeemOther({ holdsSession });
      expect(await redeem({ codeVerifier: 'w'.repeat(43) })).toBe('unknown-code');
      expect(await redeem({ clientId: IOS_ID })).toBe('unknown-code');
      expect(await issued()).toHaveLength(2);
      expect(await redeem()).toBe('unknown-code');
      expect(await issued()).toMatchObject([{ scope: SYNC_SCOPE }]);
      expect(await session.isRevoked()).toBe(false);
    },
  );

  test('for online access issues a session only for that scope, dated at the sign-in', async () => {
    const issuer = await user.add('sessionToken', { createdAt: 1_600_000_000_000 });
    await (await authorize({ issuer, isOffline: false, scope: SYNC_SCOPE }))();
    expect(await issued()).toEqual([]);
    await (await authorize({ issuer, isOffline: false, scope: SESSION_SCOPE }))();
    expect(await issued()).toMatchObject([{ clientId: null, createdAt: 1_600_000_000_000 }]);
  });
});

test.each(['sessionToken', 'refreshToken'] as const)(
  "no command reaches another account's %s or its device",
  async (kind) => {
    const { writer, store } = fixture;
    const { sign } = session;
    const foreign = await other.add(kind);
    const id = await foreign.addDevice();
    const devices = await store.devicesOf(other.account);
    const message = { target: id, command: 'open', payload: '{}' };
    const results = [
      await writer.endSession({ ...sign('/v1/account/attached_client/destroy'), storedId: foreign.storedId }),
      await writer.destroySession({ ...sign('/v1/session/destroy'), otherTokenId: foreign.id }),
      await writer.putDevice({ ...sign('/v1/account/device'), device: { id, name: 'Renamed' } }),
      await writer.sendDeviceCommand({ ...sign('/v1/account/devices/invoke_command'), ...message }),
      await writer.destroyDevice({ ...sign('/v1/account/device/destroy'), id }),
      await writer.endOtherSessions(sign('/v1/account/attached_client/destroy_others')),
    ];
    expect(results.map(({ outcome }) => outcome)).toEqual([
      'unknown-session',
      'invalid-token',
      'unknown-device',
      'unknown-device',
      'unknown-device',
      'ended',
    ]);
    expect(await foreign.isRevoked()).toBe(false);
    expect(await store.devicesOf(other.account)).toEqual(devices);
  },
);

test('a pending or short-lived session cannot sign out another session', async () => {
  for (const { sign } of [
    await user.add('pendingSession'),
    await user.add('sessionToken', { origin: 'phone_pairing' }),
    await user.add('sessionToken', { origin: 'password_history' }),
  ]) {
    const { outcome } = await fixture.writer.destroySession({
      ...sign('/v1/session/destroy'),
      otherTokenId: session.id,
    });
    expect([outcome, await session.isRevoked()]).toEqual(['invalid-token', false]);
  }
});

test('signing out the other clients spares a session of a newer password', async () => {
  const current = await user.add('sessionToken');
  const newer = await user.add('sessionToken', { generation: user.account.generation + 1 });
  await fixture.writer.endOtherSessions(session.sign('/v1/account/attached_client/destroy_others'));
  expect([await current.isRevoked(), await newer.isRevoked(), await session.isRevoked()]).toEqual([true, false, false]);
});

test('a refresh token is destroyed once, and only if it belongs to a client', async () => {
  const destroy = async ({ token }: SeededCredential) =>
    (await fixture.writer.destroyRefreshToken({ token, request: CONTEXT })).outcome;
  const refresh = await user.add('refreshToken');
  expect([await destroy(refresh), await destroy(refresh)]).toEqual(['destroyed', 'unknown-token']);
  expect(await destroy(await user.add('refreshToken', { clientId: null }))).toBe('unknown-token');
});

test.each([
  ['profile', null],
  [SYNC_SCOPE, ANDROID_ID],
])(
  'after a grant of %s, the device from before a password change belongs to the client %s',
  async (scope, clientId) => {
    const { sign, addDevice } = await user.add('sessionToken', { origin: 'password-change' });
    await addDevice();
    await fixture.writer.createRefreshToken({ ...sign('/v1/token'), clientId: ANDROID_ID, scope });
    expect(await fixture.store.devicesOf(user.account)).toMatchObject([{ session: { clientId } }]);
  },
);
