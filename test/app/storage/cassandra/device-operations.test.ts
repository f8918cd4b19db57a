/** Tests that a device and its session stay consistent after failed writes and races. */

import { beforeEach, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import type { DeviceRecord, SealedAccountRecord, SessionRecord } from '../../../../app/storage/records.ts';
import { accountOf, CREATED_AT, deviceOf, freshRecords, REQUESTER, sessionOf } from '../records.ts';
import { simulatedCassandra } from './simulated-cassandra.ts';
import { storeOver } from './test-store.ts';

let client: CassandraClient;
let store: AccountStore;
let account: SealedAccountRecord;
let sessions: readonly SessionRecord[];
let device: DeviceRecord;
let move: Parameters<AccountStore['updateDevice']>[0];
beforeEach(begin);

/** Creates an account with two sessions and a device on the first, and prepares a move to the second. */
async function begin(): Promise<void> {
  freshRecords();
  client = simulatedCassandra();
  ({ store } = storeOver({ client }));
  account = accountOf(1);
  await store.createAccount(account, { replacesUid: undefined, events: [] });
  const first = sessionOf(1, account);
  const second = sessionOf(2, account);
  sessions = [first, second];
  for (const session of sessions)
    await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
  device = deviceOf(1, first);
  await store.registerDevice(device);
  move = { uid: device.uid, id: device.id, sessionStoredId: second.storedId };
}

const revocation = { deadAt: CREATED_AT + 1 };
/** Returns the `deviceId` of each live session. */
const heldByLiving = async () => {
  const found = await Promise.all(sessions.map(({ storedId }) => store.sessionWithAccount(storedId, REQUESTER)));
  return found.flatMap((one) => (one?.token.deadAt === null ? [one.token.deviceId] : []));
};

/** Creates a store in which the write with the given zero-based index fails. */
function storeRefusing(refused: number): AccountStore {
  let writes = 0;
  const write: CassandraClient['write'] = async (...args) => {
    writes += 1;
    if (writes === refused + 1) throw new StoreUnavailable('refused');
    await client.write(...args);
  };
  return storeOver({ client: { ...client, write } }).store;
}

test.each([0, 1])('a retry destroys the device and its session after write %d failed', async (refused) => {
  await expect(storeRefusing(refused).killDevice(device, revocation)).rejects.toThrow(StoreUnavailable);
  await store.killDevice(device, revocation);
  expect(await store.devicesOf(account)).toEqual([]);
  expect(await heldByLiving()).toEqual([null]);
});

test.each([0, 1, 2])('a retry completes a device move after write %d failed', async (refused) => {
  await expect(storeRefusing(refused).updateDevice(move)).rejects.toThrow(StoreUnavailable);
  expect(await store.devicesOf(account)).toHaveLength(1);
  expect(await store.updateDevice(move)).toEqual({ outcome: 'updated' });
  expect(await store.devicesOf(account)).toMatchObject([{ session: { storedId: move.sessionStoredId } }]);
});

/** Runs store operations concurrently, with their statements interleaved by the scheduler. */
async function race(
  scheduler: fc.Scheduler,
  ...calls: readonly ((racer: AccountStore) => Promise<unknown>)[]
): Promise<readonly unknown[]> {
  const scheduled =
    <Args extends readonly unknown[], Result>(call: (...args: Args) => Promise<Result>) =>
    async (...args: Args) => {
      await scheduler.schedule(Promise.resolve());
      return call(...args);
    };
  const { read, write, executeSerial } = client;
  const { store: racer } = storeOver({
    client: { ...client, read: scheduled(read), write: scheduled(write), executeSerial: scheduled(executeSerial) },
  });
  return scheduler.waitFor(Promise.all(calls.map((call) => call(racer))));
}

test('no live session keeps a device that is destroyed during a move, in any interleaving', async () => {
  await fc.assert(
    fc.property(fc.scheduler(), async (scheduler) => {
      await begin();
      const [, killed] = await race(
        scheduler,
        (racer) => racer.updateDevice(move),
        (racer) => racer.killDevice(device, revocation),
      );
      expect(killed).toBe('destroyed');
      expect(await store.devicesOf(account)).toEqual([]);
      expect((await heldByLiving()).filter((held) => held !== null)).toEqual([]);
    }),
    { numRuns: 200 },
  );
});

test('sessions and the device list agree after a move races with a sign-out', async () => {
  await fc.assert(
    fc.property(fc.scheduler(), async (scheduler) => {
      await begin();
      await race(
        scheduler,
        (racer) => racer.updateDevice(move),
        (racer) => racer.killSession(device.sessionStoredId, revocation),
      );
      const listed = (await store.devicesOf(account)).map(({ device: { id } }) => id);
      expect((await heldByLiving()).filter((held) => held !== null)).toEqual(listed);
    }),
    { numRuns: 200 },
  );
});
