/** `picl-idp ring remove`: says what it will do, asks, and has a node or a lost region leave for good. */

import { ClusterRefused } from '../../../app/operator/cluster/gate.ts';
import { servingRegions } from '../../../app/operator/cluster/ring-plan.ts';
import { nodeNamed } from '../node-named.ts';
import {
  asOperator,
  avoiding,
  type CommandParts,
  type TargetParts,
  type Work,
  type WorkOptions,
  withTurn,
  workOnRing,
} from '../work-on-ring.ts';
import { removeNode, removeRegion } from './remove.ts';

export interface RemoveOptions extends WorkOptions {
  readonly node?: string;
  readonly region?: string;
}

/** @throws ClusterRefused when nothing was done; what `removeNode` and `removeRegion` throw. */
export function removeAndPrint(
  environment: string | undefined,
  options: RemoveOptions,
  terminal: CommandParts,
): Promise<void> {
  const { node, region } = options;
  const common = { ...options, ...terminal };
  if (node !== undefined) return workOnRing(environment, common, (parts) => ofNode(node, parts));
  if (region !== undefined)
    return workOnRing(environment, { ...common, awayFrom: region }, (parts) => ofRegion(region, parts));
  throw new ClusterRefused('who leaves: name a node by --node, or a lost region by --region');
}

function ofNode(name: string, parts: TargetParts): Work {
  const node = nodeNamed(parts.plan, name);
  return {
    announcement: [
      `${name} at ${node.address} leaves the ring for good, and the others take its rows: two minutes, and one more for each GiB`,
      'Clients go on. Then its machine ends, its group may be deleted, and its volume is no longer backed up.',
    ],
    facts: { node: name },
    run: () => withTurn(parts, [node], (work) => removeNode({ ...work, node })),
    outcome: `${name} has left: take it out of regions/, and deploy`,
  };
}

function ofRegion(region: string, parts: TargetParts): Work {
  const allowed = servingRegions(parts.plan);
  if (!allowed.includes(region)) throw new ClusterRefused(`--region: got "${region}", allowed: ${allowed.join(', ')}`);
  const lost = parts.plan.nodes.filter(({ dataCentre }) => dataCentre === region);
  return {
    announcement: [
      `${region} is given up, with ${lost.map(({ name }) => name).join(', ')}: five minutes, and one more for each GiB`,
      'WHAT ONLY THEY HAVE IS LOST. Clients of other regions go on.',
      'They must never start on their volumes again: delete the peering of that region from the side that is left, before AWS brings it back.',
    ],
    facts: { region },
    // No turn: the ring may have no majority that could record one, and all other commands refuse while these nodes are away.
    run: () => asOperator(avoiding(parts.target, lost), (session) => removeRegion(region, { ...parts, session })),
    outcome: `${region} has left: picl-idp ring add brings it in anew, or another region`,
  };
}
