/** Registry of node commands. They run locally as `cassandra-node NAME`, or remotely from the operator CLI. */

import type * as z from 'zod';
import { readUsedCertificates, usedCertificates } from '../health/certificates.ts';
import { nodeStatus, readStatus } from '../health/status.ts';
import { createManagementClient } from '../management/client.ts';
import { MEMBERSHIP_COMMANDS } from '../membership/commands.ts';
import { REPAIR_COMMANDS } from '../repair/commands.ts';
import { NO_PARAMETERS, type NodeCommand, nodeCommand, type RunningNode, requireFolders } from './node-command.ts';
import { overview } from './overview.ts';
import { RESTORE_COMMANDS } from './restore.ts';

/** Never change what an existing command name does: the operator CLI also calls nodes of older and newer releases. */
export const NODE_COMMANDS = {
  status: nodeCommand({
    description: "Prints Cassandra's view of itself and the cluster as JSON. Exits with 1 if it does not respond.",
    parameters: NO_PARAMETERS,
    resultSchema: nodeStatus,
    run: ({ management, name }) => readStatus(management, name),
  }),
  overview,
  certificates: nodeCommand({
    description: "Prints the expiry of Cassandra's certificates and its trusted CAs as JSON.",
    parameters: NO_PARAMETERS,
    resultSchema: usedCertificates,
    run: async (node) => readUsedCertificates(requireFolders(node).configuration),
  }),
  ...REPAIR_COMMANDS,
  ...MEMBERSHIP_COMMANDS,
  ...RESTORE_COMMANDS,
};

export type NodeCommandName = keyof typeof NODE_COMMANDS;
type CommandRegistry = typeof NODE_COMMANDS;
export type NodeParameters<Name extends NodeCommandName> = z.infer<CommandRegistry[Name]['parameters']>;
export type NodeResult<Name extends NodeCommandName> = z.infer<CommandRegistry[Name]['resultSchema']>;

/** A command's parameters are invalid. The message lists every error. */
export class ParametersRefused extends Error {
  override readonly name = 'ParametersRefused';
}

/**
 * @param value omit for a command without parameters.
 * @throws ParametersRefused listing each invalid field.
 */
export function parseNodeParameters<Name extends NodeCommandName>(
  name: Name,
  value: unknown = {},
): NodeParameters<Name> {
  const parsed = NODE_COMMANDS[name].parameters.safeParse(value);
  if (parsed.success) return parsed.data as NodeParameters<Name>;
  const errors = parsed.error.issues.map(({ path, message }) => `${path.join('.') || '(root)'}: ${message}`);
  throw new ParametersRefused(`parameters of ${name}: ${errors.join('; ')}`);
}

/**
 * Runs a command against the management endpoint of a node.
 * @param url for example `http://127.0.0.1:7777`.
 * @throws ManagementError, ParametersRefused
 */
export async function runNodeCommand<Name extends NodeCommandName>(
  command: Name,
  parameters: unknown,
  { url, ...node }: RunningNode & { readonly url: string },
): Promise<NodeResult<Name>> {
  const { jmxTimeoutMs: timeoutMs, run } = NODE_COMMANDS[command] as NodeCommand<
    NodeParameters<Name>,
    NodeResult<Name>
  >;
  const parsed = parseNodeParameters(command, parameters);
  const management = createManagementClient({ url, ...(timeoutMs === undefined ? {} : { timeoutMs }) });
  try {
    return await run({ ...node, management }, parsed);
  } finally {
    await management.close();
  }
}
