/**
 * `picl-idp ring add`: lists the configured Cassandra nodes that have not joined the cluster, and adds them after
 * confirmation.
 */

import { type OperationOptions, runOperation, type Terminal } from '../operation.ts';
import { addNodes, findNewNodes } from './add.ts';

/** @throws the errors of `runOperation` and `addNodes`. */
export function addAndPrint(
  environment: string | undefined,
  options: OperationOptions,
  terminal: Terminal,
): Promise<void> {
  return runOperation(environment, { ...options, ...terminal }, async (context) => {
    const { name, nodes } = context.plan;
    const newNodes = await findNewNodes(context);
    const names = newNodes.map((node) => node.name);
    return {
      announcement:
        names.length === 0
          ? [
              `${name}: every planned node is a member`,
              'The cluster will be repaired and cleaned up, in case an earlier run was interrupted.',
            ]
          : [
              `${name}: adding ${names.join(', ')}. Expect five minutes per node on AWS, plus one per GiB.`,
              'Nodes join one at a time, and receive their data before they serve reads. The service stays available.',
            ],
      summary: () => ({ dryRun: options.dryRun, nodes: names }),
      downNodes: newNodes,
      run: addNodes,
      outcome: () => `all ${nodes.length} nodes have their data`,
    };
  });
}
