/** Tests `cluster`, `region`, `ring` and `doctor` on a dedicated cluster with one node in each of two regions. */

import { afterAll, beforeAll } from '@jest/globals';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, startTestCluster } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { migrateCases } from '../../../app/storage/cassandra/migrate-cases.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';
import { fenceCases } from '../region/fence-cases.ts';
import { repairCases } from '../ring/repair-cases.ts';
import { restoreCases } from '../ring/restore-cases.ts';
import { ringCases } from '../ring/ring-cases.ts';
import { contactCases } from './contact-cases.ts';
import { driftCases } from './drift-cases.ts';
import { initCases } from './init-cases.ts';
import { keysCases } from './keys-cases.ts';

describeRing('an initially stopped cluster', () => {
  let ring: TestCluster | undefined;
  const theRing = () => {
    if (ring === undefined) throw new Error('the ring is not there');
    return ring;
  };
  beforeAll(async () => {
    ring = await startTestCluster({ nodesPerRegion: 1, begins: 'bare' });
  }, CLUSTER_WAIT_TIMEOUT_MS);
  afterAll(() => ring?.destroy());

  // The order matters: the first group initializes the cluster for the others.
  initCases(theRing);
  driftCases(theRing);
  contactCases(theRing);
  keysCases(theRing);
  migrateCases(theRing);
  repairCases(theRing);
  fenceCases(theRing);
  ringCases(theRing);
  restoreCases(theRing);
});
