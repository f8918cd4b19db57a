/** The bounds on an account's credentials and on its devices' messages, through the API, on any store. */

import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { CREDENTIALS_MAX, SESSIONS_MAX } from '../../../app/storage/account-limits.ts';
import type { SessionRecord } from '../../../app/storage/records.ts';
import { type AccountsService, startAccountsService } from '../../support/accounts-service.ts';
import { bearer } from '../../support/bearer-fetch.ts';
import {
  AUTH_PW,
  bySession,
  NOTES,
  type SignedInClients,
  signUp,
  storedIdOf,
} from '../../support/signed-in-clients.ts';
import { CONTEXT, SESSION_IDLE_MS, type StoreBacking } from '../../support/store-fixture.ts';

export function describeAccountLimits(name: string, open: () => Promise<StoreBacking>): void {
  describe(`${name}: the limits of one account`, () => {
    let accounts: AccountsService;
    let user: SignedInClients;
    beforeAll(async () => {
      accounts = await startAccountsService({ backing: await open() });
    });
    afterAll(() => accounts.close());
    beforeEach(async () => {
      user = await signUp(accounts);
    });

    const stored = () => accounts.fixture.store.sessionsOf(user);
    /** Stores sessions as a release without limits did, each newer than the one before. @returns their stored ids */
    const addSessions = async (count: number, changes: Partial<SessionRecord> = {}): Promise<readonly string[]> => {
      const { store, clock } = accounts.fixture;
      const model = (await store.sessionWithAccount(storedIdOf(user.owner), CONTEXT))?.token as SessionRecord;
      const ids = Array.from({ length: count }, () => randomBytes(32).toString('hex'));
      for (const storedId of ids) {
        clock.now += 1;
        const session = {
          ...model,
          storedId,
          deviceId: null,
          createdAt: clock.now,
          lastAccessAt: clock.now,
          ...changes,
        };
        await store.createSession(session, { normalizedEmail: user.email, events: [] });
      }
      return ids;
    };

    test('a session that keeps issuing tokens stays listed, and replaces only its own oldest', async () => {
      const phone = await user.signInPhone();
      const app = await user.redeem(await user.authorize(phone.session, { client_id: NOTES, scope: 'profile' }));
      const tokens: string[] = [];
      for (let count = 0; count < 110; count += 1) {
        // Slower than the rate limit of grants.
        accounts.fixture.clock.now += 20_000;
        tokens.push(await user.refreshTokenFor(phone.session));
      }
      expect(await user.valid(...tokens)).toEqual([...Array(12).fill(false), ...Array(98).fill(true)]);
      expect(await user.valid(user.owner, phone.session, phone.refresh, app.refresh_token)).toEqual(
        Array(4).fill(true),
      );
      expect((await user.list()).map(({ sessionTokenId }) => sessionTokenId)).toContain(storedIdOf(phone.session));
    });

    test('in a full account a phone can sign in: it replaces the least recently used sessions, and no device', async () => {
      await user.register(bySession(user.owner), 'Laptop');
      const old = await user.signInPhone('Old');
      const ids = await addSessions(CREDENTIALS_MAX - 3);
      const phone = await user.signInPhone();
      expect(await user.valid(user.owner, old.session, old.refresh, phone.session, phone.refresh)).toEqual(
        Array(5).fill(true),
      );
      expect(await stored()).toHaveLength(CREDENTIALS_MAX);
      const listed = new Set((await user.list()).map(({ sessionTokenId }) => sessionTokenId));
      expect(ids.filter((id) => !listed.has(id))).toEqual(ids.slice(0, 2));
    });

    test('expired sessions make room before any live one', async () => {
      await addSessions(CREDENTIALS_MAX, { lastAccessAt: accounts.fixture.clock.now - SESSION_IDLE_MS - 1 });
      await user.login();
      expect(await user.list()).toHaveLength(2);
      expect((await stored()).length).toBeLessThan(CREDENTIALS_MAX);
    });

    test('in an account with more sessions than the list holds, the owner can sign in and sign all others out', async () => {
      const hidden = await user.login();
      await addSessions(SESSIONS_MAX + 10);
      const session = await user.login();
      await user.must('/v1/account/attached_client/destroy_others', {}, bySession(session));
      expect(await user.valid(hidden, session)).toEqual([false, true]);
      expect(await stored()).toHaveLength(1);
    });

    const message = (target: string, text = '') =>
      user.send(
        '/v1/account/devices/invoke_command',
        { target, command: 'open', payload: { text } },
        bySession(user.owner),
      );

    test.each([
      ['8,000,000 characters', { characters: 125_000, devices: 6, accepted: 64 }],
      ['1,000 messages', { characters: 0, devices: 11, accepted: 1000 }],
    ])(
      'at most %s wait for all devices together, and removing a device frees its share',
      async (_quota, quota) => {
        const ids: string[] = [];
        while (ids.length < quota.devices) ids.push(await user.register(bySession(await user.login()), 'Phone'));
        const send = (number: number) => message(ids[number % ids.length] ?? '', 'x'.repeat(quota.characters));
        const waiting = {
          uid: user.uid,
          command: 'open',
          payload: 'x'.repeat(quota.characters),
          sender: null,
          createdAt: accounts.fixture.clock.now,
        };
        for (let number = 1; number < quota.accepted; number += 1)
          await accounts.fixture.store.addDeviceCommand({ ...waiting, deviceId: ids[number % ids.length] ?? '' });
        expect((await send(0)).status).toBe(200);
        expect((await send(1)).body).toMatchObject({ errno: 125 });
        await user.must('/v1/account/device/destroy', { id: ids[0] }, bySession(user.owner));
        expect((await send(1)).status).toBe(200);
      },
      120_000,
    );

    const changePassword = async () => {
      const start = { email: user.email, oldAuthPW: AUTH_PW };
      const { passwordChangeToken } = await user.must<'passwordChangeToken'>('/v1/password/change/start', start);
      const { authorization } = bearer('passwordChangeToken', passwordChangeToken);
      await user.must(
        '/v1/password/change/finish',
        { authPW: 'cd'.repeat(32), wrapKb: 'ef'.repeat(32) },
        authorization,
      );
    };

    test.each<[string, (phone: { readonly id: string; readonly session: string }) => Promise<unknown>]>([
      ['it is removed', ({ id }) => user.must('/v1/account/device/destroy', { id }, bySession(user.owner))],
      ['it is signed out', ({ session }) => user.signOut({ sessionTokenId: storedIdOf(session) })],
      ['the password changes', changePassword],
      ['the account is deleted', () => user.must('/v1/account/destroy', { email: user.email, authPW: AUTH_PW })],
    ])("a device's messages are deleted when %s", async (_event, remove) => {
      const phone = await user.signInPhone();
      const waiting = () => accounts.fixture.store.deviceCommands({ uid: user.uid, id: phone.id });
      await message(phone.id);
      expect(await waiting()).toHaveLength(1);
      await remove(phone);
      expect(await waiting()).toEqual([]);
    });
  });
}
