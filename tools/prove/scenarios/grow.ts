/**
 * Scenario `grow`: scales a region from three nodes to six and back under load. One node is removed while down, the
 * others while up.
 */

import { untilUnreachable } from '../cluster/management.ts';
import { runOperatorCommand } from '../environment/commands.ts';
import type { Scenario } from '../scenario.ts';
import { createUnreadAccounts, underLoad } from './topology-change.ts';

export const grow: Scenario = {
  name: 'grow',
  bar: 0,
  isLong: true,
  run: async (context) => {
    const { ring, regions } = context.environment;
    const { spares } = ring.description;
    const former = ring.nodes.filter(({ dataCentre }) => dataCentre === regions[0]);
    const replicasOn = await createUnreadAccounts(context);
    return underLoad(context, async () => {
      const add = (options = {}) => runOperatorCommand(context, 'ring add --yes', { beside: spares, ...options });
      const added = (await add({ stopAt: 'it is JOINING' })) + (await add());
      const grown = await replicasOn([...former, ...spares]);
      const left: number[] = [];
      for (const [index, node] of spares.entries()) {
        if (index === 0) await ring.erase(node).then(() => untilUnreachable([node], { by: ring.nodes }));
        left.push(
          await runOperatorCommand(context, `ring remove --node ${node.name} --yes`, { beside: spares.slice(index) }),
        );
        await ring.erase(node);
      }
      return {
        tried: `${spares.length} nodes added in ${added} s with one interruption, and removed in ${left.join(', ')} s`,
        findings: [grown, await replicasOn(former)],
      };
    });
  },
};
