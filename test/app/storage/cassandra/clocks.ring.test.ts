/** Tests on real Cassandra that, despite clock skew, later writes win and revocation is permanent. */

import { beforeEach, expect, test } from '@jest/globals';
import { createMicrosecondClock } from '../../../../app/storage/cassandra/clock.ts';
import { deviceValues, sessionValues } from '../../../../app/storage/cassandra/columns.ts';
import { REVOCATION_SECONDS, SESSION_SECONDS } from '../../../../app/storage/cassandra/lifetimes.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { liveOneTimeToken } from '../../../../app/storage/live-tokens.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import type { DeviceRecord, SealedAccountRecord, SessionRecord } from '../../../../app/storage/records.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';
import { recordingClient } from '../../../support/recording-client.ts';
import { accountOf, CREATED_AT, deviceOf, freshRecords, REQUESTER, sessionOf, tokenOf } from '../records.ts';
import { useSharedCluster } from './shared-cluster.ts';
import { storeOver } from './test-store.ts';

const TEN_MINUTES_MS = 600_000;

describeRing('writers with clock skew', () => {
  const ring = useSharedCluster();

  /** Stores whose clocks are ten minutes ahead, correct, and ten minutes behind. */
  let fast: AccountStore;
  let right: AccountStore;
  let slow: AccountStore;
  let account: SealedAccountRecord;
  let session: SessionRecord;
  beforeEach(async () => {
    freshRecords();
    fast = skewedStore(TEN_MINUTES_MS);
    right = skewedStore(0);
    slow = skewedStore(-TEN_MINUTES_MS);
    account = accountOf(1);
    session = sessionOf(1, account);
    await right.createAccount(account, { replacesUid: undefined, events: [] });
  });

  /** Creates a store whose write timestamps are offset by `ms`. */
  function skewedStore(ms: number): AccountStore {
    const timestamp = createMicrosecondClock({ now: () => Date.now() + ms });
    return storeOver(ring, { client: { ...ring.client, timestamp } }).store;
  }

  const createSession = (store: AccountStore, created = session) =>
    store.createSession(created, { normalizedEmail: account.normalizedEmail, events: [] });
  const found = async (storedId = session.storedId) => (await right.sessionWithAccount(storedId, REQUESTER))?.token;
  const revocation = { deadAt: CREATED_AT + 5 };

  test('a slow clock revokes a session from a fast clock, and later touches do not restore it', async () => {
    await createSession(fast);
    await slow.killSession(session.storedId, revocation);
    await fast.killSession(session.storedId, { deadAt: CREATED_AT + 6 });
    expect(await found()).toMatchObject(revocation);
    await fast.touchSession(session.storedId, { lastAccessAt: CREATED_AT + 9, userAgent: 'late' });
    expect(await found()).toMatchObject({ ...revocation, lastAccessAt: CREATED_AT });
  });

  test('a session stays revoked if the revocation arrives before the insert', async () => {
    await slow.killSession(session.storedId, revocation);
    expect(await found()).toBeUndefined();
    await createSession(fast);
    expect(await found()).toMatchObject(revocation);
  });

  test('a concurrent touch does not undo a revocation', async () => {
    await createSession(right);
    const { client, take } = recordingClient(ring.client);
    const touching: typeof client = {
      ...client,
      write: async (...asked) => {
        await slow.killSession(session.storedId, revocation);
        await client.write(...asked);
      },
    };
    const use = { lastAccessAt: CREATED_AT + 9, userAgent: 'late' };
    await storeOver(ring, { client: touching }).store.touchSession(session.storedId, use);
    const asked = take().map(({ statement }) => statement);
    expect(asked.sort()).toEqual(['readSessionWithTimes', 'writeAccountSession', 'writeSession']);
    expect(await found()).toMatchObject({ ...revocation, ...use });
  });

  test('a later touch overwrites one from a fast clock', async () => {
    await createSession(right);
    await fast.touchSession(session.storedId, { lastAccessAt: CREATED_AT + 1, userAgent: 'fast' });
    await right.touchSession(session.storedId, { lastAccessAt: CREATED_AT + 2, userAgent: 'right' });
    expect(await found()).toMatchObject({ lastAccessAt: CREATED_AT + 2, userAgent: 'right' });
    await slow.touchSession(session.storedId, { lastAccessAt: CREATED_AT + 3, userAgent: 'slow' });
    expect(await found()).toMatchObject({ lastAccessAt: CREATED_AT + 3, userAgent: 'slow' });
  });

  test('later device updates overwrite those from a fast clock', async () => {
    const second = sessionOf(2, account);
    for (const created of [session, second]) await createSession(fast, created);
    const device = deviceOf(1, session);
    const { uid, id } = device;
    expect(await fast.registerDevice(device)).toEqual({ outcome: 'registered' });
    await right.updateDevice({ uid, id, sessionStoredId: session.storedId, name: 'right' });
    await fast.updateDevice({ uid, id, sessionStoredId: second.storedId, name: 'moved by fast' });
    await slow.updateDevice({ uid, id, sessionStoredId: session.storedId, name: 'moved back by slow' });
    const [listed] = await right.devicesOf(account);
    expect(listed).toEqual({
      device: { ...device, name: 'moved back by slow' },
      session: { ...session, deviceId: id },
    });
    expect((await found(second.storedId))?.deviceId).toBeNull();
    expect(await right.registerDevice(deviceOf(2, second))).toEqual({ outcome: 'registered' });
  });

  test('a slow clock destroys a device registered by a fast clock', async () => {
    await createSession(fast);
    const device = deviceOf(1, session);
    await fast.registerDevice(device);
    expect(await slow.killDevice(device, revocation)).toBe('destroyed');
    expect(await right.devicesOf(account)).toEqual([]);
    expect(await found()).toMatchObject(revocation);
  });

  test.each([
    ['a correct createdAt', CREATED_AT],
    ['a skewed createdAt', CREATED_AT + TEN_MINUTES_MS],
  ])('a later token replaces one from a fast clock with %s', async (_what, createdAt) => {
    const first = tokenOf('accountResetToken', 1, account, { createdAt });
    const second = tokenOf('accountResetToken', 2, account, { createdAt: CREATED_AT + 1 });
    await fast.createOneTimeToken(first, account);
    await slow.createOneTimeToken(second, account);
    const isLive = async ({ kind, storedId }: typeof first) =>
      liveOneTimeToken(await right.oneTimeTokenWithAccount(kind, storedId, REQUESTER), { now: CREATED_AT }) !==
      undefined;
    expect([await isLive(first), await isLive(second)]).toEqual([false, true]);
    expect(await right.takeOneTimeToken(first.kind, first.storedId, revocation)).toBe(false);
  });

  const secondsLeft = async (table: string, column: string, where: string, keys: readonly string[]) => {
    const [row] = await ring.client.read(`SELECT TTL(${column}) AS left FROM picl.${table} WHERE ${where}`, keys);
    return Number(row?.['left']);
  };

  test('a concurrent touch and registration both apply, and the session keeps its full TTL', async () => {
    await createSession(right);
    const device = deviceOf(1, session);
    const { client } = recordingClient(ring.client);
    const registering: typeof client = {
      ...client,
      // Inject a touch between the registration's read and write.
      write: async (cql, parameters) => {
        if (cql === STATEMENTS.writeDevice) {
          await right.touchSession(session.storedId, { lastAccessAt: CREATED_AT + 9, userAgent: 'in between' });
        }
        await client.write(cql, parameters);
      },
    };
    await storeOver(ring, { client: registering }).store.registerDevice(device);
    expect(await found()).toMatchObject({ lastAccessAt: CREATED_AT + 9, userAgent: 'in between', deviceId: device.id });
    const seconds = await secondsLeft('sessions', 'sealed_hawk_key', 'stored_id = ?', [session.storedId]);
    expect(seconds).toBeGreaterThan(SESSION_SECONDS - 60);
  });

  test('a touch does not overwrite a concurrent device update, even if another column has a future timestamp', async () => {
    await createSession(right);
    const device = deviceOf(1, session);
    const { uid, id, sessionStoredId } = device;
    await right.registerDevice(device);
    await fast.updateDevice({ uid, id, sessionStoredId, type: 'mobile' });
    const { client } = ring;
    const rename = deviceValues({ uid, id, name: 'renamed' });
    const touching: typeof client = {
      ...client,
      write: async (cql, parameters) => {
        const written = { written_at: client.timestamp(), seconds: SESSION_SECONDS };
        if (cql === STATEMENTS.writeDevice) await client.write(cql, { ...rename, ...written });
        await client.write(cql, parameters);
      },
    };
    const use = { lastAccessAt: CREATED_AT + 9, userAgent: 'used' };
    await storeOver(ring, { client: touching }).store.touchSession(session.storedId, use);
    const [listed] = await right.devicesOf(account);
    expect(listed?.device).toEqual({ ...device, name: 'renamed', type: 'mobile' });
  });

  /** Rewrites the session and device with a short TTL, as if they had been unused for a long time. */
  async function shortenTtls(device: DeviceRecord): Promise<void> {
    const { client } = ring;
    const values = sessionValues({ ...session, normalizedEmail: account.normalizedEmail });
    const soon = () => ({ written_at: client.timestamp(), seconds: 1000 });
    await client.write(STATEMENTS.writeSession, { ...values, ...soon() });
    await client.write(STATEMENTS.setDeviceIdInSession, {
      stored_id: session.storedId,
      device_id: device.id,
      ...soon(),
    });
    const { uid, id, name } = device;
    for (const part of [device, { uid, id, name }])
      await client.write(STATEMENTS.writeDevice, { ...deviceValues(part), ...soon() });
  }

  test('a touch renews the TTLs of session and device, and revocation markers outlive both', async () => {
    await createSession(right);
    const device = deviceOf(1, session);
    await right.registerDevice(device);
    const bySession = ['stored_id = ?', [session.storedId]] as const;
    const byDevice = ['uid = ? AND id = ?', [device.uid, device.id]] as const;
    await shortenTtls(device);
    await right.touchSession(session.storedId, { lastAccessAt: CREATED_AT + 1, userAgent: 'used' });
    const lives = await Promise.all([
      secondsLeft('sessions', 'sealed_hawk_key', ...bySession),
      secondsLeft('sessions', 'last_access_at', ...bySession),
      secondsLeft('sessions', 'device_id', ...bySession),
      secondsLeft('devices', 'session_stored_id', ...byDevice),
      secondsLeft('devices', 'name', ...byDevice),
    ]);
    for (const seconds of lives) {
      expect(seconds).toBeLessThanOrEqual(SESSION_SECONDS);
      expect(seconds).toBeGreaterThan(SESSION_SECONDS - 60);
    }
    await right.killSession(session.storedId, revocation);
    const marks = await Promise.all([
      secondsLeft('sessions', 'dead_at', ...bySession),
      secondsLeft('devices', 'dead_at', ...byDevice),
    ]);
    for (const seconds of marks) expect(seconds).toBeGreaterThan(REVOCATION_SECONDS - 60);
  });
});
