/** Cassandra benchmarks: cluster startup time, and service throughput compared with the plain driver. */

import { availableParallelism } from 'node:os';
import { normalizeEmail } from '../../../app/domain/accounts/email-address.ts';
import { storedTokenId } from '../../../app/domain/accounts/sealing.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { fetchCassandra } from '../../../cli/cassandra/jars.ts';
import { missingClusterPrerequisites } from '../../prove/cluster/prerequisites.ts';
import type { TestCluster } from '../../prove/cluster/test-cluster.ts';
import { startTestCluster, useTestCluster } from '../../prove/cluster/use-cluster.ts';
import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import { createCpuMeter } from '../cpu-time.ts';
import { type Services, startServices } from '../services.ts';
import { checkedRate, measureTotalRate, startCassandraBaseline, startCreateLoad, startGenerator } from '../workers.ts';
import type { Sequence } from './bare-ring.ts';
import { createAccounts } from './create.ts';
import { createStatementRecorder } from './creations.ts';

const CORES = availableParallelism();
const ROUNDS = 9;
const ACCOUNTS = 40;
const SETUP_CONCURRENCY = 4;
/** Concurrency of both the polls and the baseline's reads. */
const POLLS_IN_FLIGHT = 16 * CORES;
const POLL_MS = 1500;
const POLL_WARM_UP_MS = 8000;
const CREATIONS = 200;
const CREATIONS_IN_FLIGHT = 16;
/** Concurrency of the warm-up rounds. It ramps up because cold JVMs time out under full load. */
const WARM_UP_CONCURRENCIES = [2, 4, 8, CREATIONS_IN_FLIGHT];

const missing = () => (hasRunningCluster() ? [] : missingClusterPrerequisites());

export const clusterReady: Benchmark = {
  name: 'ring.ready',
  targetRatio: 90,
  lowerIsBetter: true,
  missing: () =>
    hasRunningCluster()
      ? ['a cluster to start: PICL_IDP_RING names one that is already running']
      : missingClusterPrerequisites(),
  run: async () => {
    const { readySeconds } = await useSharedCluster();
    return { value: readySeconds, baseline: 1, ratio: readySeconds, unit: 's' };
  },
};

/**
 * Compares status polls through the public API with the two CQL reads that a poll needs: the session and its account.
 */
export const cassandraStatusPoll: Benchmark = {
  name: 'cassandra.status.poll',
  targetRatio: 0.85,
  missing,
  run: async (bench) => {
    const { cluster } = await useSharedCluster();
    const { region } = servingRegionsOf(cluster);
    const services = await startServices(bench, { ring: cluster.access(region) });
    const generator = startGenerator(bench);
    const readers = Array.from({ length: CORES }, () => startCassandraBaseline(bench));
    await measureTotalRate(readers, { kind: 'connect', settings: cluster.settings(region, 'webhead') });
    const creations = bench.count(ACCOUNTS);
    const { signers } = await createAccounts({ ...dbwriterEndpoint(services), creations, inFlight: SETUP_CONCURRENCY });
    const sequences = signers.map(({ id, email }) => pollSequence(storedTokenId(id), normalizeEmail(email)));
    const request = { url: services.url('webhead'), method: 'GET', path: '/v1/recovery_email/status' } as const;
    const poll = (ms: number) => generator.run({ ...request, signers, connections: POLLS_IN_FLIGHT, ms: bench.ms(ms) });
    const readDirectly = (ms: number) =>
      measureTotalRate(readers, { kind: 'repeat', sequences, inFlight: POLLS_IN_FLIGHT / CORES, ms: bench.ms(ms) });
    await readDirectly(POLL_WARM_UP_MS);
    await poll(POLL_WARM_UP_MS);
    const meter = createCpuMeter(services);
    const result = await compareWithBaseline(bench, {
      rounds: ROUNDS,
      measureBaseline: () => readDirectly(POLL_MS),
      measure: async () => checkedRate(await meter.during(() => poll(POLL_MS))),
    });
    return { ...result, unit: 'polls/s', cpuMsPerRequest: meter.perRequest() };
  },
};

/** PICL_IDP_RING names the directory of a cluster that is already running. */
const hasRunningCluster = () => process.env['PICL_IDP_RING'] !== undefined;

function pollSequence(storedId: string, normalizedEmail: string): Sequence {
  const consistency = 'localQuorum';
  return [
    [{ cql: STATEMENTS.readSession, parameters: [storedId], consistency }],
    [{ cql: STATEMENTS.readAccount, parameters: [normalizedEmail], consistency }],
  ];
}

/** Compares account creation through the dbwriter service with executing the same CQL statements directly. */
export const cassandraCreate: Benchmark = {
  name: 'cassandra.create',
  targetRatio: 0.7,
  missing,
  run: async (bench) => {
    const { cluster } = await useSharedCluster();
    const { region, regions } = servingRegionsOf(cluster);
    const services = await startServices(bench, { ring: cluster.access(region) });
    const createWorker = startCreateLoad(bench);
    const baselineWorker = startCassandraBaseline(bench);
    const recordStatements = createStatementRecorder({ region, regions });
    await baselineWorker.run({ kind: 'connect', settings: cluster.settings(region, 'dbwriter') });
    const creations = bench.count(CREATIONS);
    const create = (inFlight = CREATIONS_IN_FLIGHT) =>
      createWorker.run({ ...dbwriterEndpoint(services), creations, inFlight });
    const replayStatements = async (inFlight = CREATIONS_IN_FLIGHT) => {
      const sequences: Sequence[] = [];
      while (sequences.length < creations) sequences.push(await recordStatements());
      return (await baselineWorker.run({ kind: 'once', sequences, inFlight })).perSecond;
    };
    for (const inFlight of WARM_UP_CONCURRENCIES) {
      await create(inFlight);
      await replayStatements(inFlight);
    }
    const meter = createCpuMeter(services);
    const result = await compareWithBaseline(bench, {
      rounds: ROUNDS,
      measureBaseline: () => replayStatements(),
      measure: async () => (await meter.during(() => create())).perSecond,
    });
    return { ...result, unit: 'creations/s', cpuMsPerRequest: meter.perRequest() };
  },
};

/** Returns the dbwriter's URL and a reference to the secret that webheads sign calls with. */
function dbwriterEndpoint(services: Services): { readonly url: string; readonly secret: string } {
  return { url: services.url('dbwriter'), secret: services.secrets.webheadToDbwriter };
}

/** Returns the region under test, and all regions that hold a full copy of the data. */
function servingRegionsOf({ description }: TestCluster): { region: string; regions: readonly string[] } {
  const regions = description.regions.filter(({ holds }) => holds === 'everything').map(({ name }) => name);
  return { region: regions[0] ?? '', regions };
}

interface SharedCluster {
  readonly cluster: TestCluster;
  /** Time to start the cluster and create its roles, keyspaces and tables, excluding the download. */
  readonly readySeconds: number;
}

let sharedCluster: Promise<SharedCluster> | undefined;

/**
 * Returns the Cassandra cluster that benchmarks share. Unless a cluster is already running, the first call starts one,
 * which stops when this process exits.
 */
function useSharedCluster(): Promise<SharedCluster> {
  sharedCluster ??= startSharedCluster();
  return sharedCluster;
}

async function startSharedCluster(): Promise<SharedCluster> {
  if (!hasRunningCluster()) await fetchCassandra();
  const startedAt = performance.now();
  const cluster = await (hasRunningCluster() ? useTestCluster() : startTestCluster());
  return { cluster, readySeconds: (performance.now() - startedAt) / 1000 };
}
