/**
 * The Cassandra cluster that benchmarks share. It starts on first use and stops with the run, unless it was already
 * running.
 */

import { fetchCassandra } from '../../../cli/cassandra/jars.ts';
import type { TestCluster } from '../../prove/cluster/test-cluster.ts';
import { startTestCluster, useTestCluster } from '../../prove/cluster/use-cluster.ts';

interface SharedCluster {
  readonly ring: TestCluster;
  /** Time to start the cluster and create its roles, keyspaces and tables, excluding the download. */
  readonly readySeconds: number;
}

let shared: Promise<SharedCluster> | undefined;

/** PICL_IDP_RING names the directory of a cluster that is already running. */
export const hasRunningCluster = () => process.env['PICL_IDP_RING'] !== undefined;

export function useSharedCluster(): Promise<SharedCluster> {
  shared ??= start();
  return shared;
}

async function start(): Promise<SharedCluster> {
  if (!hasRunningCluster()) await fetchCassandra();
  const startedAt = performance.now();
  const ring = await (hasRunningCluster() ? useTestCluster() : startTestCluster());
  return { ring, readySeconds: (performance.now() - startedAt) / 1000 };
}
