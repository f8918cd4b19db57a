/** Checks the health of Cassandra nodes in parallel, from their instance state and their own reports. */

import { type ClusterHosts, CommandUnknown, type NodeInstance } from '../../../app/cassandra/admin/cluster-hosts.ts';
import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import type { NodeOverview } from '../../../app/cassandra/node/commands/overview.ts';
import type { NodeStatus } from '../../../app/cassandra/node/health/status.ts';
import { explain } from '../../../app/cli/explain.ts';

export interface NodeReport {
  readonly node: PlannedNode;
  /** Undefined if the node has no instance in service. */
  readonly machine: NodeInstance | undefined;
  /** Undefined if the instance does not respond. */
  readonly overview: NodeOverview | undefined;
  /** Why the node is not serving or is not seen by all peers. Undefined if it is healthy. */
  readonly fault: string | undefined;
}

/** Returns one report per node, in order. Never throws: an unreachable node is reported as unhealthy. */
export async function surveyNodes(
  hosts: Pick<ClusterHosts, 'ask' | 'machine'>,
  nodes: readonly PlannedNode[],
): Promise<readonly NodeReport[]> {
  const seen = await Promise.all(nodes.map((node) => inspectNode(hosts, node)));
  return seen.map((one) => ({ ...one, fault: findProblem(one, seen) }));
}

/** Describes the unhealthy nodes, or returns undefined if all are healthy. */
export async function describeUnhealthy(
  hosts: Pick<ClusterHosts, 'ask' | 'machine'>,
  nodes: readonly PlannedNode[],
): Promise<string | undefined> {
  const unhealthy = (await surveyNodes(hosts, nodes)).filter(({ fault }) => fault !== undefined);
  return unhealthy.map(({ node, fault }) => `${node.name}: ${fault}`).join('; ') || undefined;
}

/** Reads the status of a node that may be starting. @throws Error explaining why it is not available yet. */
export function statusAtStart(hosts: Pick<ClusterHosts, 'ask'>, node: PlannedNode): Promise<NodeStatus> {
  return hosts.ask(node, 'status').catch((error: unknown) => {
    // This long JMX error only means that Cassandra has not registered its MBeans yet.
    throw /InstanceNotFound/.test(explain(error)) ? new Error('Cassandra is starting') : error;
  });
}

type Observation = Omit<NodeReport, 'fault'> & { readonly silence: string | undefined };

async function inspectNode(hosts: Pick<ClusterHosts, 'ask' | 'machine'>, node: PlannedNode): Promise<Observation> {
  let machine: NodeInstance | undefined;
  try {
    machine = await hosts.machine(node);
    return { node, machine, overview: await fetchOverview(hosts, node), silence: undefined };
  } catch (error) {
    return { node, machine, overview: undefined, silence: explain(error) };
  }
}

/** Falls back to `status` on older releases, which lack the `overview` command. */
async function fetchOverview(hosts: Pick<ClusterHosts, 'ask'>, node: PlannedNode): Promise<NodeOverview> {
  try {
    return await hosts.ask(node, 'overview');
  } catch (error) {
    if (!(error instanceof CommandUnknown)) throw error;
    return { ...NOTHING_KNOWN, status: await hosts.ask(node, 'status') };
  }
}

const NOTHING_KNOWN: NodeOverview = {
  status: null,
  startedAt: null,
  hintFiles: null,
  storedHintBytes: null,
  hintsNotKept: null,
  volumeUsedPercent: null,
  certificateDays: null,
  repairs: null,
  waitsForRestart: null,
  unknown: { release: 'an older release, which reports only its status' },
};

function findProblem(
  { node: { name, address }, overview, silence }: Observation,
  all: readonly Observation[],
): string | undefined {
  if (overview === undefined) return silence;
  const { status, unknown } = overview;
  if (status === null) return unknown['status'] ?? 'Cassandra is not responding';
  if (status.operationMode !== 'NORMAL') return `it is ${status.operationMode}`;
  if (!status.nativeTransport) return 'native transport is off';
  const others = all.filter(({ node }) => node.name !== name);
  const peersSeeingItDown = others.filter((other) => other.overview?.status?.live.includes(address) === false);
  if (peersSeeingItDown.length > 0) return `${peersSeeingItDown.map(({ node }) => node.name).join(', ')} cannot see it`;
  return undefined;
}
