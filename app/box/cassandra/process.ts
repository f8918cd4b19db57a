/** Runs the JVM of the box's Cassandra node and ensures that it exits with the box, even if the box is killed. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { setTimeout as wait } from 'node:timers/promises';

/**
 * The shell execs Java. A background subshell terminates Java when our stdin pipe closes, unless Java has already
 * exited.
 */
const SCRIPT = `exec 3<&0 </dev/null; { read -r ended <&3 || kill -TERM "$$"; } & exec java "@$1" 3<&-`;
/** Allows Cassandra to flush its memtables before it exits. */
export const STOP_TIMEOUT_MS = 60_000;
const POLL_EVERY_MS = 200;

/** Cassandra cannot be started. The message explains the fix. */
export class RingRefused extends Error {
  override readonly name = 'RingRefused';
}

/**
 * @param argumentsFile the file with all JVM options.
 * @param output receives the JVM's stdout and stderr.
 */
export function startJava(argumentsFile: string, output: (stream: Readable) => void): ChildProcess {
  const child = spawn('sh', ['-c', SCRIPT, 'sh', argumentsFile], {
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
 * Terminates a JVM left by a previous box and waits for it. Two processes on one folder would corrupt the data.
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
    await wait(POLL_EVERY_MS);
  }
}

function findJvmPids(argumentsFile: string): readonly number[] {
  let listed: string;
  try {
    listed = execFileSync('ps', ['-A', '-ww', '-o', 'pid=,args='], { encoding: 'utf8' });
  } catch (cause) {
    throw new RingRefused('processes cannot be listed: ps is needed (Debian: procps)', { cause });
  }
  return listed
    .split('\n')
    .filter((line) => line.endsWith(` java @${argumentsFile}`))
    .map((line) => Number.parseInt(line, 10));
}
