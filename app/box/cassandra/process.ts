/**
 * Runs the Cassandra JVM of a box (the single-host deployment), and ensures that the JVM exits even if the box's
 * process is killed.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { setTimeout as wait } from 'node:timers/promises';

/**
 * A shell wrapper that execs Java. A background subshell reads the stdin pipe, and terminates Java if the pipe closes
 * because this process died. If Java exits first, this process writes a line to the pipe, and the subshell exits
 * without sending a signal.
 */
const WRAPPER_SCRIPT = `exec 3<&0 </dev/null; { read -r ended <&3 || kill -TERM "$$"; } & exec java "@$1" 3<&-`;
/** How long Cassandra may take to flush its memtables and exit. */
export const STOP_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 200;

/** Cassandra cannot be started. The message explains the fix. */
export class RingRefused extends Error {
  override readonly name = 'RingRefused';
}

/**
 * @param argumentsFile the file with all JVM options.
 * @param output receives the JVM's stdout and stderr.
 */
export function startJava(argumentsFile: string, output: (stream: Readable) => void): ChildProcess {
  const child = spawn('sh', ['-c', WRAPPER_SCRIPT, 'sh', argumentsFile], {
    stdio: ['pipe', 'pipe', 'pipe'],
    // Keep Ctrl-C from reaching Cassandra, which the services still need while they shut down.
    detached: true,
  });
  output(child.stdout);
  output(child.stderr);
  child.stdin.on('error', () => undefined);
  child.once('exit', () => child.stdin.end('ended\n'));
  return child;
}

/**
 * Terminates a JVM left over from a previous run, and waits for it to exit. Two processes on one folder would corrupt
 * the data.
 * @throws RingRefused if the process does not exit.
 */
export async function stopLeftoverJvm(argumentsFile: string): Promise<void> {
  const deadline = Date.now() + STOP_TIMEOUT_MS;
  let signalled = false;
  for (;;) {
    const [pid] = findJvmPids(argumentsFile);
    if (pid === undefined) return;
    if (Date.now() > deadline)
      throw new RingRefused(`Cassandra from a previous box is still running: stop process ${pid}`);
    if (!signalled) process.kill(pid, 'SIGTERM');
    signalled = true;
    await wait(POLL_INTERVAL_MS);
  }
}

function findJvmPids(argumentsFile: string): readonly number[] {
  let psOutput: string;
  try {
    psOutput = execFileSync('ps', ['-A', '-ww', '-o', 'pid=,args='], { encoding: 'utf8' });
  } catch (cause) {
    throw new RingRefused('processes cannot be listed: ps is needed (Debian: procps)', { cause });
  }
  return psOutput
    .split('\n')
    .filter((line) => line.endsWith(` java @${argumentsFile}`))
    .map((line) => Number.parseInt(line, 10));
}
