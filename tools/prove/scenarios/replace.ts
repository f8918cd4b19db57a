/** Scenario `replace`: a node loses its volume under load, and `picl-idp ring replace` streams its data back. */

import { runOperatorCommand } from '../environment/commands.ts';
import type { Scenario } from '../scenario.ts';
import { createRandom } from '../workload/random.ts';
import { createUnreadAccounts, underLoad } from './topology-change.ts';

export const replace: Scenario = {
  name: 'replace',
  bar: 0,
  run: async (context) => {
    const { ring } = context.environment;
    const lost = createRandom(context.seed).pick(ring.nodes);
    const replicasOn = await createUnreadAccounts(context);
    return underLoad(context, async () => {
      await ring.erase(lost);
      const command = `ring replace --node ${lost.name} --yes`;
      const seconds =
        (await runOperatorCommand(context, command, { stopAt: 'it is JOINING' })) +
        (await runOperatorCommand(context, command));
      return {
        tried: `${lost.name} killed and erased, then replaced in ${seconds} s with one interruption`,
        findings: [await replicasOn(ring.nodes.filter(({ dataCentre }) => dataCentre === lost.dataCentre))],
      };
    });
  },
};
