/** Gives store tests a dbwriter client on the shared Cassandra cluster, with timeouts and retries for a loaded host. */

import { afterAll, beforeAll, jest } from '@jest/globals';
import { openRing } from '../../../app/storage/cassandra/open-ring.ts';
import type { RingClient } from '../../../app/storage/cassandra/ring-client.ts';
import type { Ring } from '../../../tools/prove/ring/ring.ts';
import { RING_WAIT_MS_MAX, useRing } from '../../../tools/prove/ring/use-ring.ts';
import { withRetries } from '../../../tools/prove/workload/with-retries.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { withFastClock } from './ring-store.ts';

/** Generous, because six Cassandra nodes and the tests share two cores. */
const REQUEST_MS_MAX = 10_000;
const TEST_MS_MAX = 180_000;
/** A SERIAL read can fail repeatedly under Paxos contention. */
const READS_MAX = 5;

interface SharedRing {
  readonly ring: Ring;
  readonly client: RingClient;
}

/**
 * Call inside a `describeRing` block. Acquires the cluster and connects before the block's tests, and releases it after
 * them.
 */
export function useSharedRing(): SharedRing {
  jest.setTimeout(TEST_MS_MAX);
  let ring: Ring;
  let opened: Awaited<ReturnType<typeof openRing>>;
  let client: RingClient;
  beforeAll(async () => {
    ring = await useRing();
    const region = ring.nodes[0]?.dataCentre ?? '';
    const settings = { ...ring.settings(region, 'dbwriter'), CASSANDRA_REQUEST_MS_MAX: REQUEST_MS_MAX };
    opened = await withRetries(() => openRing({ settings, now: Date.now, log: SILENT }));
    client = withFastClock(patient(opened.client));
  }, RING_WAIT_MS_MAX);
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

function patient(client: RingClient): RingClient {
  return { ...client, read: (...asked) => withRetries(() => client.read(...asked), { triesMax: READS_MAX }) };
}
