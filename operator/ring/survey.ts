/** Looks at every node of a ring at once: at its machine, and at what the node says of itself. */

import type { NodeOverview } from '../../app/cassandra-node/commands/overview.ts';
import type { NodeStatus } from '../../app/cassandra-node/health/status.ts';
import { CommandUnknown, type RingHosts, type RingMachine } from '../../app/operator/cluster/ring-hosts.ts';
import type { PlannedNode } from '../../app/operator/cluster/ring-plan.ts';
import { explain } from '../../app/operator/explain.ts';

export interface NodeReport {
  readonly node: PlannedNode;
  /** Undefined when it has none in service. */
  readonly machine: RingMachine | undefined;
  /** Undefined when its machine does not answer. */
  readonly overview: NodeOverview | undefined;
  /** Why the node does not serve, or not everybody knows that it does; undefined for a node that is well. */
  readonly fault: string | undefined;
}

/** Reports in the order of the nodes. Throws nothing: a node that cannot be looked at is at fault. */
export async function surveyRing(
  hosts: Pick<RingHosts, 'ask' | 'machine'>,
  nodes: readonly PlannedNode[],
): Promise<readonly NodeReport[]> {
  const seen = await Promise.all(nodes.map((node) => look(hosts, node)));
  return seen.map((one) => ({ ...one, fault: faultOf(one, seen) }));
}

/** Who of some nodes is not well, and why; undefined when all are. */
export async function faultsOf(
  hosts: Pick<RingHosts, 'ask' | 'machine'>,
  nodes: readonly PlannedNode[],
): Promise<string | undefined> {
  const unwell = (await surveyRing(hosts, nodes)).filter(({ fault }) => fault !== undefined);
  return unwell.map(({ node, fault }) => `${node.name}: ${fault}`).join('; ') || undefined;
}

/** The status of a node that may just be starting. @throws Error that says why it has none yet. */
export function statusAtStart(hosts: Pick<RingHosts, 'ask'>, node: PlannedNode): Promise<NodeStatus> {
  return hosts.ask(node, 'status').catch((error: unknown) => {
    // What it says before it knows what it is asked for is long, and means nothing else.
    throw /InstanceNotFound/.test(explain(error)) ? new Error('Cassandra starts') : error;
  });
}

type Seen = Omit<NodeReport, 'fault'> & { readonly silence: string | undefined };

async function look(hosts: Pick<RingHosts, 'ask' | 'machine'>, node: PlannedNode): Promise<Seen> {
  let machine: RingMachine | undefined;
  try {
    machine = await hosts.machine(node);
    return { node, machine, overview: await askOverview(hosts, node), silence: undefined };
  } catch (error) {
    return { node, machine, overview: undefined, silence: explain(error) };
  }
}

/** A node of an older release knows its status alone. */
async function askOverview(hosts: Pick<RingHosts, 'ask'>, node: PlannedNode): Promise<NodeOverview> {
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
  unknown: { release: 'an older release, which tells its status alone' },
};

function faultOf({ node: { name, address }, overview, silence }: Seen, all: readonly Seen[]): string | undefined {
  if (overview === undefined) return silence;
  const { status, unknown } = overview;
  if (status === null) return unknown['status'] ?? 'Cassandra does not answer';
  if (status.operationMode !== 'NORMAL') return `it is ${status.operationMode}`;
  if (!status.nativeTransport) return 'it takes no clients';
  const others = all.filter(({ node }) => node.name !== name);
  const blind = others.filter((other) => other.overview?.status?.live.includes(address) === false);
  if (blind.length > 0) return `${blind.map(({ node }) => node.name).join(', ')} cannot see it`;
  return undefined;
}
