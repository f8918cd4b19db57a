/** Kills random Cassandra nodes with SIGKILL during a workload, at most one per region at a time. */

import { setTimeout as wait } from 'node:timers/promises';
import { unreachableFor } from '../cluster/management.ts';
import type { TestNode } from '../cluster/plan.ts';
import type { TestCluster } from '../cluster/test-cluster.ts';
import type { Random } from '../workload/random.ts';

/** Maximum delay before a killed node is restarted. */
const MAX_DOWNTIME_MS = 8000;
/**
 * Maximum pause between a node's recovery and the next kill in its region. A starting node uses a full core for half a
 * minute.
 */
const MAX_PAUSE_MS = 60_000;
const GOSSIP_TIMEOUT_MS = 120_000;
const POLL_MS = 250;

export interface Killing {
  /** Returns how many nodes were killed and have recovered. @throws the error of a node that failed to recover. */
  kills(): number;
  /** Stops the kills once no other scenario needs them. Resolves when all nodes have recovered. */
  stop(): Promise<void>;
}

export interface KillingOptions {
  readonly regions: readonly string[];
  /** Maximum kills per region, counted from the start of the latest scenario. @default unlimited */
  readonly killsMax?: number;
}

/**
 * Returns a function that starts killing nodes. Concurrent scenarios share one kill loop per region, so that no region
 * has two nodes down.
 */
export function createKilling(
  cluster: TestCluster,
  { regions, killsMax = Number.POSITIVE_INFINITY }: KillingOptions,
): (random: Random) => Killing {
  const killers = new Map(regions.map((region) => [region, Promise.resolve()]));
  const left = new Map<string, number>();
  const shouldContinue = (region: string) => wantedBy > 0 && (left.get(region) ?? 0) > 0;
  let wantedBy = 0;
  let kills = 0;
  let failure: unknown;
  const killIn = async (region: string, random: Random) => {
    const nodes = cluster.nodes.filter(({ dataCentre }) => dataCentre === region);
    while (shouldContinue(region)) {
      const node = random.pick(nodes);
      await cluster.kill(node);
      await wait(random.below(MAX_DOWNTIME_MS));
      await cluster.start(node);
      await waitUntilSeenUp(node, nodes);
      kills += 1;
      left.set(region, (left.get(region) ?? 0) - 1);
      const pauseUntil = Date.now() + random.below(MAX_PAUSE_MS);
      while (shouldContinue(region) && Date.now() < pauseUntil) await wait(POLL_MS);
    }
  };
  return (random) => {
    if (wantedBy === 0) failure = undefined;
    wantedBy += 1;
    const before = kills;
    for (const [region, earlier] of killers) {
      left.set(region, killsMax);
      const killing = earlier.then(() => killIn(region, random));
      killers.set(
        region,
        killing.catch((error: unknown) => {
          failure = error;
        }),
      );
    }
    const killsSince = () => {
      if (failure !== undefined) throw failure;
      return kills - before;
    };
    return {
      kills: killsSince,
      stop: async () => {
        wantedBy -= 1;
        await Promise.all(killers.values());
        killsSince();
      },
    };
  };
}

/** Waits until the region's other nodes see the node as up. Killing another node before that would break the quorum. */
async function waitUntilSeenUp(node: TestNode, nodes: readonly TestNode[]): Promise<void> {
  const others = nodes.filter(({ name }) => name !== node.name);
  const deadline = Date.now() + GOSSIP_TIMEOUT_MS;
  for (;;) {
    const unreachable = (await Promise.all(others.map(unreachableFor))).flat();
    if (!unreachable.includes(node.address)) return;
    if (Date.now() > deadline)
      throw new Error(`${node.name} has restarted, but its peers still see it as down after ${GOSSIP_TIMEOUT_MS} ms`);
    await wait(POLL_MS);
  }
}
