/** Runs programs in the sandbox, and shell commands in an instance's network namespace. */

import { execFile } from 'node:child_process';
import type { Ended } from '../../../tools/rehearse/world.ts';

const RUN_MS_MAX = 30_000;

export function run(
  program: string,
  parameters: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): Promise<Ended> {
  return new Promise((resolve) => {
    execFile(program, [...parameters], { timeout: RUN_MS_MAX, env }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? 1), stdout, stderr }),
    );
  });
}

export function runIn(namespace: string, command: string): Promise<Ended> {
  return run('ip', ['netns', 'exec', namespace, 'sh', '-c', command]);
}
