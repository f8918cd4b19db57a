/**
 * Scenario `grow`: scales a region from three nodes to six and back under load. One node is removed while down, the
 * others while up.
 */

import { operate } from '../environment/commands.ts';
import type { ProofRow } from '../proof-row.ts';
import { untilUnreachable } from '../ring/management.ts';
import { restingAccounts, underLoad } from './moving-rows.ts';

export const grow: ProofRow = {
  name: 'grow',
  bar: 0,
  isLong: true,
  run: async (context) => {
    const { ring, regions } = context.environment;
    const { spares } = ring.description;
    const former = ring.nodes.filter(({ dataCentre }) => dataCentre === regions[0]);
    const replicasOn = await restingAccounts(context);
    return underLoad(context, async () => {
      const add = (options = {}) => operate(context, 'ring add --yes', { beside: spares, ...options });
      const added = (await add({ stopAt: 'it is JOINING' })) + (await add());
      const grown = await replicasOn([...former, ...spares]);
      const left: number[] = [];
      for (const [index, node] of spares.entries()) {
        if (index === 0) await ring.erase(node).then(() => untilUnreachable([node], { by: ring.nodes }));
        left.push(await operate(context, `ring remove --node ${node.name} --yes`, { beside: spares.slice(index) }));
        await ring.erase(node);
      }
      return {
        tried: `${spares.length} nodes added in ${added} s with one interruption, and removed in ${left.join(', ')} s`,
        findings: [grown, await replicasOn(former)],
      };
    });
  },
};
