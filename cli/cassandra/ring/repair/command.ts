/** `picl-idp ring repair`: runs a full Cassandra repair and prints its progress. */

import type { ClusterPlan, PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { Endpoint } from '../../../../app/cli/options.ts';
import type { Output } from '../../../../app/platform/terminal/output.ts';
import { requireSameMajorVersion } from '../../cluster/major-version.ts';
import { findNode } from '../find-node.ts';
import { runOperation } from '../operation.ts';
import { type RepairProgress, repairCluster, waitForPeers } from './repair.ts';

export interface RepairOptions {
  readonly json: boolean;
  readonly ring?: string;
  readonly contact?: Endpoint;
  readonly node?: string;
  /** The start time of an interrupted repair, in ms. Keyspaces that were repaired manually since then are skipped. */
  readonly begun?: number;
}

/** @throws the errors of `runOperation` and `repairCluster`. */
export async function repairAndPrint(
  environment: string | undefined,
  options: RepairOptions,
  output: Output,
): Promise<void> {
  const { json, node: name, begun } = options;
  const onProgress = (progress: RepairProgress) => output.log(json ? JSON.stringify(progress) : progressText(progress));
  // A repair is always safe, so it needs no confirmation.
  const unattended = { ...options, output, yes: true, dryRun: false, prompt: async () => undefined };
  await runOperation(environment, unattended, ({ target, plan, hosts, clock }) => {
    const selectedNode = name === undefined ? undefined : findNode(plan, name);
    const nodes = selectedNode === undefined ? plan.nodes : [selectedNode];
    const begunAt = new Date(begun ?? clock.now()).toISOString();
    const resumeCommand = `npx picl-idp ring repair ${target.cliArguments}${name === undefined ? '' : ` --node ${name}`} --begun ${begunAt}`;
    return {
      announcement: [...announcement(plan, selectedNode)],
      resumeHint: [`If you interrupt this command, the node finishes its current repair. To resume: ${resumeCommand}`],
      summary: () => ({ begunAt, nodes: nodes.map((node) => node.name) }),
      beforeLock: async () => {
        if (nodes[0] !== undefined) await waitForPeers(nodes[0], { plan, hosts, clock, onProgress });
      },
      onLockProgress: (state, detail) => onProgress({ node: 'the ring', keyspace: undefined, state, detail }),
      run: async (context) => {
        await requireSameMajorVersion(hosts, plan.nodes);
        await repairCluster({ ...context, onProgress, selectedNode, since: begun });
      },
      outcome: () => 'repaired',
    };
  });
}

function* announcement({ name, nodes }: ClusterPlan, selectedNode: PlannedNode | undefined): Iterable<string> {
  yield selectedNode === undefined
    ? `${name}: repairing the primary ranges of ${nodes.length} Cassandra nodes, one node at a time`
    : `${name}: repairing all ranges that ${selectedNode.name} replicates`;
  yield 'The service stays available while every replica is read once. Expect one minute per node, plus one per GiB.';
}

function progressText({ node, keyspace, state, detail }: RepairProgress): string {
  const label = keyspace === undefined ? node : `${node}: ${keyspace}`;
  switch (state) {
    case 'waiting':
      return `${label}: waiting: ${detail}`;
    case 'warning':
      return `${label}: WARNING: ${detail}`;
    case 'begun':
      return `${label}: repairing`;
    case 'already':
      return `${label}: already repaired`;
    case 'done':
      return `${label}: done`;
  }
}
