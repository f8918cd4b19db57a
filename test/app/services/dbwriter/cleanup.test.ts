/** Runs the cleanup of Sync data on SQLite and simulated Cassandra. */

import { describe, test } from '@jest/globals';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { startCleanup } from '../../../../app/services/dbwriter/assignments/cleanup.ts';
import { listPurgeEntries } from '../../../../app/storage/cassandra/assignments/left-data-operations.ts';
import { until } from '../../../../tools/waiting.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { assignUser, EMPTY_STORES } from '../../../support/stores.ts';
import { memoryCluster, storeOver } from '../../storage/cassandra/test-store.ts';
import { cleanupCases } from './cleanup-cases.ts';

describe.each(EMPTY_STORES)('%s', (_name, open) => cleanupCases(open));

test("Cassandra's queue ends up empty after more than a page of a removed node's entries", async () => {
  const service = 'sync-1.5';
  const node = 'https://lost.example';
  const cluster = memoryCluster();
  let aheadMs = 0;
  const now = () => Date.now() + aheadMs;
  const { store, close } = storeOver(cluster, { now });
  await using stack = new AsyncDisposableStack();
  stack.defer(close);
  await store.addNode(service, { node, capacity: 1 });
  for (let count = 0; count < 110; count += 1) await assignUser(store, 'ana@accounts.example', { node });
  await store.removeNode(service, node);
  aheadMs = 46 * DAY_MS;
  const unused = () => Promise.reject(new Error('unused'));
  const stop = startCleanup({ store, accountOf: unused, storage: unused, node, now, log: SILENT, intervalMs: 10 });
  stack.defer(async () => void (await stop()));
  await until('an empty queue', async () => (await listPurgeEntries(cluster.client, service)).length === 0);
});
