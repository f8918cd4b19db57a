/** `picl-idp ring replace`: says what it will do, asks, and gives a node its rows again. */

import { nodeNamed } from '../node-named.ts';
import { type CommandParts, type WorkOptions, withTurn, workOnRing } from '../work-on-ring.ts';
import { replaceNode } from './replace.ts';

export interface ReplaceOptions extends WorkOptions {
  readonly node: string;
  readonly newVolume: boolean;
}

/** @throws ClusterRefused when nothing was done; what `replaceNode` throws. */
export function replaceAndPrint(
  environment: string | undefined,
  options: ReplaceOptions,
  terminal: CommandParts,
): Promise<void> {
  return workOnRing(environment, { ...options, ...terminal }, (parts) => {
    const node = nodeNamed(parts.plan, options.node);
    return {
      announcement: [
        `${node.name} at ${node.address} takes all its rows from the other ring nodes: ten minutes on AWS, and two more for each GiB`,
        'First these compare theirs, so that none is lost with it. Then it streams them. Last it gets what was written meanwhile.',
        'Clients go on. Until it is done, no other ring node of its region may be away: stop no machine.',
      ],
      facts: { node: node.name },
      run: () => withTurn(parts, [node], (work) => replaceNode({ ...work, node, newVolume: options.newVolume })),
      outcome: `${node.name} has its rows again`,
    };
  });
}
