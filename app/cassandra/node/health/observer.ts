/** Computes a node's health and metrics, each with a timeout and at most once per second. */

import { join } from 'node:path';
import { cachedCall, singleFlight } from '../../../platform/concurrency/bounded-calls.ts';
import type { CassandraNodeConfig } from '../config.ts';
import { configurationDrift } from '../configuration/expected-configuration.ts';
import { readNodeRoute } from '../identity/node-route.ts';
import { findRoutingProblem } from '../identity/routing.ts';
import type { ManagementClient } from '../management/client.ts';
import { readRepairMetrics } from '../repair/records.ts';
import { getExpiries, readUsedCertificates } from './certificates.ts';
import { type Check, evaluateChecks, tryRead } from './checks.ts';
import { readClockOffset } from './clock.ts';
import { combineMetrics, type NodeMetrics, readCassandraMetrics } from './metrics.ts';
import { isMember, localStateRequest } from './node-view.ts';
import { hintBytes, readVolumeState } from './volume.ts';

const CACHE_TTL_MS = 1000;
/** The drift check reads every configuration file, and these rarely change. */
const DRIFT_CACHE_TTL_MS = 10_000;
/** Timeout of file operations. A volume slower than this delays clients too. */
const FILE_TIMEOUT_MS = 1500;
/** The routing check is cached for longer, because it runs the `ip` command four times. */
const ROUTING_CACHE_TTL_MS = 5000;
const ROUTING_TIMEOUT_MS = 3500;
/** Timeout of a complete health or metrics read. It is longer than each individual timeout. */
const TOTAL_TIMEOUT_MS = 4000;

export interface Health {
  readonly node: string;
  /** Whether all checks pass. */
  readonly well: boolean;
  /** Whether Cassandra is currently a cluster member, even if it is unhealthy. */
  readonly member: boolean;
  readonly checks: readonly Check[];
}

export interface Observer {
  health(): Promise<Health>;
  metrics(): Promise<NodeMetrics>;
}

interface ObserverDeps {
  readonly config: CassandraNodeConfig;
  readonly management: ManagementClient;
  readonly now: () => number;
}

export function createObserver({ config, management, now }: ObserverDeps): Observer {
  const { RING_NODE_NAME: name, RING_NODE_DATA_CENTRE: dataCentre, RING_NODE_DATA_FOLDER: folder } = config;
  const volume = singleFlight(FILE_TIMEOUT_MS, () =>
    readVolumeState(folder, { mayBeFolder: config.RING_NODE_VOLUME === 'folder' }),
  );
  const storedHints = singleFlight(FILE_TIMEOUT_MS, () => hintBytes(join(folder, 'hints')));
  const certificates = singleFlight(FILE_TIMEOUT_MS, async () =>
    getExpiries(await readUsedCertificates(config.RING_NODE_CONFIGURATION_FOLDER)),
  );
  const readRepairs = singleFlight(FILE_TIMEOUT_MS, () => readRepairMetrics(folder, now()));
  const drift = cachedCall({ intervalMs: DRIFT_CACHE_TTL_MS, timeoutMs: FILE_TIMEOUT_MS, now }, () =>
    configurationDrift(config),
  );
  const routing = cachedCall({ intervalMs: ROUTING_CACHE_TTL_MS, timeoutMs: ROUTING_TIMEOUT_MS, now }, async () => {
    const route = await readNodeRoute();
    return route && { problem: await findRoutingProblem(route) };
  });
  const cacheOptions = { intervalMs: CACHE_TTL_MS, timeoutMs: TOTAL_TIMEOUT_MS, now };
  return {
    health: cachedCall(cacheOptions, async () => {
      const [cassandra, volumeState, driftResult, routingResult] = await Promise.all([
        tryRead(async () => (await management.request(localStateRequest))[0]),
        tryRead(volume),
        tryRead(drift),
        tryRead(routing),
      ]);
      const checks = evaluateChecks(
        { cassandra, volume: volumeState, drift: driftResult, routing: routingResult },
        config,
      );
      const member = 'value' in cassandra && isMember(cassandra.value);
      return { node: name, well: checks.every(({ well }) => well), member, checks };
    }),
    metrics: cachedCall(cacheOptions, async () => {
      const [cassandra, volumeState, storedHintBytes, certificateEnds, repairs, clock] = await Promise.all([
        tryRead(() => readCassandraMetrics(management)),
        tryRead(volume),
        tryRead(storedHints),
        tryRead(certificates),
        tryRead(readRepairs),
        readClockOffset(),
      ]);
      return combineMetrics(
        { name, dataCentre, now: now() },
        { cassandra, volume: volumeState, storedHintBytes, certificateEnds, repairs, clock },
      );
    }),
  };
}
