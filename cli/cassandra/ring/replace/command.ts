/** `picl-idp ring replace`: rebuilds a Cassandra node that lost its data, after confirmation. */

import { findNode } from '../find-node.ts';
import { type OperationOptions, runOperation, type Terminal } from '../operation.ts';
import { replaceNode } from './replace.ts';

export interface ReplaceOptions extends OperationOptions {
  readonly node: string;
  readonly newVolume: boolean;
}

/** @throws the errors of `runOperation` and `replaceNode`. */
export function replaceAndPrint(
  environment: string | undefined,
  options: ReplaceOptions,
  terminal: Terminal,
): Promise<void> {
  return runOperation(environment, { ...options, ...terminal }, (context) => {
    const node = findNode(context.plan, options.node);
    return {
      announcement: [
        `${node.name} at ${node.address} will be rebuilt from the other Cassandra nodes. Expect ten minutes on AWS, plus two per GiB.`,
        'Steps: repair the remaining nodes, stream the data, then repair the writes missed during streaming.',
        'The service stays available. Do not stop another Cassandra node in this region until the command finishes.',
      ],
      summary: () => ({ dryRun: options.dryRun, node: node.name }),
      downNodes: [node],
      run: (context) => replaceNode({ ...context, node, newVolume: options.newVolume }),
      outcome: () => `rebuilt ${node.name}`,
    };
  });
}
