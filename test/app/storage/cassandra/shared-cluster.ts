/** Gives store tests a dbwriter client on the shared Cassandra cluster, with timeouts and retries for a loaded host. */

import { afterAll, beforeAll, jest } from '@jest/globals';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { connectCassandra } from '../../../../app/storage/cassandra/connect.ts';
import { retryStoreCall } from '../../../../tools/prove/workload/retry-store-call.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { CLUSTER_WAIT_TIMEOUT_MS, useTestCluster } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { withFastClock } from './test-store.ts';

/** Generous, because six Cassandra nodes and the tests share two cores. */
const REQUEST_TIMEOUT_MS = 10_000;
const TEST_TIMEOUT_MS = 180_000;
/** A SERIAL read can fail repeatedly under Paxos contention. */
const READS_MAX = 5;

interface SharedCluster {
  readonly ring: TestCluster;
  readonly client: CassandraClient;
}

/**
 * Call inside a `describeRing` block. Acquires the cluster and connects before the block's tests, and releases it after
 * them.
 */
export function useSharedCluster(): SharedCluster {
  jest.setTimeout(TEST_TIMEOUT_MS);
  let ring: TestCluster;
  let opened: Awaited<ReturnType<typeof connectCassandra>>;
  let client: CassandraClient;
  beforeAll(async () => {
    ring = await useTestCluster();
    const region = ring.nodes[0]?.dataCentre ?? '';
    const settings = { ...ring.settings(region, 'dbwriter'), CASSANDRA_REQUEST_MS_MAX: REQUEST_TIMEOUT_MS };
    opened = await retryStoreCall(() => connectCassandra({ settings, now: Date.now, log: SILENT }));
    client = withFastClock(withReadRetries(opened.client));
  }, CLUSTER_WAIT_TIMEOUT_MS);
  afterAll(async () => {
    await opened?.client.close();
    await ring?.close();
  });
  return {
    get ring() {
      return ring;
    },
    get client() {
      return client;
    },
  };
}

function withReadRetries(client: CassandraClient): CassandraClient {
  return { ...client, read: (...args) => retryStoreCall(() => client.read(...args), { triesMax: READS_MAX }) };
}
