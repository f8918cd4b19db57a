/**
 * Fault-injection scenario `restore.node`: restores one Cassandra node from a backup under load. The node must catch up
 * before it serves reads.
 */

import { readNodeState } from '../../rigs/cassandra/management.ts';
import { backUp } from '../../rigs/cassandra/nightly-backup.ts';
import { runOperatorCommand } from '../environment/commands.ts';
import { expectZero, type Scenario } from '../scenario.ts';
import { createRandom } from '../workload/random.ts';
import { createUnreadAccounts, runUnderLoad } from './topology-change.ts';

export const restoreNode: Scenario = {
  name: 'restore.node',
  maxRatio: 0,
  isLong: true,
  run: async (context) => {
    const { cluster } = context.environment;
    const node = createRandom(context.seed).pick(cluster.nodes);
    const backup = await backUp(cluster);
    const checkReplicas = await createUnreadAccounts(context);
    return runUnderLoad(context, async () => {
      const command = `ring restore --node ${node.name} --backup ${backup} --yes`;
      // Interrupt the command during the node's repair, to check that the node is still isolated. A second run
      // resumes the restore.
      const firstRunSeconds = await runOperatorCommand(context, command, {
        interruptAt: `system_auth of ${node.name} is compared`,
      });
      const peerStates = await Promise.all(cluster.nodes.filter((other) => other !== node).map(readNodeState));
      const findings = [
        expectZero(
          'peers that saw the node as up during its repair',
          peerStates.filter(({ LiveNodes }) => LiveNodes.includes(node.address)).length,
        ),
        expectZero(
          'CQL ports open on the node during its repair',
          Number((await readNodeState(node)).NativeTransportRunning),
        ),
        await checkReplicas(cluster.nodes.filter(({ dataCentre }) => dataCentre === node.dataCentre)),
      ];
      const seconds = firstRunSeconds + (await runOperatorCommand(context, command));
      return { tried: `${node.name} restored in ${seconds} s with one interruption`, findings };
    });
  },
};
