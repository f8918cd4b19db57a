/** `picl-idp ring replace`: says what it will do, asks, and gives a node its rows again. */

import { nodeNamed } from '../node-named.ts';
import { type OperationOptions, runOperation, type Terminal } from '../operation.ts';
import { replaceNode } from './replace.ts';

export interface ReplaceOptions extends OperationOptions {
  readonly node: string;
  readonly newVolume: boolean;
}

/** @throws ClusterRefused when nothing was done; what `replaceNode` throws. */
export function replaceAndPrint(
  environment: string | undefined,
  options: ReplaceOptions,
  terminal: Terminal,
): Promise<void> {
  return runOperation(environment, { ...options, ...terminal }, (context) => {
    const node = nodeNamed(context.plan, options.node);
    return {
      announcement: [
        `${node.name} at ${node.address} takes all its rows from the other ring nodes: ten minutes on AWS, and two more for each GiB`,
        'First these compare theirs, so that none is lost with it. Then it streams them. Last it gets what was written meanwhile.',
        'Clients go on. Until it is done, no other ring node of its region may be away: stop no machine.',
      ],
      summary: () => ({ dryRun: options.dryRun, node: node.name }),
      downNodes: [node],
      run: (context) => replaceNode({ ...context, node, newVolume: options.newVolume }),
      outcome: () => `${node.name} has its rows again`,
    };
  });
}
