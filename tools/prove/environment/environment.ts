/**
 * The environment shared by fault-injection scenarios: one Cassandra cluster, a store per region, and services that
 * start on demand.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { pino } from 'pino';
import { openStore, type Store } from '../../../app/storage/open.ts';
import { fenceAndPrint } from '../../../cli/cassandra/region/fence.ts';
import { countPendingHints } from '../../rigs/cassandra/management.ts';
import type { TestCluster } from '../../rigs/cassandra/test-cluster.ts';
import { waitWhile } from '../../waiting.ts';
import { type Services, startServices } from '../services/services.ts';
import { planRegionServices } from '../services/settings.ts';
import type { Random } from '../workload/random.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';
import { realClock, type Testbed } from '../workload/testbed.ts';
import { createNodeKiller, type NodeKiller, type NodeKillerOptions } from './node-killer.ts';
import { type OperatorSession, openOperatorSession } from './operator.ts';
import { openWithShortTtls, type ShortTtlStore } from './short-ttls.ts';
import { createWitnessControl, type Witness } from './witness.ts';

/** What scenarios need from every store. */
export interface StoreEnvironment {
  /** The two regions that run services. Cassandra scenarios that simulate a region loss take down the second. */
  readonly regions: readonly [string, string];
  /**
   * Returns the store that executes a region's writes.
   * @param options `aheadMs` sets the store's clock ahead.
   */
  store(region: string, options?: { readonly aheadMs?: number }): Promise<Store>;
  /** Returns the dependencies of a workload: both regions' stores, a clock and a random generator. */
  testbed(random: Random): Promise<Testbed>;
  /** Whether a region's own database has a session. */
  hasSession(region: string, storedId: string): Promise<boolean>;
  /** Opens a region's store again, as a starting service does, and queries it. */
  startStore(region: string): Promise<void>;
  /** Starts killing and restarting database servers. */
  startKilling(random: Random): NodeKiller;
  /** Returns the dbwriters and webheads of both regions, starting them on first use. */
  services(): Promise<Services>;
  /** Waits until all database servers are up and have all writes. */
  waitForReplication(progress: (text: string) => void): Promise<void>;
  /** Heals all partitions, starts all servers, and waits for replication. */
  recover(progress: (text: string) => void): Promise<void>;
  close(): Promise<void>;
}

export interface ScenarioEnvironment extends StoreEnvironment {
  readonly cluster: TestCluster;
  /** Controls the tie-breaking Cassandra node in a third region. */
  readonly witness: Witness;
  /** Returns a region's store with TTLs of seconds instead of years. */
  shortTtlStore(region: string): Promise<ShortTtlStore>;
  /**
   * Returns a region's raw CQL session with the operator role. It reads at LOCAL_QUORUM and never consults the other
   * region.
   */
  operatorSession(region: string): OperatorSession;
  /**
   * Declares the second region lost (`fence`) or withdraws that declaration (`unfence`), as `picl-idp region` does.
   * Waits until the services have seen the change.
   */
  runRegionCommand(verb: 'fence' | 'unfence'): Promise<void>;
}

export const SESSION_IDLE_MS = 28 * 86_400_000;
const SILENT_LOGGER = pino({ level: 'silent' });
const SILENT_OUTPUT = { log: () => undefined, error: () => undefined };
/** How long services may take to notice that a region was fenced or unfenced. They poll every two seconds. */
const FENCE_PROPAGATION_MS = 5000;
const HINTS_TIMEOUT_MS = 180_000;
const POLL_INTERVAL_MS = 500;
const FIND_SESSION = 'SELECT stored_id FROM picl.sessions WHERE stored_id = ?';
const MAX_PING_ATTEMPTS = 3;

interface ScenarioEnvironmentOptions extends Pick<NodeKillerOptions, 'killsMax'> {
  readonly cluster: TestCluster;
}

