/**
 * Fault-injection scenario `grow`: scales a region from three Cassandra nodes to six and back under load. The first
 * extra node is down when it is removed, and the other two are running.
 */

import { untilUnreachable } from '../cluster/management.ts';
import { runOperatorCommand } from '../environment/commands.ts';
import type { Scenario } from '../scenario.ts';
import { createUnreadAccounts, underLoad } from './topology-change.ts';

export const grow: Scenario = {
  name: 'grow',
  maxRatio: 0,
  isLong: true,
  run: async (context) => {
    const { cluster, regions } = context.environment;
    const { spares } = cluster.description;
    const former = cluster.nodes.filter(({ dataCentre }) => dataCentre === regions[0]);
    const replicasOn = await createUnreadAccounts(context);
    return underLoad(context, async () => {
      const add = (options = {}) => runOperatorCommand(context, 'ring add --yes', { extraNodes: spares, ...options });
      // Interrupt the command while a node is joining, and then run it again to resume.
      const added = (await add({ interruptAt: 'it is JOINING' })) + (await add());
      const grown = await replicasOn([...former, ...spares]);
      const left: number[] = [];
      for (const [index, node] of spares.entries()) {
        if (index === 0) await cluster.erase(node).then(() => untilUnreachable([node], { by: cluster.nodes }));
        left.push(
          await runOperatorCommand(context, `ring remove --node ${node.name} --yes`, {
            extraNodes: spares.slice(index),
          }),
        );
        await cluster.erase(node);
      }
      return {
        tried: `${spares.length} nodes added in ${added} s with one interruption, and removed in ${left.join(', ')} s`,
        findings: [grown, await replicasOn(former)],
      };
    });
  },
};
