/**
 * The Cassandra cluster that benchmarks share. It starts on first use and stops with the run, unless it was already
 * running.
 */

import { fetchCassandra } from '../../tools/cassandra/jars.ts';
import type { Ring } from '../../tools/prove/ring/ring.ts';
import { startRing, useRing } from '../../tools/prove/ring/use-ring.ts';

interface SharedRing {
  readonly ring: Ring;
  /** Time to start the cluster and create its roles, keyspaces and tables, excluding the download. */
  readonly readySeconds: number;
}

let shared: Promise<SharedRing> | undefined;

/** PICL_IDP_RING names the directory of a cluster that is already running. */
export const hasRing = () => process.env['PICL_IDP_RING'] !== undefined;

export function useSharedRing(): Promise<SharedRing> {
  shared ??= start();
  return shared;
}

async function start(): Promise<SharedRing> {
  if (!hasRing()) await fetchCassandra();
  const startedAt = performance.now();
  const ring = await (hasRing() ? useRing() : startRing());
  return { ring, readySeconds: (performance.now() - startedAt) / 1000 };
}
