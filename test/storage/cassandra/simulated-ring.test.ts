/**
 * Runs the conformance suites on simulated Cassandra. `simulated-ring.ring.test.ts` checks the simulator against a real
 * cluster.
 */

import { expect, test } from '@jest/globals';
import { ASSIGNMENT_STATEMENTS } from '../../../app/storage/cassandra/assignments/statements.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { DEVICE_COMMANDS_MAX } from '../../../app/storage/ports.ts';
import { createRandom } from '../../../tools/prove/workload/random.ts';
import { openStoreFixture } from '../../support/store-fixture.ts';
import { describeStoreConformance } from '../conformance.ts';
import { describeDeviceCommands } from '../device-command-conformance.ts';
import { describeMailSteps } from '../mail-conformance.ts';
import { expectAsModel } from '../model-walk.ts';
import { BIRTH, hexOf } from '../records.ts';
import { describeAccountSteps } from '../store-conformance.ts';
import { describeOtherSteps, describeTokenSteps } from '../token-conformance.ts';
import { backingOver, memoryRing, storeOver } from './ring-store.ts';
import { simulatedRing } from './simulated-ring.ts';
import { NOT_WALKED, WALKED_TABLES, walkStatements } from './statement-walk.ts';

const DAY_MS = 86_400_000;
const MODEL_RUNS = 300;
const WALKS = 30;
const WALK_STEPS = 50;

const openStore = async () => storeOver(memoryRing());

describeAccountSteps('simulated Cassandra', openStore);
describeTokenSteps('simulated Cassandra', openStore);
describeOtherSteps('simulated Cassandra', openStore);
describeMailSteps('simulated Cassandra', openStore);
const openFixture = (remote: boolean) => () => openStoreFixture({ backing: backingOver(memoryRing()), remote });
describeStoreConformance('simulated Cassandra behind a dbwriter', openFixture(true));
describeDeviceCommands('simulated Cassandra', openFixture(false));

test('unacknowledged device messages expire after 30 days, which frees the queue', async () => {
  let now = BIRTH;
  const { store } = storeOver({ client: simulatedRing({ now: () => now }) });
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
  expectAsModel(() => storeOver(memoryRing()).store, { runs: MODEL_RUNS }));

test('the differential test covers every statement, with conditions met and unmet', async () => {
  const seen = new Set<string>();
  const random = createRandom(1);
  for (let walk = 0; walk < WALKS; walk += 1) {
    const rings = [simulatedRing(), simulatedRing()] as const;
    for (const table of WALKED_TABLES) {
      const took = (name: string, applied = true) => seen.add(`${name} ${applied}`);
      await walkStatements(rings, { table, steps: WALK_STEPS, random, took });
    }
  }
  const all = Object.entries<string>({ ...STATEMENTS, ...ASSIGNMENT_STATEMENTS });
  const endings = all.flatMap(([name, cql]) => [`${name} true`, ...(/ IF /.test(cql) ? [`${name} false`] : [])]);
  const missed = endings.filter((ending) => !seen.has(ending)).map((ending) => ending.split(' ')[0]);
  expect(missed.sort()).toEqual(Object.keys(NOT_WALKED).sort());
});
