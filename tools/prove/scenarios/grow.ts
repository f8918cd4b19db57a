/**
 * Fault-injection scenario `grow`: scales a region from three Cassandra nodes to six and back under load. The first
 * extra node is down when it is removed, and the other two are running.
 */

import { waitUntilSeenDown } from '../../rigs/cassandra/management.ts';
import { runOperatorCommand } from '../environment/commands.ts';
import type { Scenario } from '../scenario.ts';
import { createUnreadAccounts, runUnderLoad } from './topology-change.ts';

export const grow: Scenario = {
  name: 'grow',
  maxRatio: 0,
  isLong: true,
  run: async (context) => {
    const { cluster, regions } = context.environment;
    const { spares } = cluster.description;
    const originalNodes = cluster.nodes.filter(({ dataCentre }) => dataCentre === regions[0]);
    const checkReplicas = await createUnreadAccounts(context);
    return runUnderLoad(context, async () => {
      const addNodes = (options = {}) =>
        runOperatorCommand(context, 'ring add --yes', { extraNodes: spares, ...options });
      // Interrupt the command while a node is joining, and then run it again to resume.
      const addSeconds = (await addNodes({ interruptAt: 'it is JOINING' })) + (await addNodes());
      const replicasAfterGrowth = await checkReplicas([...originalNodes, ...spares]);
      const removeSeconds: number[] = [];
      for (const [index, node] of spares.entries()) {
        if (index === 0) await cluster.erase(node).then(() => waitUntilSeenDown([node], { by: cluster.nodes }));
        removeSeconds.push(
          await runOperatorCommand(context, `ring remove --node ${node.name} --yes`, {
            extraNodes: spares.slice(index),
          }),
        );
        await cluster.erase(node);
      }
      return {
        tried: `${spares.length} nodes added in ${addSeconds} s with one interruption, and removed in ${removeSeconds.join(', ')} s`,
        findings: [replicasAfterGrowth, await checkReplicas(originalNodes)],
      };
    });
  },
};
