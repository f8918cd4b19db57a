/**
 * The environment shared by fault-injection scenarios: one Cassandra cluster, a store per region, and services that
 * start on demand.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { pino } from 'pino';
import { openStore, type Store } from '../../../app/storage/open.ts';
import { fenceAndPrint } from '../../../cli/cassandra/region/fence.ts';
import { hintsHeldBy } from '../cluster/management.ts';
import type { TestCluster } from '../cluster/test-cluster.ts';
import { type Services, startServices } from '../services/services.ts';
import type { Random } from '../workload/random.ts';
import { realClock, type Testbed } from '../workload/testbed.ts';
import { withRetries } from '../workload/with-retries.ts';
import { createKilling, type Killing, type KillingOptions } from './killing.ts';
import { type Operator, openOperator } from './operator.ts';
import { openWithShortTtls, type ShortTtlStore } from './short-ttls.ts';
import { type Witness, witnessOf } from './witness.ts';

export interface ScenarioEnvironment {
  readonly cluster: TestCluster;
  /** The two regions that run services. Scenarios that simulate a region loss always take down the second region. */
  readonly regions: readonly [string, string];
  /** Controls the tie-breaking Cassandra node in a third region. */
  readonly witness: Witness;
  /**
   * Returns a region's read-write store.
   * @param options `aheadMs` sets the store's clock ahead.
   */
  store(region: string, options?: { readonly aheadMs?: number }): Promise<Store>;
  /** Returns a region's store with TTLs of seconds instead of years. */
  shortTtlStore(region: string): Promise<ShortTtlStore>;
  /** The stores of both regions, for a workload. */
  testbed(random: Random): Promise<Testbed>;
  /**
   * Returns a region's raw CQL session with the operator role. It reads at LOCAL_QUORUM and never consults the other
   * region.
   */
  operatorSession(region: string): Operator;
  /** Opens a region's store again, as a starting service does, and queries it. */
  startStore(region: string): Promise<void>;
  /**
   * Declares the second region lost (`fence`) or withdraws that declaration (`unfence`), as `picl-idp region` does.
   * Waits until the services have seen the change.
   */
  runRegionCommand(verb: 'fence' | 'unfence'): Promise<void>;
  /** Starts killing nodes in both regions. */
  startKilling(random: Random): Killing;
  /** Returns the dbwriters and webheads of both regions, starting them on first use. */
  services(): Promise<Services>;
  /** Heals all partitions, starts all nodes, and waits until they see each other and all hints are delivered. */
  recover(progress: (text: string) => void): Promise<void>;
  close(): Promise<void>;
}

export const SESSION_IDLE_MS = 28 * 86_400_000;
const SILENT = pino({ level: 'silent' });
const QUIET = { log: () => undefined, error: () => undefined };
/** Services poll for fences every two seconds, and are guaranteed to see one within five. */
const FENCE_PROPAGATION_MS = 5000;
const HINTS_TIMEOUT_MS = 180_000;
const POLL_MS = 500;
const PROBES_MAX = 3;

type ScenarioEnvironmentOptions = Pick<KillingOptions, 'killsMax'> & { readonly cluster: TestCluster };

