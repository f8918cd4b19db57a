/** Differential tests that check the Cassandra simulator against a real cluster. */

import { setTimeout as wait } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { forEachConcurrent } from '../../../../app/platform/concurrency/for-each-concurrent.ts';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { createRandom } from '../../../../tools/prove/workload/random.ts';
import { retryStoreCall } from '../../../../tools/prove/workload/retry-store-call.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';
import { SEED } from '../../../support/seed.ts';
import { expectMatchesModel } from '../model-walk.ts';
import { accountOf, freshRecords, hexOf } from '../records.ts';
import { useSharedCluster } from './shared-cluster.ts';
import { simulatedCassandra } from './simulated-cassandra.ts';
import { WALKED_TABLES, walkStatements } from './statement-walk.ts';
import { storeOver, withFastClock } from './test-store.ts';
import { twinClient } from './twin-client.ts';

const STEPS = 50;
const TABLES_AT_ONCE = 4;
/** A timeout invalidates the comparison, so the run is retried. */
const TRIES_MAX = 5;
const MODEL_RUNS = 8;
const SECONDS_LEFT = 2;
const PAGE = 100;

describeRing('real and simulated Cassandra', () => {
  const cluster = useSharedCluster();

  test.each([SEED, SEED + 1000])('return the same results for random statement sequences: seed %d', async (seed) => {
    await forEachConcurrent(WALKED_TABLES.entries(), { atOnce: TABLES_AT_ONCE }, async ([index, table]) => {
      const random = createRandom(seed + index);
      await retryStoreCall(
        () => walkStatements([cluster.client, simulatedCassandra()], { table, steps: STEPS, random }),
        {
          triesMax: TRIES_MAX,
        },
      );
    });
  });

  test('return the same results during the model-based store test', () =>
    expectMatchesModel(
      () => storeOver({ client: withFastClock(twinClient(cluster.client, simulatedCassandra())) }).store,
      {
        runs: MODEL_RUNS,
      },
    ));

  const clients = (): readonly CassandraClient[] => [cluster.client, simulatedCassandra()];

  test('expire rows by TTL', async () => {
    freshRecords();
    const uid = hexOf(0xa0, 1, 16);
    for (const client of clients()) {
      const read = () => client.read(STATEMENTS.readEmailEntry, [uid]);
      await client.write(STATEMENTS.writeEmailEntry, [uid, 'ends', client.timestamp(), SECONDS_LEFT]);
      expect(await read()).toMatchObject([{ normalized_email: 'ends' }]);
      await wait((SECONDS_LEFT + 1) * 1000);
      expect(await read()).toEqual([]);
    }
  });

  test('return each account once in a paged scan', async () => {
    freshRecords();
    const accounts = [1, 2, 3].map((number) => accountOf(number));
    for (const client of clients()) {
      const { store } = storeOver({ client });
      for (const account of accounts) await store.createAccount(account, { replacesUid: undefined, events: [] });
      const found: unknown[] = [];
      let rows = await client.read(STATEMENTS.firstAccounts, [1]);
      while (rows.length > 0) {
        found.push(...rows.map((row) => row['normalized_email']));
        rows = await client.read(STATEMENTS.accountsAfter, [rows.at(-1)?.['normalized_email'], PAGE]);
      }
      expect(new Set(found).size).toBe(found.length);
      expect(found).toEqual(expect.arrayContaining(accounts.map(({ normalizedEmail }) => normalizedEmail)));
    }
  });
});
