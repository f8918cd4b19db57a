/** Computes a node's health and metrics, each with a timeout and at most once per second. */

import { join } from 'node:path';
import { once, oneAtATime } from '../../platform/bounded-calls.ts';
import type { RingNodeConfig } from '../config.ts';
import { configurationDrift } from '../configuration/own-configuration.ts';
import { readNodeRoute } from '../identity/node-route.ts';
import { findRoutingProblem } from '../identity/routing.ts';
import type { ManagementClient } from '../management/client.ts';
import { readRepairFigures } from '../repair/records.ts';
import { endsOf, readUsedCertificates } from './certificates.ts';
import { type Check, checksOf, find } from './checks.ts';
import { readClockOffset } from './clock.ts';
import { type Figures, figuresOf, readCassandraFigures } from './figures.ts';
import { isMember, ownState } from './node-view.ts';
import { hintBytes, readVolumeState } from './volume.ts';

const EVERY_MS = 1000;
/** The drift check reads every configuration file, and these rarely change. */
const DRIFT_EVERY_MS = 10_000;
/** A volume slower than this delays clients too. */
const FILES_MS_MAX = 1500;
/** The routing check starts `ip` four times. */
const ROUTING_EVERY_MS = 5000;
const ROUTING_MS_MAX = 3500;
/** Longer than each individual timeout. */
const READ_MS_MAX = 4000;

export interface Health {
  readonly node: string;
  readonly well: boolean;
  /** Whether Cassandra is currently a cluster member, even if it is unhealthy. */
  readonly member: boolean;
  readonly checks: readonly Check[];
}

export interface Observer {
  health(): Promise<Health>;
  figures(): Promise<Figures>;
}

interface ObserverParts {
  readonly config: RingNodeConfig;
  readonly management: ManagementClient;
  readonly now: () => number;
}

export function createObserver({ config, management, now }: ObserverParts): Observer {
  const { RING_NODE_NAME: name, RING_NODE_DATA_CENTRE: dataCentre, RING_NODE_DATA_FOLDER: folder } = config;
  const volume = oneAtATime(FILES_MS_MAX, () =>
    readVolumeState(folder, { mayBeFolder: config.RING_NODE_VOLUME === 'folder' }),
  );
  const storedHints = oneAtATime(FILES_MS_MAX, () => hintBytes(join(folder, 'hints')));
  const certificates = oneAtATime(FILES_MS_MAX, async () =>
    endsOf(await readUsedCertificates(config.RING_NODE_CONFIGURATION_FOLDER)),
  );
  const repaired = oneAtATime(FILES_MS_MAX, () => readRepairFigures(folder, now()));
  const drift = once({ everyMs: DRIFT_EVERY_MS, timeoutMs: FILES_MS_MAX, now }, () => configurationDrift(config));
  const routing = once({ everyMs: ROUTING_EVERY_MS, timeoutMs: ROUTING_MS_MAX, now }, async () => {
    const route = await readNodeRoute();
    return route && { problem: await findRoutingProblem(route) };
  });
  const limits = { everyMs: EVERY_MS, timeoutMs: READ_MS_MAX, now };
  return {
    health: once(limits, async () => {
      const [cassandra, looked, drifted, routed] = await Promise.all([
        find(async () => (await management.ask(ownState))[0]),
        find(volume),
        find(drift),
        find(routing),
      ]);
      const checks = checksOf({ cassandra, volume: looked, drift: drifted, routing: routed }, config);
      const member = 'value' in cassandra && isMember(cassandra.value);
      return { node: name, well: checks.every(({ well }) => well), member, checks };
    }),
    figures: once(limits, async () => {
      const [cassandra, looked, storedHintBytes, certificateEnds, repairs, clock] = await Promise.all([
        find(() => readCassandraFigures(management)),
        find(volume),
        find(storedHints),
        find(certificates),
        find(repaired),
        readClockOffset(),
      ]);
      return figuresOf(
        { name, dataCentre, now: now() },
        { cassandra, volume: looked, storedHintBytes, certificateEnds, repairs, clock },
      );
    }),
  };
}
