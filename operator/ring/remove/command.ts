/** `picl-idp ring remove`: says what it will do, asks, and has a node or a lost region leave for good. */

import { ClusterRefused } from '../../../app/operator/cluster/gate.ts';
import { servingRegions } from '../../../app/operator/cluster/ring-plan.ts';
import { nodeNamed } from '../node-named.ts';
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

/** @throws ClusterRefused when nothing was done; what `removeNode` and `removeRegion` throw. */
export function removeAndPrint(
  environment: string | undefined,
  options: RemoveOptions,
  terminal: Terminal,
): Promise<void> {
  const { node, region } = options;
  const common = { ...options, ...terminal };
  if (node !== undefined) return runOperation(environment, common, (context) => ofNode(node, options, context));
  if (region !== undefined)
    return runOperation(environment, { ...common, awayFrom: region }, (context) => ofRegion(region, options, context));
  throw new ClusterRefused('who leaves: name a node by --node, or a lost region by --region');
}

function ofNode(name: string, options: OperationOptions, context: ClusterContext): Operation {
  const node = nodeNamed(context.plan, name);
  return {
    announcement: [
      `${name} at ${node.address} leaves the ring for good, and the others take its rows: two minutes, and one more for each GiB`,
      'Clients go on. Then its machine ends, its group may be deleted, and its volume is no longer backed up.',
    ],
    summary: () => ({ dryRun: options.dryRun, node: name }),
    downNodes: [node],
    run: (context) => removeNode(node, context),
    outcome: () => `${name} has left: take it out of regions/, and deploy`,
  };
}

function ofRegion(region: string, options: OperationOptions, context: ClusterContext): Operation {
  const allowed = servingRegions(context.plan);
  if (!allowed.includes(region)) throw new ClusterRefused(`--region: got "${region}", allowed: ${allowed.join(', ')}`);
  const lost = context.plan.nodes.filter(({ dataCentre }) => dataCentre === region);
  return {
    announcement: [
      `${region} is given up, with ${lost.map(({ name }) => name).join(', ')}: five minutes, and one more for each GiB`,
      'WHAT ONLY THEY HAVE IS LOST. Clients of other regions go on.',
      'They must never start on their volumes again: delete the peering of that region from the side that is left, before AWS brings it back.',
    ],
    summary: () => ({ dryRun: options.dryRun, region }),
    // No lock: the ring may have no majority that could record one, and all other commands refuse while these nodes are away.
    skipLock: true,
    downNodes: lost,
    run: (context) => removeRegion(region, context),
    outcome: () => `${region} has left: picl-idp ring add brings it in anew, or another region`,
  };
}
