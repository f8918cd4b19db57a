/** Operators' commands on the ring of a proof, as they type them. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { ProofContext } from '../proof-row.ts';
import { everyRegion, type RingNode } from '../ring/plan.ts';

/** Stands before each line of a command, in the progress of a proof. */
export const COMMAND_MARK = '> ';

interface CommandOptions {
  /** Planned beside those with which the ring began. @default - none */
  readonly beside?: readonly RingNode[];
  /** At a line with this text the command is interrupted, as by Ctrl-C. @default - it runs to its end */
  readonly stopAt?: string;
}

/**
 * @param command what follows `picl-idp`, without the ring.
 * @returns the seconds that it took.
 * @throws Error with what it said, unless it ends well or is interrupted as asked.
 */
export async function operate(
  { environment: { ring }, progress }: Pick<ProofContext, 'environment' | 'progress'>,
  command: string,
  { beside = [], stopAt }: CommandOptions = {},
): Promise<number> {
  const planned = [...ring.nodes, ...beside].map(({ name }) => name);
  const regions = everyRegion(ring.description)
    .map((region) => ({ ...region, nodes: region.nodes.filter(({ name }) => planned.includes(name)) }))
    .filter(({ nodes }) => nodes.length > 0);
  const file = `${ring.file}.planned`;
  await writeFile(file, JSON.stringify({ ...ring.description, regions }));
  const begunAt = performance.now();
  const program = ['--disable-warning=ExperimentalWarning', 'operator/picl-idp.ts'];
  const child = spawn(process.execPath, [...program, ...command.split(' '), '--ring', file]);
  createInterface({ input: child.stdout }).on('line', (line) => {
    progress(`${COMMAND_MARK}${line}`);
    if (stopAt !== undefined && line.includes(stopAt) && !child.killed) child.kill('SIGINT');
  });
  const [said, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
  if (stopAt === undefined ? code !== 0 : !child.killed)
    throw new Error(`picl-idp ${command} ended with ${code}: ${said}`);
  return Math.round((performance.now() - begunAt) / 1000);
}
