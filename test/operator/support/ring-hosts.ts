/** A stub of the interface through which operator commands manage Cassandra hosts. */

import type { NodeAnswer, NodeCommandName, NodeParameters } from '../../../app/cassandra-node/commands/table.ts';
import type { RingHosts } from '../../../app/operator/cluster/ring-hosts.ts';
import type { PlannedNode } from '../../../app/operator/cluster/ring-plan.ts';

/** Handlers for node commands. Each returns only the fields that the test needs. */
type Answers = {
  readonly [Name in NodeCommandName]?: (
    node: PlannedNode,
    parameters: NodeParameters<Name>,
  ) => Promise<Partial<NodeAnswer<Name>>>;
};

/** @param answers handlers by command name. Any other command throws. */
export function hostsThatAnswer(answers: Answers, deeds: Partial<Omit<RingHosts, 'ask'>> = {}): RingHosts {
  return {
    raise: async () => undefined,
    machine: async ({ name }) => ({ id: name, isCurrent: true }),
    renew: async () => undefined,
    newVolume: async () => undefined,
    retire: async () => undefined,
    admit: async () => 'has-rows',
    close: async () => undefined,
    ...deeds,
    ask: async <Name extends NodeCommandName>(
      node: PlannedNode,
      command: Name,
      parameters?: NodeParameters<Name>,
    ): Promise<NodeAnswer<Name>> => {
      const answer = answers[command] as ((node: PlannedNode, parameters: unknown) => Promise<unknown>) | undefined;
      if (answer === undefined) throw new Error(`unexpected command ${command} for ${node.name}`);
      return (await answer(node, parameters ?? {})) as NodeAnswer<Name>;
    },
  };
}
