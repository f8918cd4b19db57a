/** `picl-idp ring add`: says which planned nodes the ring lacks, asks, and brings them in. */

import { type OperationOptions, runOperation, type Terminal } from '../operation.ts';
import { addNodes, newcomersOf } from './add.ts';

/** @throws ClusterRefused when nothing was done; what `addNodes` throws. */
export function addAndPrint(
  environment: string | undefined,
  options: OperationOptions,
  terminal: Terminal,
): Promise<void> {
  return runOperation(environment, { ...options, ...terminal }, async (context) => {
    const { name, nodes } = context.plan;
    const newcomers = await newcomersOf(context);
    const names = newcomers.map((node) => node.name);
    return {
      announcement:
        names.length === 0
          ? [
              `${name}: every planned node is a member`,
              'Should a run before have been stopped, the ring is repaired and cleaned up.',
            ]
          : [
              `${name} gets ${names.join(', ')}: each joins in five minutes on AWS, and one more for each GiB`,
              'One after the other: each has its rows before it answers. Clients go on.',
            ],
      summary: () => ({ dryRun: options.dryRun, nodes: names }),
      downNodes: newcomers,
      run: addNodes,
      outcome: () => `${nodes.length} nodes have their rows`,
    };
  });
}
