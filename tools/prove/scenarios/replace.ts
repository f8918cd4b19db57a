/**
 * Fault-injection scenario `replace`: a Cassandra node loses its volume under load, and `picl-idp ring replace` streams
 * its data back.
 */

import { runOperatorCommand } from '../environment/commands.ts';
import type { Scenario } from '../scenario.ts';
import { createRandom } from '../workload/random.ts';
import { createUnreadAccounts, runUnderLoad } from './topology-change.ts';

export const replace: Scenario = {
  name: 'replace',
  maxRatio: 0,
  run: async (context) => {
    const { cluster } = context.environment;
    const lostNode = createRandom(context.seed).pick(cluster.nodes);
    const checkReplicas = await createUnreadAccounts(context);
    return runUnderLoad(context, async () => {
      await cluster.erase(lostNode);
      const command = `ring replace --node ${lostNode.name} --yes`;
      // Interrupt the command while the node is joining, and then run it again to resume.
      const seconds =
        (await runOperatorCommand(context, command, { interruptAt: 'it is JOINING' })) +
        (await runOperatorCommand(context, command));
      return {
        tried: `${lostNode.name} killed and erased, then replaced in ${seconds} s with one interruption`,
        findings: [await checkReplicas(cluster.nodes.filter(({ dataCentre }) => dataCentre === lostNode.dataCentre))],
      };
    });
  },
};
