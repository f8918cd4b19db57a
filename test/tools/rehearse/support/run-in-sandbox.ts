/** Runs a test program in a sandbox and parses its result. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { installMoto } from '../../../../tools/moto/moto.ts';

interface SandboxOptions {
  /** Mounted at /run/rehearsal in the sandbox. */
  readonly folder: string;
  readonly timeoutMs: number;
}

/** @returns the last line of the program's output, parsed as JSON. */
export async function runInSandbox(
  [program, ...parameters]: readonly [string, ...string[]],
  { folder, timeoutMs }: SandboxOptions,
): Promise<unknown> {
  const node = [process.execPath, program];
  await installMoto();
  const { stdout } = await promisify(execFile)('tools/rehearse/sandbox.sh', [folder, ...node, ...parameters], {
    timeout: timeoutMs,
  });
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
}
