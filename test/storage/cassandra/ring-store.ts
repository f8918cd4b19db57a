/** Creates test stores on a real or simulated Cassandra client. Each store gets a separate feed and counters. */

import { randomBytes } from 'node:crypto';
import { type Confirmations, createConfirmations } from '../../../app/storage/cassandra/confirmation.ts';
import { createCassandraReader } from '../../../app/storage/cassandra/reader.ts';
import type { RingClient } from '../../../app/storage/cassandra/ring-client.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { createCassandraStore } from '../../../app/storage/cassandra/store.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { Store } from '../../../app/storage/open.ts';
import { SESSION_IDLE_MS, type StoreBacking } from '../../support/store-fixture.ts';
import { simulatedRing } from './simulated-ring.ts';

const STEP_MS_MAX = 60_000;
const TWO_MINUTES_MS = 120_000;

/** A real or simulated cluster. */
interface StoreRing {
  readonly client: RingClient;
}

/** Creates a simulated cluster whose events are readable immediately. */
export function memoryRing(): StoreRing {
  return { client: withFastClock(simulatedRing()) };
}

/**
 * Advances the cluster's time by two minutes on each read of it, which skips the feed's visibility delay and pending
 * timeout.
 */
export function withFastClock(client: RingClient): RingClient {
  let looks = 0;
  return {
    ...client,
    read: async (cql, parameters, options) => {
      const rows = await client.read(cql, parameters, options);
      if (cql !== STATEMENTS.readTime) return rows;
      looks += 1;
      return rows.map(({ ms }) => ({ ms: Number(ms) + looks * TWO_MINUTES_MS }));
    },
  };
}

/** Creates confirmations with limits too high to affect tests. */
export function confirmationsOf(client: Pick<RingClient, 'read' | 'dataCentres'>): Confirmations {
  return createConfirmations({
    client,
    fences: { isFenced: () => false },
    dataCentre: 'none of them',
    perAddressMax: 1_000_000,
    inFlightMax: 1000,
    now: Date.now,
  });
}

interface RingStoreOptions {
  /** Replaces the cluster's client, for example with a wrapper. */
  readonly client?: RingClient;
  /** The region of the counters and events. @default a unique name */
  readonly region?: string;
  readonly now?: () => number;
  readonly stepMsMax?: number;
}

export function storeOver(ring: StoreRing, options: RingStoreOptions = {}) {
  const { client = ring.client, region = newRegion(), now = Date.now, stepMsMax = STEP_MS_MAX } = options;
  const own = closable(client);
  const store: Store = createCassandraStore({
    client: own,
    confirmations: confirmationsOf(own),
    region,
    now,
    sessionIdleMs: SESSION_IDLE_MS,
    stepMsMax,
  });
  return { store, close: () => store.close() };
}

export function newRegion(): string {
  return `test-${randomBytes(8).toString('hex')}`;
}

export function backingOver(ring: StoreRing, options: RingStoreOptions = {}): StoreBacking {
  const { store, close } = storeOver(ring, options);
  const client = closable(options.client ?? ring.client);
  const reader = createCassandraReader({ client, confirmations: confirmationsOf(client) });
  return { store, reader, close };
}

/** Wraps the shared client, so that closing one store does not affect other tests. */
function closable(client: RingClient): RingClient {
  let isClosed = false;
  const refuse = () => {
    if (isClosed) throw new StoreUnavailable('the store is closed');
  };
  return {
    ...client,
    read: async (...asked) => {
      refuse();
      return client.read(...asked);
    },
    write: async (...asked) => {
      refuse();
      return client.write(...asked);
    },
    decide: async (...asked) => {
      refuse();
      return client.decide(...asked);
    },
    close: async () => {
      isClosed = true;
    },
  };
}
