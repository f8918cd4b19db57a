/** A ring's machines of the tests' own making. */

import type { NodeAnswer, NodeCommandName, NodeParameters } from '../../../app/cassandra-node/commands/table.ts';
import type { RingHosts } from '../../../app/operator/cluster/ring-hosts.ts';
import type { PlannedNode } from '../../../app/operator/cluster/ring-plan.ts';

/** What nodes answer to some commands: the members that a test is about. */
type Answers = {
  readonly [Name in NodeCommandName]?: (
    node: PlannedNode,
    parameters: NodeParameters<Name>,
  ) => Promise<Partial<NodeAnswer<Name>>>;
};

/** @param answers by the commands; a node refuses any other one. */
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
      if (answer === undefined) throw new Error(`${node.name} was not to be asked ${command}`);
      return (await answer(node, parameters ?? {})) as NodeAnswer<Name>;
    },
  };
}