export async function openEnvironment({
  cluster,
  ...killOptions
}: ScenarioEnvironmentOptions): Promise<ScenarioEnvironment> {
  const [firstRegion, secondRegion] = new Set(cluster.nodes.map(({ dataCentre }) => dataCentre));
  if (firstRegion === undefined || secondRegion === undefined)
    throw new RangeError('fault-injection tests need a cluster with two regions');
  const operators = new Map([
    [firstRegion, await openOperatorSession(cluster, firstRegion)],
    [secondRegion, await openOperatorSession(cluster, secondRegion)],
  ]);
  const operatorSession = (region: string): OperatorSession => {
    const operator = operators.get(region);
    if (operator === undefined) throw new RangeError(`region must be ${firstRegion} or ${secondRegion}, got ${region}`);
    return operator;
  };
  const stores = new Map<string, Promise<Store>>();
  let services: Promise<Services> | undefined;

  const openRegionStore = (region: string, { aheadMs = 0 } = {}): Store =>
    openStore({
      settings: {
        ...cluster.settings(region, 'dbwriter'),
        // The store confirms a local miss with a cross-region read. Test workloads cause more of these reads than the
        // default limits allow.
        CASSANDRA_CONFIRMATIONS_MAX: 1024,
        CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX: 10_000,
      },
      region,
      accountsHost: 'accounts.example',
      migrate: false,
      sessionIdleMs: SESSION_IDLE_MS,
      now: () => Date.now() + aheadMs,
      log: SILENT_LOGGER,
    });
  const openAndPing = async (region: string, aheadMs: number): Promise<Store> => {
    const regionStore = openRegionStore(region, { aheadMs });
    await retryStoreCall(() => regionStore.ping());
    return regionStore;
  };
  const store: ScenarioEnvironment['store'] = (region, { aheadMs = 0 } = {}) => {
    const name = `${region} ${aheadMs}`;
    return stores.getOrInsertComputed(name, () => openAndPing(region, aheadMs));
  };

  const shortTtlStores = new Map<string, Promise<ShortTtlStore>>();
  const shortTtlStore = (region: string): Promise<ShortTtlStore> =>
    shortTtlStores.getOrInsertComputed(region, () =>
      openWithShortTtls(cluster, { region, sessionIdleMs: SESSION_IDLE_MS }),
    );

  const witness = createWitnessControl(cluster, operatorSession(firstRegion));
  return {
    cluster,
    regions: [firstRegion, secondRegion],
    operatorSession,
    witness,
    store,
    shortTtlStore,
    testbed: async (random) => {
      const regions = await Promise.all(
        [firstRegion, secondRegion].map(async (name) => ({ name, store: await store(name) })),
      );
      return { regions, clock: realClock, random };
    },
    hasSession: async (region, storedId) =>
      (await operatorSession(region).execute(FIND_SESSION, [storedId])).length > 0,
    waitForReplication: async (progress) => {
      await cluster.waitUntilAllUp();
      await waitForHintDelivery(cluster, progress);
    },
    startStore: async (region) => {
      const regionStore = openRegionStore(region);
      // Retry the ping, just as the health check of a starting service is retried.
      await retryStoreCall(() => regionStore.ping(), { triesMax: MAX_PING_ATTEMPTS }).finally(() =>
        regionStore.close(),
      );
    },
    runRegionCommand: async (verb) => {
      const options = {
        ring: cluster.file,
        yes: true,
        dryRun: false,
        json: false,
        assembly: '',
        reason: 'npm run prove',
      };
      await fenceAndPrint({ region: secondRegion, verb }, options, {
        output: SILENT_OUTPUT,
        prompt: async () => undefined,
      });
      await wait(FENCE_PROPAGATION_MS);
    },
    startKilling: createNodeKiller(cluster, { regions: [firstRegion, secondRegion], ...killOptions }),
    services: () => {
      // No scenario calls the token server.
      services ??= startServices([firstRegion, secondRegion], (options) =>
        planRegionServices(cluster, options).filter(({ name }) => name !== 'tokenserver'),
      );
      return services;
    },
    recover: async (progress) => {
      await recoverCluster(cluster, progress);
      await (await services)?.startMissing();
    },
    close: async () => {
      await (await services)?.stop();
      for (const regionStore of stores.values()) await (await regionStore).close();
      for (const opened of shortTtlStores.values()) await (await opened).store.close();
      for (const operator of operators.values()) await operator.close();
    },
  };
}

async function recoverCluster(cluster: TestCluster, progress: (text: string) => void): Promise<void> {
  const { cuts, nodes } = await cluster.status();
  for (const [regionA, regionB] of cuts) await cluster.heal(regionA, regionB);
  const stateOf = (name: string) => nodes.find((node) => node.name === name)?.state;
  for (const node of cluster.nodes) if (stateOf(node.name) === 'frozen') await cluster.thaw(node);
  const stoppedNodes = cluster.nodes.filter(({ name }) => stateOf(name) === 'stopped');
  if (stoppedNodes.length > 0) progress(`starting ${stoppedNodes.map(({ name }) => name).join(', ')}`);
  await Promise.all(stoppedNodes.map((node) => cluster.start(node)));
  await cluster.waitUntilAllUp();
  await waitForHintDelivery(cluster, progress);
}

/** Waits until all hints are delivered. @throws Error on timeout. */
export async function waitForHintDelivery(cluster: TestCluster, progress: (text: string) => void): Promise<void> {
  await waitWhile({ timeoutMs: HINTS_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS }, async () => {
    const hintCounts = await Promise.all(cluster.nodes.map(countPendingHints));
    const pendingCount = hintCounts.reduce((sum, count) => sum + count, 0);
    if (pendingCount === 0) return undefined;
    progress(`waiting for hint delivery to ${pendingCount} nodes`);
    return `hints for ${pendingCount} nodes are still pending after ${HINTS_TIMEOUT_MS} ms`;
  });
}
