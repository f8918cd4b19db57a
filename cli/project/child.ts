/** Runs the CDK CLI and this project's own commands as child processes, without a terminal. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { PACKAGE_ROOT } from '../../lib/model/package-root.ts';

type Log = (line: string) => void;

/** The number of trailing output lines that an error repeats. */
const ERROR_LINES = 5;

export function runCdk(cdkArguments: readonly string[], log: Log): Promise<void> {
  const program = createRequire(resolve('package.json')).resolve('aws-cdk/bin/cdk');
  return runNode(`cdk ${cdkArguments[0]}`, [program, ...cdkArguments, '--no-color', '--no-notices'], log);
}

export function runCli(cliArguments: readonly string[], log: Log, variables: NodeJS.ProcessEnv = {}): Promise<void> {
  const program = join(PACKAGE_ROOT, 'bin/picl-idp.cjs');
  return runNode(`picl-idp ${cliArguments.join(' ')}`, [program, ...cliArguments], log, variables);
}

/** @throws Error with the last lines of output, unless the program exits with 0. */
async function runNode(
  name: string,
  nodeArguments: readonly string[],
  log: Log,
  variables: NodeJS.ProcessEnv = {},
): Promise<void> {
  const child = spawn(process.execPath, nodeArguments, {
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const stop = () => child.kill();
  process.once('exit', stop);
  let lastLines: readonly string[] = [];
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (line) => {
      if (line.trim() === '') return;
      lastLines = [...lastLines, line].slice(-ERROR_LINES);
      log(line);
    });
  }
  const [code, signal] = await once(child, 'close').finally(() => process.off('exit', stop));
  if (code !== 0) throw new Error([`${name} exited with ${code ?? signal}:`, ...lastLines].join('\n  '));
}
