/** Runs the concurrency tests of the conformance suites on real Cassandra, where Paxos picks the winner. */

import { describeRing } from '../../support/ring/describe-ring.ts';
import { openStoreFixture } from '../../support/store-fixture.ts';
import { describeAssignments } from '../assignment-conformance.ts';
import { describeStoreConformance } from '../conformance.ts';
import { describeDeviceCommands } from '../device-command-conformance.ts';
import { describeAccountSteps } from '../store-conformance.ts';
import { describeOtherSteps, describeTokenSteps } from '../token-conformance.ts';
import { backingOver, storeOver } from './ring-store.ts';
import { useSharedRing } from './shared-ring.ts';

const RACES = { racesOnly: true, losesAnswers: true };

describeRing('store conformance', () => {
  const ring = useSharedRing();
  const openStore = async () => storeOver(ring);
  describeAccountSteps('Cassandra', openStore, RACES);
  describeTokenSteps('Cassandra', openStore, RACES);
  describeOtherSteps('Cassandra', openStore, RACES);
  describeAssignments('Cassandra', openStore, RACES);
  const openFixture = () => openStoreFixture({ backing: backingOver(ring), remote: true });
  describeStoreConformance('Cassandra behind a dbwriter', openFixture, RACES);
  describeDeviceCommands('Cassandra behind a dbwriter', openFixture, RACES);
});
