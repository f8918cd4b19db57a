/** Cassandra benchmarks: cluster startup time, and service throughput compared with the plain driver. */

import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { fetchCassandra } from '../../../cli/cassandra/jars.ts';
import { missingClusterPrerequisites } from '../../rigs/cassandra/prerequisites.ts';
import type { TestCluster } from '../../rigs/cassandra/test-cluster.ts';
import { startTestCluster, useTestCluster } from '../../rigs/cassandra/use-cluster.ts';
import type { Benchmark } from '../benchmark.ts';
import { startServices } from '../services.ts';
import { measureCreations, measurePolls, type StoreUnderTest } from '../store/measure.ts';
import type { Workbench } from '../workbench.ts';
import type { Sequence } from './bare-ring.ts';
import { createStatementRecorder } from './creations.ts';

const missing = () => (hasRunningCluster() ? [] : missingClusterPrerequisites());

/**
 * Compares the startup of six nodes with that of two, one in each region. A start takes minutes, so it runs once.
 *
 * Profile on the Xeon host: six nodes take 38 s to see each other, and the migrations 38 s. Two need 10 s and 12 s.
 */
export const clusterReady: Benchmark = {
  name: 'ring.ready',
  targetRatio: 2.7,
  lowerIsBetter: true,
  missing: () =>
    hasRunningCluster()
      ? ['a cluster to start: PICL_IDP_RING names one that is already running']
      : missingClusterPrerequisites(),
  run: async (bench) => {
    const baseline = bench.isBrief ? 1 : await timeSmallestCluster();
    const { readySeconds } = await useSharedCluster();
    return { value: readySeconds, baseline, ratio: readySeconds / baseline, unit: 's' };
  },
};

/**
 * Compares status polls through the public API with the two CQL reads that a poll needs: the session and its account.
 *
 * Unlike our side, the baseline has no HTTP server or load generator.
 */
export const cassandraStatusPoll: Benchmark = {
  name: 'cassandra.status.poll',
  targetRatio: 0.85,
  missing,
  run: async (bench) => measurePolls(bench, await startOnCassandra(bench)),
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
  run: async (bench) => measureCreations(bench, await startOnCassandra(bench)),
};

async function startOnCassandra(bench: Workbench): Promise<StoreUnderTest> {
  const { cluster } = await useSharedCluster();
  const { region, regions } = servingRegionsOf(cluster);
  return {
    services: await startServices(bench, { ring: cluster.access(region) }),
    baselineProgram: 'cassandra/bare-ring.ts',
    settings: (role) => cluster.settings(region, role),
    recordPoll: async (storedId, normalizedEmail) => pollSequence(storedId, normalizedEmail),
    recordCreation: createStatementRecorder({ region, regions }),
  };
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

/** @returns the seconds that one node in each region takes to start */
async function timeSmallestCluster(): Promise<number> {
  await fetchCassandra();
  const startedAt = performance.now();
  const cluster = await startTestCluster({ nodesPerRegion: 1 });
  const seconds = (performance.now() - startedAt) / 1000;
  await cluster.destroy();
  return seconds;
}
