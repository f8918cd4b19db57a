/**
 * Runs the conformance suites on simulated Cassandra. `simulated-cassandra.ring.test.ts` checks the simulator against a real
 * cluster.
 */

import { expect, test } from '@jest/globals';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { DEVICE_COMMANDS_MAX } from '../../../../app/storage/account-limits.ts';
import { ASSIGNMENT_STATEMENTS } from '../../../../app/storage/cassandra/assignments/statements.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { createRandom } from '../../../../tools/prove/workload/random.ts';
import { openStoreFixture } from '../../../support/store-fixture.ts';
import { describeStoreConformance } from '../conformance.ts';
import { describeDeviceCommands } from '../device-command-conformance.ts';
import { describeMailOperations } from '../mail-conformance.ts';
import { expectMatchesModel } from '../model-walk.ts';
import { CREATED_AT, hexOf } from '../records.ts';
import { describeAccountOperations } from '../store-conformance.ts';
import { describeLimitsAndEvents, describeTokenOperations } from '../token-conformance.ts';
import { simulatedCassandra } from './simulated-cassandra.ts';
import { NOT_WALKED, WALKED_TABLES, walkStatements } from './statement-walk.ts';
import { backingOver, memoryCluster, storeOver } from './test-store.ts';

const MODEL_RUNS = 300;
const WALKS = 30;
const WALK_STEPS = 50;

const openStore = async () => storeOver(memoryCluster());

describeAccountOperations('simulated Cassandra', openStore);
describeTokenOperations('simulated Cassandra', openStore);
describeLimitsAndEvents('simulated Cassandra', openStore);
describeMailOperations('simulated Cassandra', openStore);
const openFixture = (remote: boolean) => () => openStoreFixture({ backing: backingOver(memoryCluster()), remote });
describeStoreConformance('simulated Cassandra behind a dbwriter', openFixture(true));
describeDeviceCommands('simulated Cassandra', openFixture(false));

test('unacknowledged device messages expire after 30 days, which frees the queue', async () => {
  let now = CREATED_AT;
  const { store } = storeOver({ client: simulatedCassandra({ now: () => now }) });
  const device = { uid: hexOf(0xa0, 1, 16), id: hexOf(0xd0, 1, 16) };
  const message = { uid: device.uid, deviceId: device.id, command: 'open', payload: '{}', sender: null };
  const fill = async () => {
    for (let number = 0; number < DEVICE_COMMANDS_MAX; number += 1)
      expect(await store.addDeviceCommand({ ...message, createdAt: now })).toBeDefined();
    expect(await store.addDeviceCommand({ ...message, createdAt: now })).toBeUndefined();
  };
  await fill();
  now += 29 * DAY_MS;
  const waiting = await store.deviceCommands(device);
  expect(waiting).toHaveLength(DEVICE_COMMANDS_MAX);
  await store.acknowledgeDeviceCommands(device, { given: waiting.map(({ index }) => index), seen: [], givenAt: now });
  now += DAY_MS + 1000;
  expect(await store.deviceCommands(device)).toEqual([]);
  await fill();
  expect(await store.deviceCommands(device)).toHaveLength(DEVICE_COMMANDS_MAX);
});

test('the store matches the reference model', () =>
  expectMatchesModel(() => storeOver(memoryCluster()).store, { runs: MODEL_RUNS }));

test('the differential test covers every statement, with conditions met and unmet', async () => {
  const seen = new Set<string>();
  const random = createRandom(1);
  for (let walk = 0; walk < WALKS; walk += 1) {
    const clients = [simulatedCassandra(), simulatedCassandra()] as const;
    for (const table of WALKED_TABLES) {
      const took = (name: string, applied = true) => seen.add(`${name} ${applied}`);
      await walkStatements(clients, { table, steps: WALK_STEPS, random, took });
    }
  }
  const all = Object.entries<string>({ ...STATEMENTS, ...ASSIGNMENT_STATEMENTS });
  const endings = all.flatMap(([name, cql]) => [`${name} true`, ...(/ IF /.test(cql) ? [`${name} false`] : [])]);
  const missed = endings.filter((ending) => !seen.has(ending)).map((ending) => ending.split(' ')[0]);
  expect(missed.sort()).toEqual(Object.keys(NOT_WALKED).sort());
});
