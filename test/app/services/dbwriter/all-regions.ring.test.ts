/** Runs the cases of `all-regions-cases.ts` on real Cassandra, without hints that would repair a region by themselves. */

import { afterAll, beforeAll, jest } from '@jest/globals';
import type { CqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { connectCassandra } from '../../../../app/storage/cassandra/connect.ts';
import { openEnvironment, type ScenarioEnvironment } from '../../../../tools/prove/environment/environment.ts';
import { retryStoreCall } from '../../../../tools/prove/workload/retry-store-call.ts';
import { disableHints, enableHints } from '../../../../tools/rigs/cassandra/management.ts';
import { openNodeSession } from '../../../../tools/rigs/cassandra/node-session.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, useTestCluster } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { until } from '../../../../tools/waiting.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { allRegionsCases, EAST, WEST } from './all-regions-cases.ts';

jest.setTimeout(400_000);

async function reachesAllNodes(coordinator: CqlSession): Promise<boolean> {
  const cql = "SELECT uid FROM picl_claims.accounts WHERE normalized_email = 'nobody'";
  return coordinator.read(cql, [], { consistency: 'all' }).then(
    () => true,
    () => false,
  );
}

describeRing('two regions and a witness', () => {
  let cluster: TestCluster;
  let environment: ScenarioEnvironment;
  let east: CassandraClient;
  let west: CassandraClient;
  let coordinators: readonly CqlSession[] = [];

  const connect = async (region: string) => {
    const settings = { ...cluster.settings(region, 'dbwriter'), CASSANDRA_REQUEST_MS_MAX: 10_000 };
    return (await retryStoreCall(() => connectCassandra({ settings, now: Date.now, log: SILENT }))).client;
  };
  beforeAll(async () => {
    cluster = await useTestCluster();
    environment = await openEnvironment({ cluster, killsMax: 0 });
    await environment.witness.join();
    await Promise.all(cluster.nodes.map(disableHints));
    east = await connect(EAST);
    west = await connect(WEST);
    coordinators = await Promise.all(cluster.nodes.map((node) => openNodeSession(cluster.description, node)));
  }, CLUSTER_WAIT_TIMEOUT_MS);

  allRegionsCases({
    clientIn: (region) => (region === EAST ? east : west),
    cut: () => cluster.cut(EAST, WEST),
    heal: async () => {
      if ((await cluster.status()).cuts.length > 0) await cluster.heal(EAST, WEST);
    },
    // Each pair of nodes recovers at its own time, so a request that succeeds proves it only for its coordinator.
    waitUntilConnected: async () => {
      for (const coordinator of coordinators)
        await until('a node to reach all others', () => reachesAllNodes(coordinator), {
          timeoutMs: 180_000,
          intervalMs: 500,
        });
    },
    run: (verb) => environment.runRegionCommand(verb),
  });

  afterAll(async () => {
    await Promise.all(cluster.nodes.map(enableHints));
    await environment.runRegionCommand('unfence');
    await Promise.all(coordinators.map((coordinator) => coordinator.close()));
    await Promise.all([east?.close(), west?.close(), environment.close()]);
    await cluster.close();
  });
});
