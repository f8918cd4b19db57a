/** A change that is complete succeeds even if the messages that it makes obsolete cannot be deleted. */

import { describe, expect, test } from '@jest/globals';
import { accountOf, CREATED_AT, deviceOf, freshRecords, passwordOf, sessionOf } from '../records.ts';
import { faultyClient } from './faulty-client.ts';
import { memoryCluster, storeOver } from './test-store.ts';

async function accountWithMessage(failing: 'readDeviceStates' | 'deleteDeviceCommands') {
  freshRecords();
  const ring = memoryCluster();
  const { store } = storeOver(ring);
  const account = accountOf(1);
  const session = sessionOf(1, account);
  const device = deviceOf(1, session);
  await store.createAccount(account, { replacesUid: undefined, events: [] });
  await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
  await store.registerDevice(device);
  const message = { command: 'open', payload: '{}', sender: null, createdAt: CREATED_AT };
  await store.addDeviceCommand({ ...message, uid: account.uid, deviceId: device.id });
  const client = faultyClient(ring.client, { [failing]: Array(10).fill('lost') });
  let now = CREATED_AT;
  return {
    store: storeOver(ring, { client, now: () => (now += 1000), operationTimeoutMs: 4000 }).store,
    account,
    device,
  };
}

describe.each(['readDeviceStates', 'deleteDeviceCommands'] as const)('when %s fails', (failing) => {
  test('a password is still set', async () => {
    const { store, account, device } = await accountWithMessage(failing);
    const change = { seenGeneration: account.generation, password: passwordOf(1, account.generation + 1), events: [] };
    expect(await store.setPassword(account, change)).toBe('set');
    expect(await store.deviceCommands(device)).toHaveLength(1);
  });

  test('an account is still deleted', async () => {
    const { store, account, device } = await accountWithMessage(failing);
    expect(await store.deleteAccount(account, { deadAt: CREATED_AT, onlyUnverified: false, events: [] })).toBe(
      'deleted',
    );
    expect(await store.deviceCommands(device)).toHaveLength(1);
  });
});

test('a device is destroyed although its messages cannot be deleted', async () => {
  const { store, account, device } = await accountWithMessage('deleteDeviceCommands');
  expect(await store.killDevice(device, { deadAt: CREATED_AT + 1 })).toBe('destroyed');
  expect(await store.devicesOf(account)).toEqual([]);
});
