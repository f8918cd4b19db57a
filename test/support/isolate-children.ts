/** Gives the isolating variables also to child processes that are started with an `env` of their own. */

import childProcess from 'node:child_process';
import { syncBuiltinESMExports } from 'node:module';
import { promisify } from 'node:util';
import { ISOLATING_VARIABLES } from '../../tools/test-environment.ts';

const START_FUNCTIONS = ['exec', 'execFile', 'execFileSync', 'execSync', 'fork', 'spawn', 'spawnSync'];

type StartFunction = (...args: unknown[]) => unknown;

/** An empty `env` is not enough: even without HOME, the AWS SDK finds `~/.aws`, and then tries instance metadata. */
export function isolateChildProcesses(): void {
  for (const name of START_FUNCTIONS) Reflect.set(childProcess, name, isolated(Reflect.get(childProcess, name)));
  syncBuiltinESMExports();
}

function isolated(start: StartFunction): StartFunction {
  const wrapper: StartFunction = (...args) => start(...args.map(addVariables));
  const promisified: StartFunction | undefined = Reflect.get(start, promisify.custom);
  if (promisified !== undefined && promisified !== start) Reflect.set(wrapper, promisify.custom, isolated(promisified));
  return wrapper;
}

function addVariables(argument: unknown): unknown {
  const options = argument as childProcess.SpawnOptions | undefined;
  return options?.env ? { ...options, env: { ...ISOLATING_VARIABLES, ...options.env } } : argument;
}
