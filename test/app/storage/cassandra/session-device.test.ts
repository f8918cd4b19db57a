/** Tests attaching sessions to devices, with writer crashes and replication lag. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import type { SealedAccountRecord, SessionRecord } from '../../../../app/storage/records.ts';
import type { StatementName } from '../../../support/recording-client.ts';
import { accountOf, CREATED_AT, deviceOf, freshRecords, passwordOf, sessionOf } from '../records.ts';
import { faultyClient, laggingClient } from './faulty-client.ts';
import { memoryCluster, storeOver } from './test-store.ts';

describe('session and device attachment', () => {
  const cluster = memoryCluster();

  let store: AccountStore;
  let account: SealedAccountRecord;
  let session: SessionRecord;
  let now: number;
  beforeEach(async () => {
    freshRecords();
    now = Date.now();
    ({ store } = storeOver(cluster, { now: () => now }));
    account = accountOf(1);
    await store.createAccount(account, { replacesUid: undefined, events: [] });
    session = await createSession(1);
  });

  async function createSession(number: number): Promise<SessionRecord> {
    const created = sessionOf(number, account);
    await store.createSession(created, { normalizedEmail: account.normalizedEmail, events: [] });
    return created;
  }

  /** Starts a registration that fails at the given statement. */
  async function registerAndCrash(number: number, statement: StatementName): Promise<void> {
    const client = faultyClient(cluster.client, { [statement]: ['refused'] });
    const { store: dying } = storeOver(cluster, { client, now: () => now });
    await expect(dying.registerDevice(deviceOf(number, session))).rejects.toThrow(StoreUnavailable);
  }

  const names = async () => (await store.devicesOf(account)).map(({ device }) => device.name);
  const revocation = { deadAt: CREATED_AT + 1 };

  test.each([['writeDevice'], ['setDeviceIdInSession']] as const)(
    'takes over a claim ten seconds after its writer crashed before %s',
    async (statement) => {
      await registerAndCrash(1, statement);
      const held = { outcome: 'session-has-device', deviceId: deviceOf(1, session).id };
      now += 9000;
      expect(await store.registerDevice(deviceOf(2, session))).toEqual(held);
      now += 1001;
      expect(await store.registerDevice(deviceOf(2, session))).toEqual({ outcome: 'registered' });
      expect(await names()).toEqual(['device 2']);
    },
  );

  test('lets exactly one concurrent writer take over an abandoned claim', async () => {
    await registerAndCrash(0, 'writeDevice');
    now += 10_001;
    const results = await Promise.all([1, 2, 3, 4, 5].map((number) => store.registerDevice(deviceOf(number, session))));
    expect(results.filter(({ outcome }) => outcome === 'registered')).toHaveLength(1);
    expect(results.filter(({ outcome }) => outcome === 'session-has-device')).toHaveLength(4);
    expect(await names()).toHaveLength(1);
  });

  test.each([['readDevice'], ['readSessionWithTimes']] as const)(
    'does not take over a valid attachment when %s is stale',
    async (behind) => {
      await store.registerDevice(deviceOf(1, session));
      now += 3_600_000;
      const client = laggingClient(cluster.client, ['readDeviceStates', behind]);
      const { store: other } = storeOver(cluster, { client, now: () => now });
      expect(await other.registerDevice(deviceOf(2, session))).toEqual({
        outcome: 'session-has-device',
        deviceId: deviceOf(1, session).id,
      });
    },
  );

  test('destroys a device exactly once even if its session_devices row is missing', async () => {
    const device = deviceOf(1, session);
    await store.registerDevice(device);
    await cluster.client.executeSerial(
      'DELETE FROM picl.session_devices WHERE session_stored_id = ? IF EXISTS',
      [session.storedId],
      'region',
    );
    expect(await store.registerDevice(deviceOf(2, session))).toMatchObject({ outcome: 'session-has-device' });
    const results = await Promise.all([1, 2, 3].map(() => store.killDevice(device, revocation)));
    expect(results.sort()).toEqual(['destroyed', 'unknown-device', 'unknown-device']);
  });

  test('rejects a new device on a session whose device was destroyed', async () => {
    const device = deviceOf(1, session);
    await store.registerDevice(device);
    const before = await cluster.client.read(STATEMENTS.readSessionWithTimes, [session.storedId]);
    await store.killDevice(device, revocation);
    // This writer has not seen the revocation.
    const client = {
      ...cluster.client,
      read: async (...args: Parameters<typeof cluster.client.read>) =>
        args[0] === STATEMENTS.readSessionWithTimes ? before : cluster.client.read(...args),
    };
    const { store: late } = storeOver(cluster, { client });
    expect(await late.registerDevice(deviceOf(2, session))).toEqual({ outcome: 'dead-session' });
    expect(await names()).toEqual([]);
  });

  test('frees the old session ten seconds after an interrupted move', async () => {
    const device = deviceOf(1, session);
    await store.registerDevice(device);
    const second = await createSession(2);
    const client = faultyClient(cluster.client, { readSessionDevice: ['refused'] });
    const { store: dying } = storeOver(cluster, { client, now: () => now });
    const { uid, id } = device;
    const moving = dying.updateDevice({ uid, id, sessionStoredId: second.storedId, name: 'moved' });
    await expect(moving).rejects.toMatchObject({ name: 'StoreUnavailable', outcomeUnknown: true });
    expect(await names()).toEqual(['moved']);
    now += 10_001;
    expect(await store.registerDevice(deviceOf(3, session))).toEqual({ outcome: 'registered' });
    expect(await names()).toEqual(['moved', 'device 3']);
  });

  /** Creates a store whose local copy of one row is frozen. Confirmation reads and LWTs are unaffected. */
  async function storeBehind(statement: StatementName, ...keys: readonly string[]): Promise<AccountStore> {
    const before = await cluster.client.read(STATEMENTS[statement], keys);
    const read: typeof cluster.client.read = async (cql, parameters, options) =>
      cql === STATEMENTS[statement] && options?.confirmed === undefined
        ? before
        : cluster.client.read(cql, parameters, options);
    return storeOver(cluster, { client: { ...cluster.client, read } }).store;
  }

  test('updates and destroys a device although its session row is stale', async () => {
    const behind = await storeBehind('readSessionWithTimes', session.storedId);
    const device = deviceOf(1, session);
    await store.registerDevice(device);
    expect(await behind.updateDevice({ ...device, name: 'changed' })).toEqual({ outcome: 'updated' });
    expect(await names()).toEqual(['changed']);
    expect(await behind.killDevice(device, revocation)).toBe('destroyed');
  });

  test('updates a moved device although its own row is stale', async () => {
    const device = deviceOf(1, session);
    await store.registerDevice(device);
    const behind = await storeBehind('readDevice', device.uid, device.id);
    const moved = { uid: device.uid, id: device.id, sessionStoredId: (await createSession(2)).storedId };
    await store.updateDevice(moved);
    expect(await behind.updateDevice({ ...moved, name: 'changed' })).toEqual({ outcome: 'updated' });
    expect(await names()).toEqual(['changed']);
  });

  test('during a partition, reports a destroyed device as unknown and a missing one as unavailable', async () => {
    const device = deviceOf(1, session);
    await store.registerDevice(device);
    await store.killDevice(device, revocation);
    const read: typeof cluster.client.read = async (cql, parameters, options) => {
      if (options?.confirmed !== undefined) throw new StoreUnavailable('cut');
      return cluster.client.read(cql, parameters, options);
    };
    const { store: cut } = storeOver(cluster, { client: { ...cluster.client, read } });
    expect(await cut.killDevice(device, revocation)).toBe('unknown-device');
    await expect(cut.killDevice(deviceOf(2, session), revocation)).rejects.toThrow(StoreUnavailable);
  });

  test('ignores devices of an older generation', async () => {
    const device = deviceOf(1, session);
    await store.registerDevice(device);
    const password = passwordOf(1, CREATED_AT + 1);
    await store.setPassword(account, { seenGeneration: CREATED_AT, password, events: [] });
    expect(await names()).toEqual([]);
    expect(await store.killDevice(device, revocation)).toBe('unknown-device');
    expect(await store.updateDevice({ ...device, name: 'changed' })).toEqual({ outcome: 'unknown-device' });
  });

  test('deletes the rows of destroyed devices at the next registration', async () => {
    for (const number of [1, 2]) {
      const device = deviceOf(number, await createSession(10 + number));
      await store.registerDevice(device);
      await store.killDevice(device, revocation);
    }
    await store.registerDevice(deviceOf(3, session));
    const rows = await cluster.client.read(STATEMENTS.readDevices, [account.uid]);
    expect(rows.map((row) => row['name'])).toEqual(['device 3']);
  });
});
