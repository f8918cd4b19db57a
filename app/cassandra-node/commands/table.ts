/** What ring nodes do and say when asked: by `cassandra-node NAME` on their machines, and by operators from afar. */

import type * as z from 'zod';
import { readUsedCertificates, usedCertificates } from '../health/certificates.ts';
import { nodeStatus, readStatus } from '../health/status.ts';
import { createManagementClient } from '../management/client.ts';
import { MEMBERSHIP_COMMANDS } from '../membership/commands.ts';
import { REPAIR_COMMANDS } from '../repair/commands.ts';
import { foldersOf, NO_PARAMETERS, type NodeCommand, nodeCommand, type RunningNode } from './node-command.ts';
import { overview } from './overview.ts';
import { RESTORE_COMMANDS } from './restore.ts';

/** By their names, which are never given another meaning: operators ask nodes of older and newer releases. */
export const NODE_COMMANDS = {
  status: nodeCommand({
    description: 'Prints once, as JSON, how Cassandra sees itself and its ring. Exit code 1 while it does not answer.',
    parameters: NO_PARAMETERS,
    answer: nodeStatus,
    run: ({ management, name }) => readStatus(management, name),
  }),
  overview,
  certificates: nodeCommand({
    description: 'Prints, as JSON, when the certificates that Cassandra uses end, and which authorities it trusts.',
    parameters: NO_PARAMETERS,
    answer: usedCertificates,
    run: async (node) => readUsedCertificates(foldersOf(node).configuration),
  }),
  ...REPAIR_COMMANDS,
  ...MEMBERSHIP_COMMANDS,
  ...RESTORE_COMMANDS,
};

export type NodeCommandName = keyof typeof NODE_COMMANDS;
type Table = typeof NODE_COMMANDS;
export type NodeParameters<Name extends NodeCommandName> = z.infer<Table[Name]['parameters']>;
export type NodeAnswer<Name extends NodeCommandName> = z.infer<Table[Name]['answer']>;

/** Parameters that are not as the command takes them. The message names each. */
export class ParametersRefused extends Error {
  override readonly name = 'ParametersRefused';
}

/**
 * @param value nothing for a command without parameters.
 * @throws ParametersRefused that names each wrong member.
 */
export function readParameters<Name extends NodeCommandName>(name: Name, value: unknown = {}): NodeParameters<Name> {
  const read = NODE_COMMANDS[name].parameters.safeParse(value);
  if (read.success) return read.data as NodeParameters<Name>;
  const faults = read.error.issues.map(({ path, message }) => `${path.join('.') || 'the whole'}: ${message}`);
  throw new ParametersRefused(`parameters of ${name}: ${faults.join('; ')}`);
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
): Promise<NodeAnswer<Name>> {
  const { questionMsMax: timeoutMs, run } = NODE_COMMANDS[command] as NodeCommand<
    NodeParameters<Name>,
    NodeAnswer<Name>
  >;
  const read = readParameters(command, parameters);
  const management = createManagementClient({ url, ...(timeoutMs === undefined ? {} : { timeoutMs }) });
  try {
    return await run({ ...node, management }, read);
  } finally {
    await management.close();
  }
}
