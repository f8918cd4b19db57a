/** Tests a token server's reads in a region that has missed the evacuation of its storage node. */

import { setImmediate } from 'node:timers/promises';
import { afterEach, expect, jest, test } from '@jest/globals';
import { createCassandraAssignmentReader } from '../../../../app/storage/cassandra/assignments/reader.ts';
import { ASSIGNMENT_STATEMENTS } from '../../../../app/storage/cassandra/assignments/statements.ts';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { assignUser } from '../../../support/stores.ts';
import { CREATED_AT } from '../records.ts';
import { memoryCluster, storeOver } from './test-store.ts';

const service = 'sync-1.5';
const EAST = 'https://east.example.org';
const WEST = 'https://west.example.org';

afterEach(() => void jest.restoreAllMocks());

async function openRegion() {
  const cluster = memoryCluster();
  const { store } = storeOver(cluster, { now: () => CREATED_AT });
  for (const node of [EAST, WEST]) await store.addNode(service, { node, capacity: 10 });
  await assignUser(store, 'eve', { node: EAST });
  await assignUser(store, 'wes', { node: WEST });
  return { ...cluster, store };
}

async function openReturningRegion() {
  const stale = await openRegion();
  const current = await openRegion();
  await current.store.updateNode(service, { node: EAST, down: true, closed: true });
  await assignUser(current.store, 'eve', { node: WEST });
  const crossRegions = jest.fn(async (_level: string): Promise<void> => undefined);
  let isListRepaired = false;
  const read: CassandraClient['read'] = async (cql, values, { confirmed } = {}) => {
    const isList = cql === ASSIGNMENT_STATEMENTS.readNodes;
    if (confirmed === undefined) return (isList && isListRepaired ? current : stale).client.read(cql, values);
    await crossRegions(confirmed);
    isListRepaired ||= isList;
    return current.client.read(cql, values);
  };
  const reader = createCassandraAssignmentReader({ client: { ...stale.client, read }, now: Date.now });
  const nodeOf = async (email: string) => (await reader.findUser({ service, email })).user?.node;
  const clock = jest.spyOn(performance, 'now').mockReturnValue(0);
  const checkHealth = async () => {
    await reader.ping();
    await setImmediate();
    clock.mockReturnValue(performance.now() + 3000);
  };
  return { crossRegions, nodeOf, checkHealth };
}

test("after a health check, an evacuated user gets the new node, and other users' reads stay local", async () => {
  const { crossRegions, nodeOf, checkHealth } = await openReturningRegion();
  await checkHealth();
  expect([await nodeOf('eve'), await nodeOf('wes')]).toEqual([WEST, WEST]);
  await checkHealth();
  expect(crossRegions.mock.calls).toEqual([['each-quorum'], ['serial']]);
});

test.each([
  ['fails', () => Promise.reject(new StoreUnavailable('no quorum'))],
  ['hangs', () => new Promise<void>(() => undefined)],
])('the local row is used while every cross-region read %s', async (_name, failure) => {
  const { crossRegions, nodeOf, checkHealth } = await openReturningRegion();
  await checkHealth();
  crossRegions.mockImplementation(failure);
  expect(await nodeOf('eve')).toBe(EAST);
  await checkHealth();
  await checkHealth();
  expect(crossRegions.mock.calls).toEqual([['each-quorum'], ['serial'], ['each-quorum']]);
});
