/**
 * `picl-idp ring remove`: permanently removes a Cassandra node or a lost region from the cluster, after confirmation.
 */

import { servingRegions } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { findNode } from '../find-node.ts';
import {
  type ClusterContext,
  type Operation,
  type OperationOptions,
  runOperation,
  type Terminal,
} from '../operation.ts';
import { removeNode, removeRegion } from './remove.ts';

export interface RemoveOptions extends OperationOptions {
  readonly node?: string;
  readonly region?: string;
}

/** @throws the errors of `runOperation`, `removeNode` and `removeRegion`. */
export function removeAndPrint(
  environment: string | undefined,
  options: RemoveOptions,
  terminal: Terminal,
): Promise<void> {
  const { node, region } = options;
  const common = { ...options, ...terminal };
  if (node !== undefined)
    return runOperation(environment, common, (context) => planNodeRemoval(node, options, context));
  if (region !== undefined)
    return runOperation(environment, { ...common, lostRegion: region }, (context) =>
      planRegionRemoval(region, options, context),
    );
  throw new ClusterRefused('specify a node with --node, or a lost region with --region');
}

function planNodeRemoval(name: string, options: OperationOptions, context: ClusterContext): Operation {
  const node = findNode(context.plan, name);
  return {
    announcement: [
      `${name} at ${node.address} will be removed permanently, and its data moves to other nodes. Expect two minutes, plus one per GiB.`,
      'The service stays available. Afterwards the instance is terminated, its Auto Scaling group can be deleted, and its volume is no longer backed up.',
    ],
    summary: () => ({ dryRun: options.dryRun, node: name }),
    downNodes: [node],
    run: (context) => removeNode(node, context),
    outcome: () => `removed ${name}: delete it from regions/, and deploy`,
  };
}

function planRegionRemoval(region: string, options: OperationOptions, context: ClusterContext): Operation {
  const allowed = servingRegions(context.plan);
  if (!allowed.includes(region)) throw new ClusterRefused(`--region: got "${region}", allowed: ${allowed.join(', ')}`);
  const lostNodes = context.plan.nodes.filter(({ dataCentre }) => dataCentre === region);
  return {
    announcement: [
      `${region} will be removed, with ${lostNodes.map(({ name }) => name).join(', ')}. Expect five minutes, plus one per GiB.`,
      'DATA THAT ONLY THESE NODES HAVE WILL BE LOST. Other regions keep serving.',
      "These nodes must never start on their old volumes. Delete the region's VPC peering from the surviving side before AWS restores the region.",
    ],
    summary: () => ({ dryRun: options.dryRun, region }),
    // The lock needs a global quorum, which may be missing. Skipping it is safe, because all other commands refuse to
    // run while these nodes are down.
    skipLock: true,
    downNodes: lostNodes,
    run: (context) => removeRegion(region, context),
    outcome: () => `removed ${region}: use npx picl-idp ring add to rebuild it or to add another region`,
  };
}
