/** Runs programs in the sandbox, and shell commands in an instance's network namespace. */

import { execFile } from 'node:child_process';
import type { CommandResult } from '../../../../tools/rehearse/types.ts';

const RUN_TIMEOUT_MS = 30_000;

export function run(
  program: string,
  parameters: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): Promise<CommandResult> {
  return new Promise((resolve) => {
    execFile(program, [...parameters], { timeout: RUN_TIMEOUT_MS, env }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? 1), stdout, stderr }),
    );
  });
}

export function runInNamespace(namespace: string, command: string): Promise<CommandResult> {
  return run('ip', ['netns', 'exec', namespace, 'sh', '-c', command]);
}
