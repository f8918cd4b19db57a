/** Runs the concurrency tests of the conformance suites on real Cassandra, where Paxos picks the winner. */

import { test } from '@jest/globals';
import { expectEvacuation } from '../../../cli/mysql/support/evacuation.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';
import { openStoreFixture } from '../../../support/store-fixture.ts';
import { describeAssignments } from '../assignment-conformance.ts';
import { describeStoreConformance } from '../conformance.ts';
import { describeDeviceCommands } from '../device-command-conformance.ts';
import { describeAccountOperations } from '../store-conformance.ts';
import { describeLimitsAndEvents, describeTokenOperations } from '../token-conformance.ts';
import { useSharedCluster } from './shared-cluster.ts';
import { backingOver, storeOver } from './test-store.ts';

const RACES = { racesOnly: true, losesAnswers: true };

describeRing('store conformance', () => {
  const cluster = useSharedCluster();
  const openStore = async () => storeOver(cluster);
  describeAccountOperations('Cassandra', openStore, RACES);
  describeTokenOperations('Cassandra', openStore, RACES);
  describeLimitsAndEvents('Cassandra', openStore, RACES);
  describeAssignments('Cassandra', openStore, RACES);
  test("new users spread over two nodes, and an evacuation moves only the lost node's", async () => {
    const { store, close } = await openStore();
    await expectEvacuation(store).finally(close);
  });
  const openFixture = () => openStoreFixture({ backing: backingOver(cluster), remote: true });
  describeStoreConformance('Cassandra behind a dbwriter', openFixture, RACES);
  describeDeviceCommands('Cassandra behind a dbwriter', openFixture, RACES);
});
