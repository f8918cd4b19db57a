/**
 * Manages a benchmark's child processes. They are killed when the benchmark finishes. If one exits earlier, the
 * benchmark fails.
 */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { descendantProcesses } from '../rigs/processes.ts';
import type { Workbench } from './workbench.ts';

const OUTPUT_TAIL_BYTES_MAX = 2000;
/**
 * Enables Node's compile cache, so that child processes start faster. Benchmarks that measure startup time do not use
 * this setting.
 */
export const COMPILE_CACHE = { NODE_COMPILE_CACHE: join(process.cwd(), '.cache/node') };

export interface ManagedProcess {
  readonly pid: number;
  readonly child: ChildProcess;
  /** The last output of the process, formatted for appending to an error message. */
  outputTail(): string;
  /** Kills the process early, without failing the benchmark. */
  kill(): Promise<void>;
}

/**
 * Starts a process that must run until the benchmark finishes.
 * @param start receives the file descriptor of a log file for the output. A pipe is avoided, because reading it would
 * use CPU time during the measurement.
 */
export function manageProcess(bench: Workbench, name: string, start: (output: number) => ChildProcess): ManagedProcess {
  const managed = startProcess(bench, start);
  const fail = (code: number | null, signal: string | null) =>
    bench.fail(new Error(`${name} exited with ${signal ?? code}${managed.outputTail()}`));
  managed.child.once('exit', fail);
  const end = async () => {
    managed.child.off('exit', fail);
    await managed.kill();
  };
  return { ...managed, kill: end };
}

/**
 * Runs a command to completion.
 * @returns its duration in ms
 * @throws Error with the end of its stderr if it fails.
 */
export async function timeCommand(
  bench: Workbench,
  [command = '', ...args]: readonly string[],
  environment: Readonly<Record<string, string>>,
): Promise<number> {
  const startedAt = performance.now();
  const { child, outputTail } = startProcess(bench, (output) =>
    spawn(command, args, { env: { ...process.env, ...environment }, stdio: ['ignore', 'ignore', output] }),
  );
  const [code, signal] = await once(child, 'exit');
  const ms = performance.now() - startedAt;
  if (code !== 0) throw new Error(`${[command, ...args].join(' ')} exited with ${signal ?? code}${outputTail()}`);
  return ms;
}

/** Pins all threads of a process to one core. */
export function pinToCore({ pid }: ManagedProcess, core: number): void {
  const { status, stderr, error } = spawnSync('taskset', ['-a', '-c', '-p', String(core), String(pid)]);
  if (status !== 0) throw new Error(`taskset (Debian: util-linux) failed: ${error?.message ?? stderr}`);
}

function startProcess(bench: Workbench, start: (output: number) => ChildProcess): ManagedProcess {
  const output = openSync(join(bench.folder, `${crypto.randomUUID()}.log`), 'a+');
  const child = start(output);
  child.once('error', bench.fail);
  const end = () => killTree(child);
  bench.addCleanup(async () => {
    await end();
    closeSync(output);
  });
  return { child, pid: child.pid ?? 0, outputTail: () => readTail(output), kill: end };
}

/** Kills a process and its descendants with SIGKILL. */
async function killTree(child: ChildProcess): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  // Subscribe to `exit` before the next `await`, or the event could be missed: a signal to the process group may kill
  // the child in the meantime.
  const exited = once(child, 'exit');
  const descendants = await descendantProcesses(child.pid);
  child.kill('SIGKILL');
  for (const { pid } of descendants) killIfRunning(pid);
  await exited;
}

function killIfRunning(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function readTail(fd: number): string {
  const { size } = fstatSync(fd);
  const bytes = Buffer.alloc(Math.min(size, OUTPUT_TAIL_BYTES_MAX));
  readSync(fd, bytes, { position: size - bytes.length });
  const text = bytes.toString().trim();
  return text === '' ? '' : `:\n${text}`;
}
