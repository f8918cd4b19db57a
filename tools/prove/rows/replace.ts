/** `replace`: a node dies with its volume under load, and `picl-idp ring replace` gives it its rows again. */

import { operate } from '../environment/commands.ts';
import type { ProofRow } from '../proof-row.ts';
import { createRandom } from '../workload/random.ts';
import { restingAccounts, underLoad } from './moving-rows.ts';

export const replace: ProofRow = {
  name: 'replace',
  bar: 0,
  run: async (context) => {
    const { ring } = context.environment;
    const lost = createRandom(context.seed).pick(ring.nodes);
    const replicasOn = await restingAccounts(context);
    return underLoad(context, async () => {
      await ring.erase(lost);
      const command = `ring replace --node ${lost.name} --yes`;
      const seconds =
        (await operate(context, command, { stopAt: 'it is JOINING' })) + (await operate(context, command));
      return {
        tried: `${lost.name} killed and erased, and replaced in ${seconds} s by a command that was stopped once`,
        findings: [await replicasOn(ring.nodes.filter(({ dataCentre }) => dataCentre === lost.dataCentre))],
      };
    });
  },
};
