/** What a command of a ring node is: one question or deed, with JSON for its parameters and its answer. */

import * as z from 'zod';
import type { RingNodeConfig } from '../config.ts';
import type { ManagementClient } from '../management/client.ts';

/** The node that runs a command. Of a node of tests the command's caller is another process, and knows less. */
export interface RunningNode {
  /** For example `ring-1`. */
  readonly name: string;
  /** Where they are on the machine that runs the command. */
  readonly folders?: { readonly data: string; readonly configuration: string };
  /** Its settings, which a server has. */
  readonly config?: RingNodeConfig;
}

export interface NodeParts extends RunningNode {
  readonly management: ManagementClient;
}

/**
 * Ends within 25 seconds, since operators wait for its answer. Longer work is begun by one command and looked at by another.
 * Its answer has at most 20,000 characters of JSON: Systems Manager cuts off what is longer.
 */
export interface NodeCommand<Parameters, Answer> {
  readonly description: string;
  /** A strict object. Commands without parameters take `NO_PARAMETERS`. */
  readonly parameters: z.ZodType<Parameters>;
  /** Read leniently: nodes of another release may answer more. */
  readonly answer: z.ZodType<Answer>;
  /** How long each question to Cassandra may take. @default 2,000 */
  readonly questionMsMax?: number;
  /** @throws ManagementError, as long as Cassandra does not answer. */
  run(parts: NodeParts, parameters: Parameters): Promise<Answer>;
}

export const NO_PARAMETERS = z.strictObject({});

/** Has the compiler infer the types of a command. */
export function nodeCommand<Parameters, Answer>(
  command: NodeCommand<Parameters, Answer>,
): NodeCommand<Parameters, Answer> {
  return command;
}

/** @throws Error for a node whose folders the caller does not know. */
export function foldersOf({ folders }: RunningNode): NonNullable<RunningNode['folders']> {
  if (folders === undefined) throw new Error('nobody said where its folders are');
  return folders;
}
