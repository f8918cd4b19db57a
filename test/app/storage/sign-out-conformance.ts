/** Conformance suite for which credentials a sign-out revokes, tested through the API. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { storedBearerId } from '../../../app/domain/accounts/tokens.ts';
import { SESSION_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import type { AssignmentReader } from '../../../app/storage/assignment-ports.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import { until } from '../../../tools/waiting.ts';
import { type AccountsService, startAccountsService } from '../../support/accounts-service.ts';
import { tokenIdOf } from '../../support/bearer-fetch.ts';
import { bySession, NOTES, type SignedInClients, signUp, storedIdOf } from '../../support/signed-in-clients.ts';
import type { StoreBacking } from '../../support/store-fixture.ts';

type Phone = Awaited<ReturnType<SignedInClients['signInPhone']>>;
const refreshId = (token: string) => storedBearerId('refreshToken', token);

export function describeSignOut(name: string, open: () => Promise<StoreBacking>): void {
  describe(`${name}: signing out`, () => {
    let accounts: AccountsService;
    let user: SignedInClients;
    let store: AccountStore;
    /** Overrides operations of the dbwriter's store for one test. */
    let steps: Partial<AccountStore> = {};
    beforeAll(async () => {
      const backing = await open();
      ({ store } = backing);
      const intercepted = new Proxy(store, { get: (_, step) => Reflect.get(steps, step) ?? Reflect.get(store, step) });
      accounts = await startAccountsService({ backing: { ...backing, store: intercepted }, remote: true });
    });
    afterAll(() => accounts.close());
    beforeEach(async () => {
      steps = {};
      user = await signUp(accounts);
    });

    /** Runs an action just before the dbwriter next calls a store operation. */
    const interrupt = (step: 'createSession' | 'killSession', action: () => Promise<unknown>) => {
      const delayed = async (...parameters: unknown[]) => {
        steps = {};
        await action();
        return Reflect.apply(store[step], store, parameters);
      };
      steps = { [step]: delayed };
    };

    const derive = async (session: string) =>
      (await user.redeem(await user.authorize(session, { scope: SESSION_SCOPE, access_type: 'online' }))).session_token;
    const grantNotes = async (session: string) =>
      user.redeem(await user.authorize(session, { client_id: NOTES, scope: 'profile' }));
    const discard = (session: string) => user.must('/v1/session/destroy', {}, bySession(session));
    const signOutOthers = (session: string) =>
      user.must('/v1/account/attached_client/destroy_others', {}, bySession(session));

    test('a token server can tell which session or refresh token is signed out', async () => {
      const phone = await user.signInPhone();
      await discard(phone.session);
      const ids = [storedIdOf(phone.session), refreshId(phone.refresh), storedIdOf(user.owner), 'f'.repeat(64)];
      const { isSignedOut } = store as AccountStore & AssignmentReader;
      expect(await Promise.all(ids.map((id) => isSignedOut(id)))).toEqual([true, false, false, false]);
    });

    test("a phone's session and refresh tokens are one entry of the list", async () => {
      const phone = await user.signInPhone();
      await user.refreshTokenFor(phone.session);
      const ids = {
        deviceId: phone.id,
        sessionTokenId: storedIdOf(phone.session),
        refreshTokenId: refreshId(phone.refresh),
      };
      const listed = await user.list(phone.session);
      expect(listed).toHaveLength(2);
      expect(listed.filter(({ isCurrentSession }) => isCurrentSession)).toMatchObject([{ ...ids, name: 'Phone' }]);
    });

    test.each<[string, (phone: Phone) => Promise<unknown>]>([
      ['its session id', ({ session }) => user.signOut({ sessionTokenId: storedIdOf(session) })],
      ['its refresh token id', ({ refresh }) => user.signOut({ refreshTokenId: refreshId(refresh) })],
      ['its device id', ({ id }) => user.must('/v1/account/device/destroy', { id }, bySession(user.owner))],
      [
        'its own request to remove its device',
        ({ id, refresh }) => user.must('/v1/account/device/destroy', { id }, `Bearer ${refresh}`),
      ],
      [
        'session/destroy',
        ({ session }) =>
          user.must('/v1/session/destroy', { customSessionToken: tokenIdOf(session) }, bySession(user.owner)),
      ],
      [
        'its own account page',
        ({ session, refresh }) =>
          user.signOut({ sessionTokenId: storedIdOf(session), refreshTokenId: refreshId(refresh) }, session),
      ],
      ['signing out everywhere else', () => signOutOthers(user.owner)],
    ])('a phone that is signed out by %s loses all that it holds and all that it issued', async (_route, signOut) => {
      const phone = await user.signInPhone();
      const child = await derive(phone.session);
      const issued = [
        await user.refreshTokenFor(phone.session),
        (await grantNotes(phone.session)).refresh_token,
        child,
        await derive(child),
      ];
      const pending = [await user.authorize(phone.session), await user.authorize(child)];
      await signOut(phone);
      expect(await user.valid(phone.session, phone.refresh, ...issued)).toEqual(Array(6).fill(false));
      for (const code of pending) expect((await user.send('/v1/oauth/token', code)).body).toMatchObject({ errno: 172 });
      expect(await user.list()).toMatchObject([{ isCurrentSession: true }]);
    });

    test('a chain of sessions is revoked after its links were discarded, however long it is', async () => {
      const stolen = await user.login();
      let last = stolen;
      for (let depth = 0; depth < 20; depth += 1) {
        const next = await derive(last);
        await discard(last);
        last = next;
      }
      expect(await user.valid(last)).toEqual([true]);
      await user.signOut({ sessionTokenId: storedIdOf(stolen) });
      expect(await user.valid(last)).toEqual([false]);
    });

    test('signing out an issued session revokes its descendants, and leaves its issuer and other phones', async () => {
      const issuer = await user.login();
      const phone = await user.signInPhone();
      const child = await derive(issuer);
      const grandchild = await derive(child);
      await user.signOut({ sessionTokenId: storedIdOf(child) });
      expect(await user.valid(issuer, child, grandchild, phone.session, phone.refresh)).toEqual([
        true,
        false,
        false,
        true,
        true,
      ]);
    });

    test('a browser that discards its session, or its refresh token, keeps the other', async () => {
      const first = await user.signInPhone();
      const second = await user.signInPhone();
      await discard(first.session);
      await user.must('/v1/oauth/destroy', { token: second.refresh });
      expect(await user.valid(first.session, first.refresh, second.session, second.refresh)).toEqual([
        false,
        true,
        true,
        false,
      ]);
    });

    test("revoking an app's grant leaves the session that made it, even if that session signed the redemption", async () => {
      const session = await user.login();
      const granted = await user.redeem(await user.authorize(session, { client_id: NOTES, scope: 'profile' }), session);
      const entry = (await user.list()).find(({ clientId }) => clientId === NOTES);
      expect(entry).toMatchObject({ name: 'Notes', sessionTokenId: null });
      await user.signOut({ ...entry });
      expect(await user.valid(granted.refresh_token, granted.access_token, session)).toEqual([false, false, true]);
    });

    test('credentials that an older release stored stay valid, and are listed and revoked one by one', async () => {
      steps.createSession = ({ lineage, origin, ...unlinked }, options) => store.createSession(unlinked, options);
      const phone = await user.signInPhone();
      expect(await user.list()).toHaveLength(3);
      await user.signOut({ sessionTokenId: storedIdOf(phone.session) });
      expect(await user.valid(phone.session, phone.refresh)).toEqual([false, true]);
      await signOutOthers(user.owner);
      expect(await user.valid(phone.refresh)).toEqual([false]);
    });

    test('signing out everywhere else on a phone keeps the phone, and notifies the removed devices', async () => {
      const phone = await user.signInPhone();
      const second = await user.signInPhone();
      const third = await user.signInPhone();
      const app = await grantNotes(phone.session);
      await signOutOthers(phone.session);
      expect(await user.valid(phone.session, phone.refresh)).toEqual([true, true]);
      expect(await user.valid(user.owner, second.refresh, third.session, app.refresh_token)).toEqual(
        Array(4).fill(false),
      );
      const isNotified = (id: string) =>
        accounts.pushed.some(({ devices, payload }) => payload?.includes(id) && devices.some((one) => one.id === id));
      await until('both notices', () => isNotified(second.id) && isNotified(third.id));
    });

    test('an additional device that a session registers is listed separately', async () => {
      const phone = await user.signInPhone();
      accounts.fixture.clock.now += 1;
      const further = await user.refreshTokenFor(phone.session);
      await user.register(`Bearer ${further}`, 'Further');
      expect((await user.list()).map(({ name }) => name).sort()).toEqual(['Further', 'Phone', null]);
      await signOutOthers(phone.session);
      expect(await user.valid(phone.refresh, further)).toEqual([true, false]);
    });

    test('a client that removes its additional device stays signed in', async () => {
      const phone = await user.signInPhone();
      const further = await user.refreshTokenFor(phone.session);
      const id = await user.register(`Bearer ${further}`, 'Further');
      await user.must('/v1/account/device/destroy', { id }, `Bearer ${phone.refresh}`);
      expect(await user.valid(phone.session, phone.refresh, further)).toEqual([true, true, false]);
    });

    test('a session cannot escape the removal of its device by moving it to a session that it issued', async () => {
      const stolen = await user.login();
      const id = await user.register(bySession(stolen), 'Laptop');
      const decoy = await derive(stolen);
      const moved = await user.send('/v1/account/device', { id, name: 'Laptop' }, bySession(decoy));
      await user.must('/v1/account/device/destroy', { id }, bySession(user.owner));
      expect(await user.valid(stolen, decoy)).toEqual([false, false]);
      expect(moved.body).toMatchObject({ errno: 123 });
    });

    test('a removal of a device that fails halfway can be repeated', async () => {
      const phone = await user.signInPhone();
      const remove = () => user.send('/v1/account/device/destroy', { id: phone.id }, bySession(user.owner));
      steps.sessionsOf = () => Promise.reject(new StoreUnavailable('timed out', { outcomeUnknown: false }));
      expect((await remove()).status).toBe(503);
      steps = {};
      expect((await remove()).status).toBe(200);
      expect(await user.valid(phone.session, phone.refresh)).toEqual([false, false]);
    });

    test('an access token that came with a session and no refresh token is revoked with that session', async () => {
      const code = await user.authorize(user.owner, { scope: `profile ${SESSION_SCOPE}`, access_type: 'online' });
      const granted = await user.redeem(code);
      expect(await user.valid(granted.access_token)).toEqual([true]);
      await user.signOut({ sessionTokenId: storedIdOf(granted.session_token) });
      expect(await user.valid(granted.access_token)).toEqual([false]);
    });

    test.each(['session', 'code'])(
      'a sign-out between the check of a %s and the write of its refresh token wins',
      async (grant) => {
        const stolen = await user.login();
        const body = grant === 'code' ? await user.authorize(stolen) : user.offline;
        interrupt('createSession', () => user.signOut({ sessionTokenId: storedIdOf(stolen) }));
        expect((await user.send('/v1/oauth/token', body, bySession(stolen))).body).not.toHaveProperty('refresh_token');
        expect(await user.list()).toHaveLength(1);
      },
    );

    test('a session that is issued between the list and the revocations of a sign-out is revoked too', async () => {
      const stolen = await user.login();
      const child = await derive(stolen);
      let late = '';
      interrupt('killSession', async () => {
        interrupt('killSession', async () => {
          late = await derive(child);
        });
      });
      await user.signOut({ sessionTokenId: storedIdOf(stolen) });
      expect([late.length, await user.valid(late)]).toEqual([64, [false]]);
    });

    test('an access token lives as long as the refresh token that came with it', async () => {
      const session = await user.login();
      const grants = [
        await user.redeem(await user.authorize(session), session),
        await user.redeem(user.offline, session),
      ];
      await discard(session);
      for (const { access_token: access, refresh_token: token } of grants) {
        expect(await user.valid(access)).toEqual([true]);
        await user.must('/v1/oauth/destroy', { token });
        expect(await user.valid(access)).toEqual([false]);
      }
    });

    test.each([true, false])(
      'a code that is redeemed twice revokes what it gave (signed by its session: %s)',
      async (isSigned) => {
        const code = await user.authorize(user.owner, { scope: `profile ${SESSION_SCOPE}` });
        const granted = await user.redeem(code, isSigned ? user.owner : undefined);
        const tokens = [granted.access_token, granted.refresh_token, granted.session_token, user.owner];
        expect((await user.send('/v1/token', { ...code, code_verifier: 'w'.repeat(43) })).body).toMatchObject({
          errno: 172,
        });
        expect(await user.valid(...tokens)).toEqual([true, true, true, true]);
        expect((await user.send('/v1/token', code)).body).toMatchObject({ errno: 172 });
        expect(await user.valid(...tokens)).toEqual([false, false, false, true]);
      },
    );

    test('concurrent redemptions of a code leave no valid token', async () => {
      const code = await user.authorize(user.owner);
      const responses = await Promise.all([1, 2, 3].map(() => user.send('/v1/token', code)));
      expect(responses.map(({ status }) => status).sort()).toEqual([200, 400, 400]);
      const issued = responses.flatMap(({ body }) => [body['access_token'] ?? [], body['refresh_token'] ?? []].flat());
      expect(await user.valid(...issued)).toEqual([false, false]);
      expect(await user.list()).toHaveLength(1);
    });
  });
}
