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
  readonly ring: TestCluster;
  /** The two serving regions. Scenarios that lose a region lose the second. */
  readonly regions: readonly [string, string];
  readonly witness: Witness;
  /** Returns a region's connected dbwriter store. @param options `aheadMs` sets its clock ahead. */
  store(region: string, options?: { readonly aheadMs?: number }): Promise<Store>;
  /** Returns a region's store with TTLs of seconds instead of years. */
  shortClocks(region: string): Promise<ShortTtlStore>;
  /** The stores of both regions, for a workload. */
  testbed(random: Random): Promise<Testbed>;
  /** Returns a region's operator session. It reads at LOCAL_QUORUM, ignores fences and makes no confirmation reads. */
  operatorIn(region: string): Operator;
  /** Opens a region's store again, as a starting service does, and queries it. */
  startStore(region: string): Promise<void>;
  /** Fences or unfences the second region as `picl-idp region` does, and waits until services have seen the change. */
  fence(verb: 'fence' | 'unfence'): Promise<void>;
  /** Starts killing nodes in both regions. */
  startKilling(random: Random): Killing;
  /** Returns the dbwriters and webheads of both regions, starting them on first use. */
  services(): Promise<Services>;
  /** Heals all partitions, starts all nodes, and waits until they see each other and all hints are delivered. */
  mend(progress: (text: string) => void): Promise<void>;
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

type ScenarioEnvironmentOptions = Pick<KillingOptions, 'killsMax'> & { readonly ring: TestCluster };

export async function openEnvironment({ ring, ...killing }: ScenarioEnvironmentOptions): Promise<ScenarioEnvironment> {
  const [first, second] = new Set(ring.nodes.map(({ dataCentre }) => dataCentre));
  if (first === undefined || second === undefined)
    throw new RangeError('fault-injection tests need a cluster with two regions');
  const operators = new Map([
    [first, await openOperator(ring, first)],
    [second, await openOperator(ring, second)],
  ]);
  const operatorIn = (region: string): Operator => {
    const operator = operators.get(region);
    if (operator === undefined) throw new RangeError(`region must be ${first} or ${second}, got ${region}`);
    return operator;
  };
  const stores = new Map<string, Promise<Store>>();
  let services: Promise<Services> | undefined;

  const open = (region: string, { aheadMs = 0 } = {}): Store =>
    openStore({
      settings: {
        ...ring.settings(region, 'dbwriter'),
        // A workload needs more confirmations than a single client may cause.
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
  const shortClocks = (region: string): Promise<ShortTtlStore> => {
    const opened = short.get(region) ?? openWithShortTtls(ring, { region, sessionIdleMs: SESSION_IDLE_MS });
    short.set(region, opened);
    return opened;
  };

  const witness = witnessOf(ring, operatorIn(first));
  return {
    ring,
    regions: [first, second],
    operatorIn,
    witness,
    store,
    shortClocks,
    testbed: async (random) => {
      const regions = await Promise.all([first, second].map(async (name) => ({ name, store: await store(name) })));
      return { regions, clock: realClock, random };
    },
    startStore: async (region) => {
      const opened = open(region);
      // Retried, as health checks of a starting service are.
      await withRetries(() => opened.ping(), { triesMax: PROBES_MAX }).finally(() => opened.close());
    },
    fence: async (verb) => {
      const options = { ring: ring.file, yes: true, dryRun: false, json: false, assembly: '', reason: 'npm run prove' };
      await fenceAndPrint({ region: second, verb }, options, { output: QUIET, ask: async () => undefined });
      await wait(FENCE_PROPAGATION_MS);
    },
    startKilling: createKilling(ring, { regions: [first, second], ...killing }),
    services: () => {
      services ??= startServices(ring, [first, second]);
      return services;
    },
    mend: async (progress) => {
      await recoverCluster(ring, progress);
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

async function recoverCluster(ring: TestCluster, progress: (text: string) => void): Promise<void> {
  const { cuts, nodes } = await ring.status();
  for (const [one, other] of cuts) await ring.heal(one, other);
  const stateOf = (name: string) => nodes.find((node) => node.name === name)?.state;
  for (const node of ring.nodes) if (stateOf(node.name) === 'frozen') await ring.thaw(node);
  const missing = ring.nodes.filter(({ name }) => stateOf(name) === 'stopped');
  if (missing.length > 0) progress(`starting ${missing.map(({ name }) => name).join(', ')}`);
  await Promise.all(missing.map((node) => ring.start(node)));
  await ring.waitUntilAllUp();
  await hintsDelivered(ring, progress);
}

/** Waits until all hints are delivered. @throws Error on timeout. */
export async function hintsDelivered(ring: TestCluster, progress: (text: string) => void): Promise<void> {
  const deadline = Date.now() + HINTS_TIMEOUT_MS;
  for (;;) {
    const held = await Promise.all(ring.nodes.map(hintsHeldBy));
    const left = held.reduce((sum, count) => sum + count, 0);
    if (left === 0) return;
    if (Date.now() > deadline)
      throw new Error(`hints for ${left} nodes are still pending after ${HINTS_TIMEOUT_MS} ms`);
    progress(`waiting for hint delivery to ${left} nodes`);
    await wait(POLL_MS);
  }
}
