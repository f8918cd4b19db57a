/** Store-level conformance suite for sessions, one-time tokens, devices, rate limits and events. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { DEVICES_MAX, SESSIONS_MAX } from '../../../app/storage/account-limits.ts';
import { liveOneTimeToken, liveSession } from '../../../app/storage/live-tokens.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { SealedAccountRecord } from '../../../app/storage/records.ts';
import {
  accountOf,
  CREATED_AT,
  deviceOf,
  eventOf,
  freshRecords,
  hexOf,
  limitKeyOf,
  REQUESTER,
  sessionOf,
  tokenOf,
} from './records.ts';
import { countOutcomes, type OpenedStore, RACERS, racing } from './store-conformance.ts';
import { type SuiteOptions, sequentialTest } from './suite.ts';

export function describeTokenOperations(
  name: string,
  open: () => Promise<OpenedStore>,
  options: SuiteOptions = {},
): void {
  const it = sequentialTest(options);
  describe(`${name}: tokens and devices`, () => {
    let opened: OpenedStore;
    let store: AccountStore;
    let account: SealedAccountRecord;
    beforeEach(async () => {
      freshRecords();
      account = accountOf(1);
      opened = await open();
      ({ store } = opened);
      await store.createAccount(account, { replacesUid: undefined, events: [] });
    });
    afterEach(() => opened.close());

    const isLive = async (storedId: string, now = CREATED_AT) =>
      liveSession(await store.sessionWithAccount(storedId, REQUESTER), { now, maxIdleMs: 1000 }) !== undefined;
    const createSession = async (number: number, changes = {}) => {
      const session = sessionOf(number, account, changes);
      await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
      return session;
    };
    const createDevice = async (number: number) => {
      const device = deviceOf(number, await createSession(number));
      expect(await store.registerDevice(device)).toEqual({ outcome: 'registered' });
      return device;
    };
    const revocation = { deadAt: CREATED_AT + 1 };

    it('reads a session with its account', async () => {
      const session = await createSession(1);
      const { sealedSecrets, sealedEmailCode, sealedUnlockCode, ...readable } = account;
      expect(await store.sessionWithAccount(session.storedId, REQUESTER)).toEqual({
        token: session,
        account: readable,
      });
      expect(await store.sessionWithAccount(hexOf(0xb0, 2, 32), REQUESTER)).toBeUndefined();
    });

    it('a touch never moves lastAccessAt backwards', async () => {
      const { storedId } = await createSession(1);
      await store.touchSession(storedId, { lastAccessAt: CREATED_AT + 9, userAgent: null });
      await store.touchSession(storedId, { lastAccessAt: CREATED_AT + 8, userAgent: 'late' });
      const { token } = (await store.sessionWithAccount(storedId, REQUESTER)) ?? {};
      expect(token).toMatchObject({ lastAccessAt: CREATED_AT + 9, userAgent: null });
    });

    it('a touch without syncedAt keeps the stored value', async () => {
      const { storedId } = await createSession(1);
      await store.touchSession(storedId, { lastAccessAt: CREATED_AT + 1, userAgent: null, syncedAt: CREATED_AT + 1 });
      await store.touchSession(storedId, { lastAccessAt: CREATED_AT + 2, userAgent: null });
      const [session] = await store.sessionsOf(account);
      expect(session).toMatchObject({ lastAccessAt: CREATED_AT + 2, syncedAt: CREATED_AT + 1 });
    });

    test('revoking a session is permanent and idempotent, and destroys its device', async () => {
      const { sessionStoredId: storedId } = await createDevice(1);
      await racing(() => store.killSession(storedId, revocation));
      await store.touchSession(storedId, { lastAccessAt: CREATED_AT + 9, userAgent: 'late' });
      expect((await store.sessionWithAccount(storedId, REQUESTER))?.token).toMatchObject({
        ...revocation,
        lastAccessAt: CREATED_AT,
      });
      expect(await store.devicesOf(account)).toEqual([]);
    });

    it('lists live sessions and refresh tokens, newest first', async () => {
      const stranger = accountOf(2);
      await store.createAccount(stranger, { replacesUid: undefined, events: [] });
      await store.createSession(sessionOf(9, stranger), { normalizedEmail: stranger.normalizedEmail, events: [] });
      const old = await createSession(1);
      const dead = await createSession(2, { createdAt: CREATED_AT + 1 });
      const refresh = await createSession(3, {
        createdAt: CREATED_AT + 2,
        clientId: '5882386c6d801776',
        scope: 'profile',
      });
      await store.killSession(dead.storedId, revocation);
      await store.touchSession(old.storedId, { lastAccessAt: CREATED_AT + 9, userAgent: 'later' });
      expect(await store.sessionsOf(account)).toEqual([
        refresh,
        { ...old, lastAccessAt: CREATED_AT + 9, userAgent: 'later' },
      ]);
    });

    it('lists the newest SESSIONS_MAX sessions, not counting revoked ones', async () => {
      for (let number = 0; number < SESSIONS_MAX + RACERS; number += RACERS)
        await racing((index) => createSession(number + index, { createdAt: CREATED_AT + number + index }));
      const newest = sessionOf(SESSIONS_MAX + RACERS - 1, account);
      await store.killSession(newest.storedId, revocation);
      const listed = (await store.sessionsOf(account)).map(({ createdAt }) => createdAt - CREATED_AT);
      expect(listed).toEqual(Array.from({ length: SESSIONS_MAX }, (_, index) => SESSIONS_MAX + RACERS - 2 - index));
    });

    test.each(['keyFetchToken', 'passwordChangeToken', 'passwordForgotToken', 'accountResetToken'] as const)(
      'exactly one concurrent caller consumes a %s, and only with the correct kind',
      async (kind) => {
        const token = tokenOf(kind, 1, account);
        await store.createOneTimeToken(token, account);
        const found = await store.oneTimeTokenWithAccount(kind, token.storedId, REQUESTER);
        expect(found).toMatchObject({ token, account: { uid: account.uid } });
        const other = kind === 'keyFetchToken' ? 'accountResetToken' : 'keyFetchToken';
        expect(await store.oneTimeTokenWithAccount(other, token.storedId, REQUESTER)).toBeUndefined();
        expect(await store.takeOneTimeToken(other, token.storedId, revocation)).toBe(false);
        const taken = await racing(() => store.takeOneTimeToken(kind, token.storedId, revocation));
        expect(taken.filter(Boolean)).toHaveLength(1);
        expect((await store.oneTimeTokenWithAccount(kind, token.storedId, REQUESTER))?.token).toMatchObject(revocation);
      },
    );

    test.each(['passwordChangeToken', 'accountResetToken'] as const)(
      'exactly one concurrently created %s stays valid',
      async (kind) => {
        await racing((index) => store.createOneTimeToken(tokenOf(kind, index, account), account));
        const live = await racing(async (index) =>
          liveOneTimeToken(
            await store.oneTimeTokenWithAccount(kind, tokenOf(kind, index, account).storedId, REQUESTER),
            {
              now: CREATED_AT,
            },
          ),
        );
        expect(live.filter((found) => found !== undefined)).toHaveLength(1);
      },
    );

    it('tokens of different kinds or accounts coexist, as do key fetch and password forgot tokens', async () => {
      const stranger = accountOf(2);
      await store.createAccount(stranger, { replacesUid: undefined, events: [] });
      const tokens = [
        tokenOf('passwordChangeToken', 1, account),
        tokenOf('accountResetToken', 2, account),
        tokenOf('passwordChangeToken', 3, stranger),
        tokenOf('keyFetchToken', 4, account),
        tokenOf('keyFetchToken', 5, account),
        tokenOf('passwordForgotToken', 6, account),
        tokenOf('passwordForgotToken', 7, account),
      ];
      for (const token of tokens) {
        await store.createOneTimeToken(token, token.uid === stranger.uid ? stranger : account);
      }
      for (const { kind, storedId } of tokens)
        expect(await store.takeOneTimeToken(kind, storedId, revocation)).toBe(true);
    });

    test('each concurrent wrong guess spends one try, and the token stays valid', async () => {
      const { kind, storedId } = tokenOf('passwordForgotToken', 1, account);
      await store.createOneTimeToken(tokenOf('passwordForgotToken', 1, account), account);
      const results = await racing(() => store.spendTry(storedId));
      expect(countOutcomes(results.map((result) => String(result?.triesLeft)))).toEqual({
        2: 1,
        1: 1,
        0: RACERS - 2,
      });
      expect(await store.takeOneTimeToken(kind, storedId, revocation)).toBe(true);
    });

    it('spendTry returns undefined for a used or unknown token', async () => {
      const { kind, storedId } = tokenOf('passwordForgotToken', 1, account);
      expect(await store.spendTry(storedId)).toBeUndefined();
      await store.createOneTimeToken(tokenOf('passwordForgotToken', 1, account), account);
      expect(await store.takeOneTimeToken(kind, storedId, revocation)).toBe(true);
      expect(await store.spendTry(storedId)).toBeUndefined();
    });

    test("exactly one concurrent registration succeeds, and the others get the winner's id", async () => {
      const session = await createSession(1);
      const results = await racing((index) => store.registerDevice(deviceOf(index, session)));
      const winner = deviceOf(
        results.findIndex(({ outcome }) => outcome === 'registered'),
        session,
      );
      const refused = { outcome: 'session-has-device', deviceId: winner.id };
      expect(results.filter(({ outcome }) => outcome !== 'registered')).toEqual(Array(RACERS - 1).fill(refused));
      const held = { ...session, deviceId: winner.id };
      expect(await store.devicesOf(account)).toEqual([{ device: winner, session: held }]);
      expect((await store.sessionWithAccount(session.storedId, REQUESTER))?.token).toEqual(held);
    });

    it('rejects registering or moving a device onto a revoked or unknown session', async () => {
      const device = await createDevice(1);
      const session = await createSession(2);
      await store.killSession(session.storedId, revocation);
      const refused = { outcome: 'dead-session' };
      expect(await store.registerDevice(deviceOf(2, session))).toEqual(refused);
      expect(await store.registerDevice(deviceOf(2, sessionOf(3, account)))).toEqual(refused);
      expect(await store.updateDevice({ ...device, sessionStoredId: session.storedId, name: 'moved' })).toEqual(
        refused,
      );
      expect((await store.devicesOf(account)).map((found) => found.device)).toEqual([device]);
    });

    it('limits an account to DEVICES_MAX devices', async () => {
      for (let number = 0; number < DEVICES_MAX; number += RACERS)
        await racing((index) => createDevice(number + index));
      const session = await createSession(DEVICES_MAX);
      expect(await store.registerDevice(deviceOf(DEVICES_MAX, session))).toEqual({ outcome: 'too-many-devices' });
      expect(await store.devicesOf(account)).toHaveLength(DEVICES_MAX);
    });

    it('an update changes the given fields and moves the device to the given session', async () => {
      const device = await createDevice(1);
      const session = await createSession(2);
      const { uid, id } = device;
      const moved = { uid, id, sessionStoredId: session.storedId, name: 'moved', pushCallback: null };
      expect(await store.updateDevice(moved)).toEqual({ outcome: 'updated' });
      expect((await store.devicesOf(account)).map((found) => found.device)).toEqual([{ ...device, ...moved }]);
      expect((await store.sessionWithAccount(device.sessionStoredId, REQUESTER))?.token.deviceId).toBeNull();
      expect((await store.sessionWithAccount(session.storedId, REQUESTER))?.token.deviceId).toBe(id);
    });

    test('keeps all concurrent updates to different device fields', async () => {
      const { uid, id, sessionStoredId, ...device } = await createDevice(1);
      const changes = {
        name: 'renamed',
        type: 'mobile',
        pushCallback: 'https://push.example/2',
        pushPublicKey: null,
        availableCommands: '{"send":"tab"}',
      };
      const results = await Promise.all(
        Object.entries(changes).map(([field, value]) =>
          store.updateDevice({ uid, id, sessionStoredId, [field]: value }),
        ),
      );
      expect(results).toEqual(results.map(() => ({ outcome: 'updated' })));
      const [found] = await store.devicesOf(account);
      expect(found?.device).toEqual({ uid, id, sessionStoredId, ...device, ...changes });
    });

    it("rejects an update of an unknown device, another account's device, or onto an occupied session", async () => {
      const device = await createDevice(1);
      const other = await createDevice(2);
      const { id, sessionStoredId } = device;
      const unknown = { outcome: 'unknown-device' };
      expect(await store.updateDevice({ ...device, id: hexOf(0xd0, 9, 16), name: 'x' })).toEqual(unknown);
      expect(await store.updateDevice({ ...device, uid: accountOf(2).uid, name: 'x' })).toEqual(unknown);
      expect(await store.updateDevice({ ...other, sessionStoredId, name: 'x' })).toEqual({
        outcome: 'session-has-device',
        deviceId: id,
      });
      expect((await store.devicesOf(account)).map((found) => found.device)).toEqual([device, other]);
    });

    test('exactly one concurrent caller destroys a device and its session, and only within its account', async () => {
      const device = await createDevice(1);
      const foreign = { uid: accountOf(2).uid, id: device.id };
      expect(await store.killDevice(foreign, revocation)).toBe('unknown-device');
      expect(await isLive(device.sessionStoredId)).toBe(true);
      const results = await racing(() => store.killDevice(device, revocation));
      expect(countOutcomes(results)).toEqual({ destroyed: 1, 'unknown-device': RACERS - 1 });
      expect(await isLive(device.sessionStoredId)).toBe(false);
    });

    it('devices are listed oldest first', async () => {
      for (const number of [3, 1, 2]) await createDevice(number);
      const found = await store.devicesOf(account);
      expect(found.map(({ device }) => device.name)).toEqual(['device 1', 'device 2', 'device 3']);
    });
  });
}

export function describeLimitsAndEvents(
  name: string,
  open: () => Promise<OpenedStore>,
  options: SuiteOptions = {},
): void {
  const it = sequentialTest(options);
  describe(`${name}: limits and events`, () => {
    let opened: OpenedStore;
    let store: AccountStore;
    let account: SealedAccountRecord;
    beforeEach(async () => {
      freshRecords();
      account = accountOf(1);
      opened = await open();
      ({ store } = opened);
      await store.createAccount(account, { replacesUid: undefined, events: [] });
    });
    afterEach(() => opened.close());

    const count = (key: string, now = CREATED_AT) =>
      store.changeLimit(key, {
        now,
        change: (record) => ({
          hits: (record?.hits ?? 0) + 1,
          windowStartedAt: CREATED_AT,
          blockedUntil: 0,
          expiresAt: CREATED_AT + 100,
        }),
      });

    test('counts all concurrent increments, separately per key', async () => {
      await count(limitKeyOf('b'));
      const counted = await racing(() => count(limitKeyOf('a')));
      const hits = counted.map((record) => record?.hits).sort((left = 0, right = 0) => left - right);
      // An increment whose response was lost may be applied twice.
      if (!options.losesAnswers) expect(hits).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
      // A double increment leaves a gap, but no two callers get the same value.
      expect(new Set(hits).size).toBe(counted.length);
      expect((await count(limitKeyOf('a')))?.hits).toBeGreaterThan(counted.length);
      expect((await count(limitKeyOf('b')))?.hits).toBe(2);
    });

    it('treats expired and cleared counters as missing', async () => {
      await count(limitKeyOf('a'));
      await count(limitKeyOf('a'));
      expect((await count(limitKeyOf('a'), CREATED_AT + 100))?.hits).toBe(1);
      expect(await store.changeLimit(limitKeyOf('a'), { now: CREATED_AT, change: () => undefined })).toBeUndefined();
      expect(await store.changeLimit(limitKeyOf('a'), { now: CREATED_AT, change: (record) => record })).toBeUndefined();
    });

    const emitLogin = (at: number) =>
      store.createSession(sessionOf(at - CREATED_AT + 1000, account), {
        normalizedEmail: account.normalizedEmail,
        events: [eventOf('login', account, at)],
      });

    it('returns events intact and in write order, regardless of their timestamps', async () => {
      for (const at of [CREATED_AT + 5, CREATED_AT + 3, CREATED_AT + 3 + 2 * HOUR_MS, CREATED_AT + 4])
        await emitLogin(at);
      const events = await store.eventsAfter(undefined, 10);
      expect(events.map(({ at }) => at - CREATED_AT)).toEqual([5, 3, 3 + 2 * HOUR_MS, 4]);
      const [{ cursor, ...first } = { cursor: '' }] = events;
      expect(first).toEqual(eventOf('login', account, CREATED_AT + 5));
      expect(cursor.length).toBeLessThanOrEqual(64);
    });

    it('pages through events by cursor, with repeatable pages', async () => {
      await racing((index) => emitLogin(CREATED_AT + index));
      const all = await store.eventsAfter(undefined, 100);
      const paged = [];
      let cursor: string | undefined;
      for (;;) {
        const page = await store.eventsAfter(cursor, 3);
        expect(await store.eventsAfter(cursor, 3)).toEqual(page);
        if (page.length === 0) break;
        paged.push(...page);
        cursor = page.at(-1)?.cursor;
      }
      expect(paged).toEqual(all);
      expect(new Set(all.map((event) => event.cursor)).size).toBe(RACERS);
    });

    it('pruning is bounded and keeps live data', async () => {
      const session = sessionOf(1, account);
      await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
      await emitLogin(CREATED_AT);
      const keep = { sessionIdleMs: 1000, deadRowsRetentionMs: 500, eventsRetentionMs: HOUR_MS, rowsMax: 100 };
      expect(await store.prune({ ...keep, now: CREATED_AT })).toBeLessThanOrEqual(100);
      expect((await store.sessionWithAccount(session.storedId, REQUESTER))?.account?.uid).toBe(account.uid);
      expect(await store.eventsAfter(undefined, 10)).toHaveLength(1);
    });

    it('a closed store rejects calls', async () => {
      await store.ping();
      await store.close();
      await expect(store.ping()).rejects.toThrow('store');
      await expect(count(limitKeyOf('a'))).rejects.toThrow('store');
    });
  });
}
