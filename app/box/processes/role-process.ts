/**
 * Forks a role (one service, such as the webhead) or another bundled program as a child process of the box (the
 * single-host deployment).
 */

import { type ChildProcess, fork } from 'node:child_process';
import type { Readable } from 'node:stream';
import { EXIT_CONFIG } from '../../platform/process/lifecycle.ts';

const STANDARD_ERROR = 2;

interface RoleProcessOptions {
  readonly program: string;
  /** Command-line arguments. @default none, because roles are configured by environment variables */
  readonly parameters?: readonly string[];
  readonly settings: Readonly<Record<string, string>>;
  /** Node flags that tune memory use. */
  readonly nodeFlags: readonly string[];
  /** Destination of stdout and stderr: a callback or a file descriptor. Undefined selects the parent's stderr. */
  readonly output: ((stream: Readable) => void) | number | undefined;
  /** Receives the child's IPC messages. */
  readonly onMessage?: ((message: unknown) => void) | undefined;
}

/** Forks the program. The child exits when this process exits. */
export function forkRole(options: RoleProcessOptions): ChildProcess {
  const { program, parameters = [], settings, nodeFlags, output } = options;
  const environment = {
    PATH: process.env['PATH'],
    HOME: process.env['HOME'],
    TMPDIR: process.env['TMPDIR'],
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    // Additional trusted CAs, for example for a home network or a mail server.
    NODE_EXTRA_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'],
    // A role must not look for AWS credentials where its parent was told not to.
    AWS_CONFIG_FILE: process.env['AWS_CONFIG_FILE'],
    AWS_SHARED_CREDENTIALS_FILE: process.env['AWS_SHARED_CREDENTIALS_FILE'],
    AWS_EC2_METADATA_DISABLED: process.env['AWS_EC2_METADATA_DISABLED'],
    // Saves memory: by default, glibc creates a malloc arena per thread.
    MALLOC_ARENA_MAX: '2',
    ...settings,
  };
  const destination = typeof output === 'function' ? 'pipe' : (output ?? STANDARD_ERROR);
  const child = fork(program, parameters, {
    env: environment,
    stdio: ['ignore', destination, destination, 'ipc'],
    execArgv: [...nodeFlags],
  });
  if (typeof output === 'function') {
    for (const stream of [child.stdout, child.stderr]) if (stream !== null) output(stream);
  }
  if (options.onMessage !== undefined) child.on('message', options.onMessage);
  return child;
}

/** Whether a role exited with `EX_CONFIG`, after logging its configuration errors. */
export function isConfigExitCode(exitCode: number | null): boolean {
  return exitCode === EXIT_CONFIG;
}
