/** Runs the cases of `all-regions-cases.ts` on real Cassandra, without hints that would repair a region by themselves. */

import { afterAll, beforeAll, jest } from '@jest/globals';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { connectCassandra } from '../../../../app/storage/cassandra/connect.ts';
import { disableHints, enableHints } from '../../../../tools/prove/cluster/management.ts';
import type { TestCluster } from '../../../../tools/prove/cluster/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, useTestCluster } from '../../../../tools/prove/cluster/use-cluster.ts';
import { openEnvironment, type ScenarioEnvironment } from '../../../../tools/prove/environment/environment.ts';
import { withRetries } from '../../../../tools/prove/workload/with-retries.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { allRegionsCases, EAST, WEST } from './all-regions-cases.ts';

jest.setTimeout(400_000);

describeRing('two regions and a witness', () => {
  let cluster: TestCluster;
  let environment: ScenarioEnvironment;
  let east: CassandraClient;
  let west: CassandraClient;

  const connect = async (region: string) => {
    const settings = { ...cluster.settings(region, 'dbwriter'), CASSANDRA_REQUEST_MS_MAX: 10_000 };
    return (await withRetries(() => connectCassandra({ settings, now: Date.now, log: SILENT }))).client;
  };
  beforeAll(async () => {
    cluster = await useTestCluster();
    environment = await openEnvironment({ cluster, killsMax: 0 });
    await environment.witness.join();
    await Promise.all(cluster.nodes.map(disableHints));
    east = await connect(EAST);
    west = await connect(WEST);
  }, CLUSTER_WAIT_TIMEOUT_MS);

  allRegionsCases({
    clientIn: (region) => (region === EAST ? east : west),
    cut: () => cluster.cut(EAST, WEST),
    heal: async () => {
      if ((await cluster.status()).cuts.length > 0) await cluster.heal(EAST, WEST);
    },
    run: (verb) => environment.runRegionCommand(verb),
  });

  afterAll(async () => {
    await Promise.all(cluster.nodes.map(enableHints));
    await environment.runRegionCommand('unfence');
    await Promise.all([east?.close(), west?.close(), environment.close()]);
    await cluster.close();
  });
});
