/** Tests which rows a SQL store prunes, when, and in what batch size. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { HOUR_MS } from '../../../../app/platform/durations.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import {
  CONTEXT,
  openStoreFixture,
  proofOf,
  SESSION_IDLE_MS,
  type StoreBacking,
  stretched,
} from '../../../support/store-fixture.ts';
import { accountOf, CREATED_AT, deviceOf, eventOf, REQUESTER, sessionOf, tokenOf } from '../records.ts';

const KEEP = { sessionIdleMs: 1000, deadRowsRetentionMs: 500, eventsRetentionMs: HOUR_MS, rowsMax: 100 };

export function describePruning(name: string, open: () => Promise<StoreBacking>): void {
  describe(`${name}: pruning`, () => {
    let backing: StoreBacking;
    let store: AccountStore;
    let account: ReturnType<typeof accountOf>;
    let noEvents: { normalizedEmail: string; events: [] };
    beforeEach(async () => {
      backing = await open();
      ({ store } = backing);
      account = accountOf(1);
      noEvents = { normalizedEmail: account.normalizedEmail, events: [] };
      await store.createAccount(account, { replacesUid: undefined, events: [] });
    });
    afterEach(() => backing.close());

    const pruned = (now: number, rowsMax = 100) => store.prune({ ...KEEP, now, rowsMax });
    const emitLogin = (at: number) =>
      store.createSession(sessionOf(at - CREATED_AT + 1000, account), {
        ...noEvents,
        events: [eventOf('login', account, at)],
      });

    test('revokes idle sessions, except those with a device or already revoked', async () => {
      const idle = sessionOf(1, account);
      const used = sessionOf(2, account, { lastAccessAt: CREATED_AT + 1 });
      const held = sessionOf(3, account);
      const dead = sessionOf(4, account, { deadAt: CREATED_AT + 1001 });
      for (const session of [idle, used, held, dead]) await store.createSession(session, noEvents);
      await store.registerDevice(deviceOf(3, held));
      expect(await pruned(CREATED_AT + 1001)).toBe(1);
      const deadAt = await Promise.all(
        [idle, used, held, dead].map(
          async ({ storedId }) => (await store.sessionWithAccount(storedId, REQUESTER))?.token.deadAt,
        ),
      );
      expect(deadAt).toEqual([CREATED_AT + 1001, null, null, CREATED_AT + 1001]);
    });

    test('removes revoked sessions, tokens and deleted accounts after the retention period', async () => {
      const gone = accountOf(2);
      await store.createAccount(gone, { replacesUid: undefined, events: [] });
      const session = sessionOf(1, gone);
      await store.createSession(session, { normalizedEmail: gone.normalizedEmail, events: [] });
      await store.createOneTimeToken(tokenOf('keyFetchToken', 1, gone), gone);
      await store.deleteAccount(gone, { deadAt: CREATED_AT, onlyUnverified: false, events: [] });
      expect(await pruned(CREATED_AT + 500)).toBe(0);
      expect(await pruned(CREATED_AT + 501)).toBe(3);
      expect(await store.sessionWithAccount(session.storedId, REQUESTER)).toBeUndefined();
      expect(await store.accountByUid(account.uid, REQUESTER)).toMatchObject({ uid: account.uid });
    });

    test('removes unused tokens after their lifetime, and key fetch tokens after the idle timeout', async () => {
      const steps = [
        { lifetimeMs: 1000, tokens: [tokenOf('keyFetchToken', 1, account)] },
        { lifetimeMs: 600_000, tokens: [tokenOf('authorizationCode', 2, account)] },
        {
          lifetimeMs: 900_000,
          tokens: [
            tokenOf('passwordChangeToken', 3, account),
            tokenOf('accountResetToken', 4, account),
            tokenOf('pendingSession', 5, account),
          ],
        },
        { lifetimeMs: 3_600_000, tokens: [tokenOf('passwordForgotToken', 6, account)] },
      ];
      for (const token of steps.flatMap(({ tokens }) => tokens)) await store.createOneTimeToken(token, account);
      for (const { lifetimeMs, tokens } of steps) {
        expect(await pruned(CREATED_AT + lifetimeMs + 500)).toBe(0);
        expect(await pruned(CREATED_AT + lifetimeMs + 501)).toBe(tokens.length);
        for (const { kind, storedId } of tokens)
          expect(await store.oneTimeTokenWithAccount(kind, storedId, REQUESTER)).toBeUndefined();
      }
    });

    test('removes device messages only after 30 days', async () => {
      const device = { uid: account.uid, id: 'd0'.repeat(16) };
      const message = { uid: account.uid, deviceId: device.id, command: 'open', payload: '{}', sender: null };
      for (const createdAt of [CREATED_AT, CREATED_AT + 1]) await store.addDeviceCommand({ ...message, createdAt });
      expect(await pruned(CREATED_AT + 30 * 24 * HOUR_MS)).toBe(0);
      expect(await pruned(CREATED_AT + 30 * 24 * HOUR_MS + 1)).toBe(1);
      expect((await store.deviceCommands(device)).map(({ createdAt }) => createdAt)).toEqual([CREATED_AT + 1]);
    });

    test('removes only expired counters and old events', async () => {
      const counted = { hits: 1, windowStartedAt: CREATED_AT, blockedUntil: 0, expiresAt: CREATED_AT + 100 };
      await store.changeLimit('a', { now: CREATED_AT, change: () => counted });
      expect(await pruned(CREATED_AT + 100)).toBe(0);
      await emitLogin(CREATED_AT);
      await emitLogin(CREATED_AT + 3 * HOUR_MS);
      expect(await store.prune({ ...KEEP, sessionIdleMs: 9 * HOUR_MS, now: CREATED_AT + 3 * HOUR_MS })).toBe(2);
      expect((await store.eventsAfter(undefined, 10)).map(({ at }) => at)).toEqual([CREATED_AT + 3 * HOUR_MS]);
    });

    test('removes at most rowsMax rows per call, and fewer in the last batch', async () => {
      for (let number = 0; number < 7; number += 1) {
        await store.createSession(sessionOf(number, account, { deadAt: CREATED_AT }), noEvents);
      }
      expect([
        await pruned(CREATED_AT + 501, 3),
        await pruned(CREATED_AT + 501, 3),
        await pruned(CREATED_AT + 501, 3),
      ]).toEqual([3, 3, 1]);
      expect(await pruned(CREATED_AT + 501, 3)).toBe(0);
    });

    test('prunes in bounded batches without touching live data', async () => {
      const fixture = await openStoreFixture({ backing: await open() });
      const { writer, reader, clock } = fixture;
      const create = async (email: string) => {
        const password = await stretched('secret');
        const input = { email, password, preVerified: true, wantsKeys: true, mail: {}, request: CONTEXT };
        const created = await writer.createAccount(input);
        if (created.outcome !== 'created') throw new Error(created.outcome);
        return created.session;
      };
      const { sessionToken } = await create('somebody@example.org');
      for (let index = 0; index < 6; index += 1) await create(`idle${index}@example.org`);
      const proof = proofOf('sessionToken', sessionToken, 'POST', '/v1/account/device');
      await writer.putDevice({ proof, device: { name: 'one', type: 'desktop' }, request: CONTEXT });
      const keep = {
        sessionIdleMs: SESSION_IDLE_MS,
        deadRowsRetentionMs: 1000,
        eventsRetentionMs: HOUR_MS,
        rowsMax: 5,
      };
      const batches: number[] = [];
      clock.now += SESSION_IDLE_MS + 2 * HOUR_MS;
      do batches.push(await fixture.store.prune({ ...keep, now: clock.now }));
      while (batches.at(-1) === 5);
      clock.now += 10_000;
      do batches.push(await fixture.store.prune({ ...keep, now: clock.now }));
      while (batches.at(-1) === 5);
      expect(Math.max(...batches)).toBeLessThanOrEqual(5);
      expect(await fixture.store.prune({ ...keep, now: clock.now })).toBe(0);
      const touch = proofOf('sessionToken', sessionToken, 'GET', '/v1/recovery_email/status');
      expect((await writer.touchSession({ proof: touch, request: CONTEXT })).outcome).toBe('touched');
      expect(await reader.accountByEmail('idle3@example.org', CONTEXT)).toMatchObject({ email: 'idle3@example.org' });
      expect(await fixture.store.eventsAfter(undefined, 10)).toEqual([]);
      await fixture.close();
    });
  });
}
