/** Starts, awaits and stops the service processes of tests and benchmarks. */

import { type ChildProcess, fork } from 'node:child_process';
import { poll, systemClock } from '../app/platform/concurrency/waiting.ts';
import { terminateProcess } from '../app/platform/process/child.ts';
import { ISOLATING_VARIABLES } from './test-environment.ts';

const POLL_INTERVAL_MS = 50;

type Output = 'ignore' | 'inherit' | 'pipe' | number;

/** Runs a service from source. It inherits no environment variable except PATH. */
export function forkService(
  program: string,
  env: NodeJS.ProcessEnv,
  { stdout = 'ignore', stderr = 'inherit' }: { readonly stdout?: Output; readonly stderr?: Output } = {},
): ChildProcess {
  return fork(program, {
    env: { PATH: process.env['PATH'], ...ISOLATING_VARIABLES, ...env },
    execArgv: [],
    stdio: ['ignore', stdout, stderr, 'ipc'],
  });
}

export function isRunning(child: ChildProcess): boolean {
  return child.exitCode === null && child.signalCode === null;
}

/** Resolves with the port that a newly forked service reports. Rejects if it exits first. */
export function reportedPort(child: ChildProcess, protocol: 'http' | 'relp'): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once('message', ({ listening }: { listening: Record<typeof protocol, number> }) =>
      resolve(listening[protocol]),
    );
    child.once('exit', (code, signal) => reject(new Error(`${child.spawnargs.at(-1)} exited with ${signal ?? code}`)));
  });
}

/** Polls `isReady`. @returns false if the process exits or the timeout expires first. */
export async function becomesReady(
  child: ChildProcess,
  isReady: () => boolean | Promise<boolean>,
  timeoutMs: number,
): Promise<boolean> {
  const options = { timeoutMs, intervalMs: POLL_INTERVAL_MS, clock: systemClock };
  const read = async () => isReady();
  return poll(options, read, (ready) => ready || !isRunning(child));
}

/** Sends `signal`, and SIGKILL after `timeoutMs`. @returns the exit code, or null if a signal killed the process. */
export async function stopProcess(
  child: ChildProcess,
  signal: NodeJS.Signals,
  timeoutMs = 120_000,
): Promise<number | null> {
  await terminateProcess(child, timeoutMs, signal);
  return child.exitCode;
}
