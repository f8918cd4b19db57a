/** Cassandra benchmarks: cluster startup time, and service throughput compared with the plain driver. */

import { availableParallelism } from 'node:os';
import { normalizeEmail } from '../../../app/domain/accounts/email-address.ts';
import { storedTokenId } from '../../../app/domain/accounts/sealing.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { fetchCassandra } from '../../../cli/cassandra/jars.ts';
import { missingClusterPrerequisites } from '../../prove/cluster/prerequisites.ts';
import type { TestCluster } from '../../prove/cluster/test-cluster.ts';
import { startTestCluster, useTestCluster } from '../../prove/cluster/use-cluster.ts';
import { type BenchRow, compareWithBaseline } from '../bench-row.ts';
import { createCpuMeter } from '../cpu-time.ts';
import { type Services, startServices } from '../services.ts';
import { expectOk, rateOfAll, startBareCassandra, startCreateLoad, startGenerator } from '../workers.ts';
import type { Sequence } from './bare-ring.ts';
import { createAll } from './create.ts';
import { createRecorder } from './creations.ts';

const CORES = availableParallelism();
const ROUNDS = 9;
const SIGNERS = 40;
const SIGNERS_AT_ONCE = 4;
/** Concurrency of both the polls and the baseline's reads. */
const POLLS_IN_FLIGHT = 16 * CORES;
const POLL_MS = 1500;
const POLL_WARM_UP_MS = 8000;
const CREATIONS = 200;
const CREATIONS_IN_FLIGHT = 16;
/** Concurrency of the warm-up rounds. It ramps up because cold JVMs time out under full load. */
const WARM_UPS_IN_FLIGHT = [2, 4, 8, CREATIONS_IN_FLIGHT];

const missing = () => (hasRunningCluster() ? [] : missingClusterPrerequisites());

export const ringReady: BenchRow = {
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
export const cassandraStatusPoll: BenchRow = {
  name: 'cassandra.status.poll',
  targetRatio: 0.85,
  missing,
  run: async (bench) => {
    const { cluster } = await useSharedCluster();
    const { region } = servingRegionsOf(cluster);
    const services = await startServices(bench, { ring: cluster.access(region) });
    const generator = startGenerator(bench);
    const readers = Array.from({ length: CORES }, () => startBareCassandra(bench));
    await rateOfAll(readers, { kind: 'connect', settings: cluster.settings(region, 'webhead') });
    const creations = bench.count(SIGNERS);
    const { signers } = await createAll({ ...dbwriterOf(services), creations, inFlight: SIGNERS_AT_ONCE });
    const sequences = signers.map(({ id, email }) => pollSequence(storedTokenId(id), normalizeEmail(email)));
    const request = { url: services.url('webhead'), method: 'GET', path: '/v1/recovery_email/status' } as const;
    const poll = (ms: number) => generator.run({ ...request, signers, connections: POLLS_IN_FLIGHT, ms: bench.ms(ms) });
    const read = (ms: number) =>
      rateOfAll(readers, { kind: 'repeat', sequences, inFlight: POLLS_IN_FLIGHT / CORES, ms: bench.ms(ms) });
    await read(POLL_WARM_UP_MS);
    await poll(POLL_WARM_UP_MS);
    const meter = createCpuMeter(services);
    const result = await compareWithBaseline(bench, {
      rounds: ROUNDS,
      measureBaseline: () => read(POLL_MS),
      measure: async () => expectOk(await meter.during(() => poll(POLL_MS))),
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
export const cassandraCreate: BenchRow = {
  name: 'cassandra.create',
  targetRatio: 0.7,
  missing,
  run: async (bench) => {
    const { cluster } = await useSharedCluster();
    const { region, regions } = servingRegionsOf(cluster);
    const services = await startServices(bench, { ring: cluster.access(region) });
    const creator = startCreateLoad(bench);
    const baselineWorker = startBareCassandra(bench);
    const record = createRecorder({ region, regions });
    await baselineWorker.run({ kind: 'connect', settings: cluster.settings(region, 'dbwriter') });
    const creations = bench.count(CREATIONS);
    const create = (inFlight = CREATIONS_IN_FLIGHT) => creator.run({ ...dbwriterOf(services), creations, inFlight });
    const send = async (inFlight = CREATIONS_IN_FLIGHT) => {
      const sequences: Sequence[] = [];
      while (sequences.length < creations) sequences.push(await record());
      return (await baselineWorker.run({ kind: 'once', sequences, inFlight })).perSecond;
    };
    for (const inFlight of WARM_UPS_IN_FLIGHT) {
      await create(inFlight);
      await send(inFlight);
    }
    const meter = createCpuMeter(services);
    const result = await compareWithBaseline(bench, {
      rounds: ROUNDS,
      measureBaseline: () => send(),
      measure: async () => (await meter.during(() => create())).perSecond,
    });
    return { ...result, unit: 'creations/s', cpuMsPerRequest: meter.perRequest() };
  },
};

/** Returns the dbwriter's URL and a reference to the secret that webheads sign calls with. */
function dbwriterOf(services: Services): { readonly url: string; readonly secret: string } {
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

let shared: Promise<SharedCluster> | undefined;

/**
 * The Cassandra cluster that benchmarks share. It starts on first use and stops with the run, unless it was already
 * running.
 */
function useSharedCluster(): Promise<SharedCluster> {
  shared ??= start();
  return shared;
}

async function start(): Promise<SharedCluster> {
  if (!hasRunningCluster()) await fetchCassandra();
  const startedAt = performance.now();
  const cluster = await (hasRunningCluster() ? useTestCluster() : startTestCluster());
  return { cluster, readySeconds: (performance.now() - startedAt) / 1000 };
}
