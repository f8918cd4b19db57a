/** Smoke-tests the Cassandra benchmarks on the test run's cluster. */

import { dirname } from 'node:path';
import { beforeAll, expect, test } from '@jest/globals';
import { CASSANDRA_BENCHMARKS } from '../../../tools/bench/all-benchmarks.ts';
import type { BenchmarkReport } from '../../../tools/bench/run-benchmark.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, useTestCluster } from '../../../tools/rigs/cassandra/use-cluster.ts';
import { describeRing } from '../../support/cassandra/describe-ring.ts';
import { ANY_NUMBER, BRIEF_TEST_TIMEOUT_MS, runBriefly } from './brief-run.ts';

/** Skips `ring.ready`, because the test run already starts a cluster the same way. */
const names = CASSANDRA_BENCHMARKS.map(({ name }) => name).filter((name) => name !== 'ring.ready');

describeRing('on a real Cassandra cluster', () => {
  let measured: readonly BenchmarkReport[] = [];
  beforeAll(async () => {
    const ring = await useTestCluster();
    // Release the cluster lock, because the benchmark acquires it itself.
    await ring.close();
    measured = await runBriefly(names, { PICL_IDP_RING: dirname(ring.file) });
  }, CLUSTER_WAIT_TIMEOUT_MS + BRIEF_TEST_TIMEOUT_MS);

  test.each(names)('%s produces a measurement', (name) => {
    const row = measured.find((one) => one.name === name);
    expect(row?.error).toBeUndefined();
    expect(row).toMatchObject({ value: ANY_NUMBER, limit: ANY_NUMBER, ratio: ANY_NUMBER });
  });
});
