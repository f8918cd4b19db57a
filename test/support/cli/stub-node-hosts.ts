/** A stub of the interface through which operator commands manage Cassandra hosts. */

import type { ClusterHosts } from '../../../app/cassandra/admin/cluster-hosts.ts';
import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import type { NodeCommandName, NodeParameters, NodeResult } from '../../../app/cassandra/node/commands/table.ts';

/** Handlers for node commands. Each returns only the fields that the test needs. */
type Handlers = {
  readonly [Name in NodeCommandName]?: (
    node: PlannedNode,
    parameters: NodeParameters<Name>,
  ) => Promise<Partial<NodeResult<Name>>>;
};

/** @param handlers handlers by command name. Any other command throws. */
export function stubNodeHosts(
  handlers: Handlers,
  overrides: Partial<Omit<ClusterHosts, 'runCommand'>> = {},
): ClusterHosts {
  return {
    startInstance: async () => undefined,
    describeInstance: async ({ name }) => ({ id: name, isCurrent: true }),
    replaceInstance: async () => undefined,
    newVolume: async () => undefined,
    retire: async () => undefined,
    admit: async () => 'has-rows',
    close: async () => undefined,
    ...overrides,
    runCommand: async <Name extends NodeCommandName>(
      node: PlannedNode,
      command: Name,
      parameters?: NodeParameters<Name>,
    ): Promise<NodeResult<Name>> => {
      const handler = handlers[command] as ((node: PlannedNode, parameters: unknown) => Promise<unknown>) | undefined;
      if (handler === undefined) throw new Error(`unexpected command ${command} for ${node.name}`);
      return (await handler(node, parameters ?? {})) as NodeResult<Name>;
    },
  };
}
