/** Runs `picl-idp` commands against the test cluster, as an operator would. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { allRegions, type TestNode } from '../../rigs/cassandra/plan.ts';
import type { ScenarioContext } from '../scenario.ts';

/** Prefix of command output in progress messages. */
export const COMMAND_OUTPUT_PREFIX = '> ';

interface CommandOptions {
  /** Extra nodes to include in the cluster plan. @default - none */
  readonly extraNodes?: readonly TestNode[];
  /** Sends SIGINT when an output line contains this text. @default - the command runs to completion */
  readonly interruptAt?: string;
}

/**
 * @param command the arguments of `picl-idp`, without `--ring`.
 * @returns the duration in seconds.
 * @throws Error with the command's stderr, unless it succeeds or is interrupted as requested.
 */
export async function runOperatorCommand(
  { environment: { cluster }, progress }: Pick<ScenarioContext, 'environment' | 'progress'>,
  command: string,
  { extraNodes = [], interruptAt }: CommandOptions = {},
): Promise<number> {
  const plannedNames = [...cluster.nodes, ...extraNodes].map(({ name }) => name);
  const regions = allRegions(cluster.description)
    .map((region) => ({ ...region, nodes: region.nodes.filter(({ name }) => plannedNames.includes(name)) }))
    .filter(({ nodes }) => nodes.length > 0);
  const file = `${cluster.file}.planned`;
  await writeFile(file, JSON.stringify({ ...cluster.description, regions }));
  const startedAt = performance.now();
  const program = ['cli/picl-idp.ts'];
  const child = spawn(process.execPath, [...program, ...command.split(' '), '--ring', file]);
  createInterface({ input: child.stdout }).on('line', (line) => {
    progress(`${COMMAND_OUTPUT_PREFIX}${line}`);
    if (interruptAt !== undefined && line.includes(interruptAt) && !child.killed) child.kill('SIGINT');
  });
  const [stderr, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
  if (interruptAt === undefined ? code !== 0 : !child.killed)
    throw new Error(`picl-idp ${command} exited with ${code}: ${stderr}`);
  return Math.round((performance.now() - startedAt) / 1000);
}
