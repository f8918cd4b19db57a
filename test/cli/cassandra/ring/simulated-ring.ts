/** A simulated Cassandra cluster with a fake clock, for testing commands that wait for nodes. */

import type { ClusterPlan, PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { NodeOverview } from '../../../../app/cassandra/node/commands/overview.ts';
import type { NodeStatus } from '../../../../app/cassandra/node/health/status.ts';
import { stubNodeHosts } from '../../../support/cli/stub-node-hosts.ts';

const place = (number: number, dataCentre: string, rack: string): PlannedNode => ({
  name: `ring-${number}`,
  dataCentre,
  rack,
  address: `10.0.0.${number}`,
  cqlPort: 9042,
  seed: true,
});

/** Two serving regions and a witness. One rack has two nodes. */
export const PLAN: ClusterPlan = {
  name: 'test',
  dataCentres: [
    { name: 'east', holds: 'everything', replicationFactor: 3 },
    { name: 'west', holds: 'everything', replicationFactor: 1 },
    { name: 'middle', holds: 'claims', replicationFactor: 1 },
  ],
  nodes: [
    place(1, 'east', 'a'),
    place(2, 'east', 'b'),
    place(3, 'east', 'a'),
    place(4, 'west', 'a'),
    place(5, 'middle', 'a'),
  ],
};

/** A node's downtime when its instance is replaced. */
export const DOWNTIME_MS = 60_000;

interface SimulatedNode {
  isCurrent: boolean;
  waitsForRestart: readonly string[];
  /** The node is down until this time. */
  awayUntil: number;
  startedAt: number;
  machine: number;
  /** Peers have hints for the node until this time. */
  missesUntil: number;
  /** The node runs, but has no connection to its peers until its instance is replaced. */
  isIsolated?: boolean;
}

export function simulateCluster() {
  let now = 1_000_000;
  const clock = {
    now: () => now,
    sleep: async (ms: number) => {
      now += ms;
    },
  };
  const nodes = new Map(
    PLAN.nodes.map(({ name }): [string, SimulatedNode] => [
      name,
      { isCurrent: true, waitsForRestart: [], awayUntil: 0, startedAt: 0, machine: 1, missesUntil: 0 },
    ]),
  );
  const stateOf = ({ name }: Pick<PlannedNode, 'name'>): SimulatedNode => {
    const state = nodes.get(name);
    if (state === undefined) throw new RangeError(`no node ${name}`);
    return state;
  };
  const isUp = (node: PlannedNode) => stateOf(node).awayUntil <= now;
  const renewed: string[] = [];
  /** The highest number of nodes that were down at the same time. */
  let awayMax = 0;

  const statusOf = async (node: PlannedNode): Promise<NodeStatus> => {
    if (!isUp(node)) throw new Error('Cassandra does not answer');
    const canSee = (peer: PlannedNode) =>
      peer.name === node.name || !(stateOf(node).isIsolated || stateOf(peer).isIsolated);
    const live = PLAN.nodes.filter((peer) => isUp(peer) && canSee(peer)).map(({ address }) => address);
    return {
      name: node.name,
      hostId: `host of ${node.name}`,
      operationMode: 'NORMAL',
      live,
      unreachable: [],
      awayMs: {},
      joining: [],
      members: [],
      hostIds: {},
      keyspaces: [],
      schemaVersions: {},
      nativeTransport: true,
      releaseVersion: '5.0.9',
    };
  };
  const overviewOf = async (node: PlannedNode): Promise<NodeOverview> => {
    const { startedAt, waitsForRestart } = stateOf(node);
    const missing = PLAN.nodes.filter((other) => stateOf(other).missesUntil > now);
    return {
      status: await statusOf(node),
      startedAt,
      waitsForRestart,
      unknown: {},
      hintFiles: Object.fromEntries(missing.map(({ name }) => [`host of ${name}`, 1])),
      storedHintBytes: missing.length,
      hintsNotKept: {},
      volumeUsedPercent: 10,
      certificateDays: 700,
      repairs: { rows: '1970-01-03T00:00:00.000Z', decisions: '1970-01-03T00:00:00.000Z', days: 0 },
    };
  };
  const hosts = stubNodeHosts(
    { status: statusOf, overview: overviewOf },
    {
      describeInstance: async (node) => {
        const { machine, isCurrent } = stateOf(node);
        return { id: `i-${machine}`, isCurrent };
      },
      replaceInstance: async (node) => {
        renewed.push(node.name);
        const before = stateOf(node);
        const back = now + DOWNTIME_MS;
        Object.assign(before, { isCurrent: true, waitsForRestart: [], awayUntil: back, startedAt: now });
        Object.assign(before, { machine: before.machine + 1, missesUntil: back + DOWNTIME_MS, isIsolated: false });
        awayMax = Math.max(awayMax, PLAN.nodes.filter((one) => !isUp(one)).length);
      },
    },
  );
  return { clock, hosts, renewed, stateOf, awayMax: () => awayMax };
}
