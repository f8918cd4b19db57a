/** Kills random Cassandra nodes with SIGKILL during a workload, at most one per region at a time. */

import { setTimeout as wait } from 'node:timers/promises';
import { readUnreachablePeers } from '../../rigs/cassandra/management.ts';
import type { TestNode } from '../../rigs/cassandra/plan.ts';
import type { TestCluster } from '../../rigs/cassandra/test-cluster.ts';
import { waitWhile } from '../../waiting.ts';
import type { Random } from '../workload/random.ts';

/** Maximum delay before a killed node is restarted. */
const MAX_DOWNTIME_MS = 8000;
/**
 * Maximum pause between a node's recovery and the next kill in its region. The pause leaves CPU for the workload,
 * because each node start uses a full core for half a minute.
 */
const MAX_PAUSE_MS = 60_000;
const GOSSIP_TIMEOUT_MS = 120_000;
const POLL_INTERVAL_MS = 250;

export interface NodeKiller {
  /** Returns how many nodes were killed and have recovered. @throws the error of a node that failed to recover. */
  kills(): number;
  /** Stops the kills once no other scenario needs them. Resolves when all nodes have recovered. */
  stop(): Promise<void>;
}

export interface NodeKillerOptions {
  readonly regions: readonly string[];
  /** Maximum kills per region, counted from the start of the latest scenario. @default unlimited */
  readonly killsMax?: number;
}

/**
 * Returns a function that starts killing nodes. Concurrent scenarios share one kill loop per region, so that no region
 * has two nodes down.
 */
export function createNodeKiller(
  cluster: TestCluster,
  { regions, killsMax = Number.POSITIVE_INFINITY }: NodeKillerOptions,
): (random: Random) => NodeKiller {
  const killLoops = new Map(regions.map((region) => [region, Promise.resolve()]));
  const remainingKills = new Map<string, number>();
  const shouldContinue = (region: string) => activeScenarios > 0 && (remainingKills.get(region) ?? 0) > 0;
  let activeScenarios = 0;
  let kills = 0;
  let failure: unknown;
  const runKillLoop = async (region: string, random: Random) => {
    const nodes = cluster.nodes.filter(({ dataCentre }) => dataCentre === region);
    while (shouldContinue(region)) {
      const node = random.pick(nodes);
      await cluster.kill(node);
      await wait(random.below(MAX_DOWNTIME_MS));
      await cluster.start(node);
      await waitUntilSeenUp(node, nodes);
      kills += 1;
      remainingKills.set(region, (remainingKills.get(region) ?? 0) - 1);
      const pauseUntil = Date.now() + random.below(MAX_PAUSE_MS);
      while (shouldContinue(region) && Date.now() < pauseUntil) await wait(POLL_INTERVAL_MS);
    }
  };
  return (random) => {
    if (activeScenarios === 0) failure = undefined;
    activeScenarios += 1;
    const killsAtStart = kills;
    for (const [region, previousLoop] of killLoops) {
      remainingKills.set(region, killsMax);
      const killLoop = previousLoop.then(() => runKillLoop(region, random));
      killLoops.set(
        region,
        killLoop.catch((error: unknown) => {
          failure = error;
        }),
      );
    }
    const countKillsOrThrow = () => {
      if (failure !== undefined) throw failure;
      return kills - killsAtStart;
    };
    return {
      kills: countKillsOrThrow,
      stop: async () => {
        activeScenarios -= 1;
        await Promise.all(killLoops.values());
        countKillsOrThrow();
      },
    };
  };
}

/** Waits until the region's other nodes see the node as up. Killing another node before that would break the quorum. */
async function waitUntilSeenUp(node: TestNode, nodes: readonly TestNode[]): Promise<void> {
  const peers = nodes.filter(({ name }) => name !== node.name);
  await waitWhile({ timeoutMs: GOSSIP_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS }, async () => {
    const unreachable = (await Promise.all(peers.map(readUnreachablePeers))).flat();
    if (!unreachable.includes(node.address)) return undefined;
    return `${node.name} has restarted, but its peers still see it as down after ${GOSSIP_TIMEOUT_MS} ms`;
  });
}
