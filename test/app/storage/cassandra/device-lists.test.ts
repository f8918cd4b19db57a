/** Tests the concurrency limits on the session reads behind device lists. */

import { beforeEach, expect, test } from '@jest/globals';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { AccountReader } from '../../../../app/storage/ports.ts';
import { accountOf, deviceOf, sessionOf } from '../records.ts';
import { simulatedCassandra } from './simulated-cassandra.ts';
import { storeOver } from './test-store.ts';

const DEVICES = 40;
const TOTAL_READS_MAX = 64;
const LISTS_PER_ACCOUNT_MAX = 16;
/** Enough accounts to overflow the read queue. */
const accounts = Array.from({ length: 5 }, (_, number) => accountOf(number));
const [account = accountOf(0), other = accountOf(1)] = accounts;

/** Blocks session reads until it is resolved. */
let gate: PromiseWithResolvers<void>;
let inFlight: { now: number; most: number };
let reader: AccountReader;
beforeEach(async () => {
  const cluster = simulatedCassandra();
  gate = Promise.withResolvers();
  inFlight = { now: 0, most: 0 };
  const { store } = storeOver({ client: cluster });
  for (const [index, owner] of accounts.entries()) {
    await store.createAccount(owner, { replacesUid: undefined, events: [] });
    for (let number = index * DEVICES; number < (index + 1) * DEVICES; number += 1) {
      const session = sessionOf(number, owner);
      await store.createSession(session, { normalizedEmail: owner.normalizedEmail, events: [] });
      await store.registerDevice(deviceOf(number, session));
    }
  }
  const read: CassandraClient['read'] = async (cql, ...args) => {
    if (cql !== STATEMENTS.readSession) return cluster.read(cql, ...args);
    inFlight.now += 1;
    inFlight.most = Math.max(inFlight.most, inFlight.now);
    await gate.promise;
    inFlight.now -= 1;
    return cluster.read(cql, ...args);
  };
  reader = storeOver({ client: { ...cluster, read } }).store;
});

/** Starts `count` concurrent lists for each account. */
const startLists = (count: number, owners = [account]) =>
  Promise.allSettled(owners.flatMap((owner) => Array.from({ length: count }, () => reader.devicesOf(owner))));
const lengths = (lists: Awaited<ReturnType<typeof startLists>>) =>
  lists.map((list) => (list.status === 'fulfilled' ? list.value.length : list.reason));
const settled = () => new Promise((resolve) => setImmediate(resolve));

test('completes concurrent lists within the read concurrency limit', async () => {
  const lists = startLists(LISTS_PER_ACCOUNT_MAX);
  await settled();
  gate.resolve();
  expect(lengths(await lists)).toEqual(Array(LISTS_PER_ACCOUNT_MAX).fill(DEVICES));
  expect(inFlight).toEqual({ now: 0, most: TOTAL_READS_MAX });
});

test('rejects excess lists for one account without affecting another', async () => {
  const lists = startLists(LISTS_PER_ACCOUNT_MAX);
  await expect(reader.devicesOf(account)).rejects.toThrow(StoreUnavailable);
  const others = startLists(1, [other]);
  gate.resolve();
  expect(lengths(await others)).toEqual([DEVICES]);
  await lists;
  expect(lengths(await startLists(1))).toEqual([DEVICES]);
});

test('rejects lists while the shared queue is full, and recovers', async () => {
  const lists = startLists(LISTS_PER_ACCOUNT_MAX, accounts);
  await settled();
  gate.resolve();
  const ends = lengths(await lists);
  expect(ends.filter((end) => end instanceof StoreUnavailable).length).toBeGreaterThan(0);
  expect(ends.filter((end) => end === DEVICES).length).toBeGreaterThan(TOTAL_READS_MAX / 16);
  expect(lengths(await startLists(1))).toEqual([DEVICES]);
});
