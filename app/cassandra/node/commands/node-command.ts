/** Types for node commands: queries or actions on one Cassandra node, with JSON parameters and a JSON result. */

import * as z from 'zod';
import type { CassandraNodeConfig } from '../config.ts';
import type { ManagementClient } from '../management/client.ts';

/**
 * The node that a command targets. The optional fields may be missing in test clusters, where commands run outside the
 * node's sidecar.
 */
export interface RunningNode {
  /** For example `ring-1`. */
  readonly name: string;
  /** Paths on the host that runs the command. */
  readonly folders?: { readonly data: string; readonly configuration: string };
  /** Present on deployed instances. */
  readonly config?: CassandraNodeConfig;
}

export interface NodeContext extends RunningNode {
  readonly management: ManagementClient;
}

/**
 * A command must finish within 25 seconds, because the operator CLI waits for it. Longer work is started by one command
 * and polled by another. The result must fit in 20,000 characters of JSON, because SSM truncates longer output.
 */
export interface NodeCommand<Parameters, Result> {
  readonly description: string;
  /** A strict object. Commands without parameters take `NO_PARAMETERS`. */
  readonly parameters: z.ZodType<Parameters>;
  /** Schema of the result. It allows unknown fields, which a node of another release may return. */
  readonly resultSchema: z.ZodType<Result>;
  /** Timeout of each JMX request. @default 2,000 */
  readonly jmxTimeoutMs?: number;
  /** @throws ManagementError if Cassandra does not respond. */
  run(deps: NodeContext, parameters: Parameters): Promise<Result>;
}

export const NO_PARAMETERS = z.strictObject({});

/** Identity function that lets the compiler infer a command's types. */
export function nodeCommand<Parameters, Result>(
  command: NodeCommand<Parameters, Result>,
): NodeCommand<Parameters, Result> {
  return command;
}

/** @throws Error if the caller did not supply the node's directories. */
export function requireFolders({ folders }: RunningNode): NonNullable<RunningNode['folders']> {
  if (folders === undefined) throw new Error("the node's data and configuration directories are unknown");
  return folders;
}
