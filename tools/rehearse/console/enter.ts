/**
 * Implements `exec` and `logs` of `npm run rehearse`. It enters the Linux namespaces of the running rehearsal to run a
 * command on an instance, as an operator (with AWS credentials), or as a client (without them).
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { resolveInstanceName } from '../instances/instance-name.ts';
import { nsenterArguments } from '../sandbox.ts';
import { sandboxEnvironment } from '../sandbox-environment.ts';
import { qemuSockets, runInGuest } from '../vm/qemu-client.ts';
import { sendConsoleRequest } from './client.ts';
import type { Status } from './protocol.ts';
import { RUNTIME_DIRECTORY, readPid } from './runtime-directory.ts';

const VM_COMMAND_TIMEOUT_SECONDS = 300;
const SHELL = ['/bin/bash'];
const LOG_COMMAND = [
  '/opt/picl-idp/node/bin/node',
  '/opt/picl-idp/release/picl-idp.js',
  'logs',
  'tail',
  '--files',
  '/var/log/picl-idp',
];

/**
 * Runs the command and adopts its exit code.
 * @param target an instance name, `operator` or `client`.
 */
export async function execInRehearsal(target: string, command: readonly string[]): Promise<void> {
  const { machines: instances, operatorEnvironment } = (await sendConsoleRequest(
    { command: 'status' },
    () => undefined,
  )) as Status;
  const enterSandbox = ['nsenter', ...nsenterArguments(readPid()), `--wdns=${process.cwd()}`];
  const argv = command.length > 0 ? command : SHELL;
  if (target === 'operator' || target === 'client') {
    const { AWS_ACCESS_KEY_ID: _, AWS_SECRET_ACCESS_KEY: __, ...clientEnvironment } = operatorEnvironment;
    await run([...enterSandbox, ...argv], target === 'operator' ? operatorEnvironment : clientEnvironment);
    return;
  }
  const name = resolveInstanceName([...instances.map((instance) => instance.name), 'operator', 'client'], target);
  const agent = qemuSockets(RUNTIME_DIRECTORY, name).agent;
  if (existsSync(agent)) return runInVm(agent, command);
  const pid = instances.find((instance) => instance.name === name)?.pid;
  await run([...enterSandbox, 'nsenter', '--target', String(pid), '--all', ...argv], {});
}

export function followLogs(instanceName: string): Promise<void> {
  return execInRehearsal(instanceName, LOG_COMMAND);
}

/** The guest agent returns a command's output only when it has ended. */
async function runInVm(agent: string, command: readonly string[]): Promise<void> {
  if (command.length === 0) throw new Error('a virtual machine has no interactive shell: name a command');
  const { code, stdout, stderr } = await runInGuest(agent, command, VM_COMMAND_TIMEOUT_SECONDS);
  process.stdout.write(stdout);
  process.stderr.write(stderr);
  process.exitCode = code;
}

async function run([program = '', ...parameters]: readonly string[], environment: NodeJS.ProcessEnv): Promise<void> {
  const child = spawn(program, parameters, {
    stdio: 'inherit',
    env: { ...sandboxEnvironment(process.env), ...environment },
  });
  const [code] = await once(child, 'close');
  process.exitCode = Number(code ?? 1);
}