export async function openEnvironment({
  cluster,
  ...killing
}: ScenarioEnvironmentOptions): Promise<ScenarioEnvironment> {
  const [first, second] = new Set(cluster.nodes.map(({ dataCentre }) => dataCentre));
  if (first === undefined || second === undefined)
    throw new RangeError('fault-injection tests need a cluster with two regions');
  const operators = new Map([
    [first, await openOperator(cluster, first)],
    [second, await openOperator(cluster, second)],
  ]);
  const operatorSession = (region: string): Operator => {
    const operator = operators.get(region);
    if (operator === undefined) throw new RangeError(`region must be ${first} or ${second}, got ${region}`);
    return operator;
  };
  const stores = new Map<string, Promise<Store>>();
  let services: Promise<Services> | undefined;

  const open = (region: string, { aheadMs = 0 } = {}): Store =>
    openStore({
      settings: {
        ...cluster.settings(region, 'dbwriter'),
        // A workload causes more cross-region confirmation reads than the default limits allow.
        CASSANDRA_CONFIRMATIONS_MAX: 1024,
        CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX: 10_000,
      },
      region,
      accountsHost: 'accounts.example',
      migrate: false,
      sessionIdleMs: SESSION_IDLE_MS,
      now: () => Date.now() + aheadMs,
      log: SILENT,
    });
  const openAndPing = async (region: string, aheadMs: number): Promise<Store> => {
    const opened = open(region, { aheadMs });
    await withRetries(() => opened.ping());
    return opened;
  };
  const store: ScenarioEnvironment['store'] = (region, { aheadMs = 0 } = {}) => {
    const name = `${region} ${aheadMs}`;
    const opened = stores.get(name) ?? openAndPing(region, aheadMs);
    stores.set(name, opened);
    return opened;
  };

  const short = new Map<string, Promise<ShortTtlStore>>();
  const shortTtlStore = (region: string): Promise<ShortTtlStore> => {
    const opened = short.get(region) ?? openWithShortTtls(cluster, { region, sessionIdleMs: SESSION_IDLE_MS });
    short.set(region, opened);
    return opened;
  };

  const witness = witnessOf(cluster, operatorSession(first));
  return {
    cluster,
    regions: [first, second],
    operatorSession,
    witness,
    store,
    shortTtlStore,
    testbed: async (random) => {
      const regions = await Promise.all([first, second].map(async (name) => ({ name, store: await store(name) })));
      return { regions, clock: realClock, random };
    },
    startStore: async (region) => {
      const opened = open(region);
      // Retry the ping, just as the health check of a starting service is retried.
      await withRetries(() => opened.ping(), { triesMax: PROBES_MAX }).finally(() => opened.close());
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
      await fenceAndPrint({ region: second, verb }, options, { output: QUIET, ask: async () => undefined });
      await wait(FENCE_PROPAGATION_MS);
    },
    startKilling: createKilling(cluster, { regions: [first, second], ...killing }),
    services: () => {
      services ??= startServices(cluster, [first, second]);
      return services;
    },
    recover: async (progress) => {
      await recoverCluster(cluster, progress);
      await (await services)?.startMissing();
    },
    close: async () => {
      await (await services)?.stop();
      for (const opened of stores.values()) await (await opened).close();
      for (const opened of short.values()) await (await opened).store.close();
      for (const operator of operators.values()) await operator.close();
    },
  };
}

async function recoverCluster(cluster: TestCluster, progress: (text: string) => void): Promise<void> {
  const { cuts, nodes } = await cluster.status();
  for (const [one, other] of cuts) await cluster.heal(one, other);
  const stateOf = (name: string) => nodes.find((node) => node.name === name)?.state;
  for (const node of cluster.nodes) if (stateOf(node.name) === 'frozen') await cluster.thaw(node);
  const missing = cluster.nodes.filter(({ name }) => stateOf(name) === 'stopped');
  if (missing.length > 0) progress(`starting ${missing.map(({ name }) => name).join(', ')}`);
  await Promise.all(missing.map((node) => cluster.start(node)));
  await cluster.waitUntilAllUp();
  await hintsDelivered(cluster, progress);
}

/** Waits until all hints are delivered. @throws Error on timeout. */
export async function hintsDelivered(cluster: TestCluster, progress: (text: string) => void): Promise<void> {
  const deadline = Date.now() + HINTS_TIMEOUT_MS;
  for (;;) {
    const held = await Promise.all(cluster.nodes.map(hintsHeldBy));
    const left = held.reduce((sum, count) => sum + count, 0);
    if (left === 0) return;
    if (Date.now() > deadline)
      throw new Error(`hints for ${left} nodes are still pending after ${HINTS_TIMEOUT_MS} ms`);
    progress(`waiting for hint delivery to ${left} nodes`);
    await wait(POLL_MS);
  }
}
