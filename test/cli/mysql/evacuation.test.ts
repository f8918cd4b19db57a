/** Tests the checks and steps of `sync evacuate` through a dbwriter. */

import { expect, test } from '@jest/globals';
import type { CassandraClient } from '../../../app/storage/cassandra/client.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { describeEvacuation } from '../../../cli/mysql/sync/evacuation.ts';
import { memoryCluster, storeOver } from '../../app/storage/cassandra/test-store.ts';
import { EMPTY_STORES } from '../../support/stores.ts';
import { expectEvacuation, openEvacuation } from './support/evacuation.ts';

const service = 'sync-1.5';

test.each(EMPTY_STORES)("on %s, a resumed evacuation moves only the lost node's users, for good", async (_, open) => {
  const { store, close } = await open();
  await expectEvacuation(store).finally(close);
});

test('an evacuation is refused if Cassandra has only a local quorum', async () => {
  await using cleanup = new AsyncDisposableStack();
  const cluster = memoryCluster();
  const read: CassandraClient['read'] = async (cql, values, options) => {
    if (options?.confirmed === 'serial') throw new StoreUnavailable('too few replicas');
    return cluster.client.read(cql, values, options);
  };
  const { plan } = await openEvacuation(storeOver(cluster, { client: { ...cluster.client, read } }).store, cleanup);
  await expect(plan()).rejects.toThrow('accounts are not writable in us-west-2 (Cassandra needs a global quorum');
});

test('an evacuation is refused unless the survivor is registered, healthy, open and large enough', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { store } = storeOver(memoryCluster());
  const { from, to, plan, signIn } = await openEvacuation(store, cleanup);
  for (const number of [1, 2]) await signIn(number);
  await store.updateNode(service, { node: to, capacity: 1 });
  await expect(plan()).rejects.toThrow(`${to} is limited to 1 users`);
  await store.updateNode(service, { node: to, closed: true });
  await expect(plan()).rejects.toThrow(`is closed: run npx picl-idp nodes update ${to} --no-closed`);
  await store.updateNode(service, { node: to, closed: false, down: true });
  await expect(plan()).rejects.toThrow(`${to} is marked down`);
  await expect(plan({ survivor: { url: to, probe: async () => 'a timeout' } })).rejects.toThrow(
    'is not healthy (a timeout)',
  );
  await store.removeNode(service, to);
  await expect(plan()).rejects.toThrow('sync init prod --region us-west-2');
  expect(await store.nodesOf(service)).toMatchObject([{ node: from, closed: false, down: false }]);
});

test('the summary gives the duration, and warns once the users exceed the estimated capacity', () => {
  const plan = {
    from: 'EAST',
    to: 'WEST',
    users: 6000,
    lostNodeResponds: false,
    perSecond: 10,
    usersMax: { heavy: 8000, mozilla: 70_000 },
  };
  const summary = (survivorUsers: number) => [...describeEvacuation({ ...plan, survivorUsers })].join('\n');
  expect(summary(2000)).toContain('about 10 min');
  expect(summary(2000)).toContain('Tell your users: "Saved passwords can revert');
  expect(summary(2000)).not.toContain('WARNING');
  expect(summary(2001)).toContain('WARNING: 8,001 users may overload WEST');
});
