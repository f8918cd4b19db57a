/** Runs commands with a timeout, on the host or in a container that emulates an EC2 instance for `npm run rehearse`. */

import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import type { CommandResult } from '../types.ts';

const COMMAND_TIMEOUT_MS = 60_000;
/** The limit for each of stdout and stderr in a container. Further output is discarded. */
const OUTPUT_BYTES_MAX = 1_048_576;
/** The exit code of coreutils `timeout`. */
const EXIT_TIMED_OUT = 124;
/**
 * The environment of commands in a container, which matches that of systemd units. Node needs NODE_USE_SYSTEM_CA to
 * trust the rehearsal's CA.
 */
const CONTAINER_ENVIRONMENT = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  HOME: '/root',
  LANG: 'C.UTF-8',
  NODE_USE_SYSTEM_CA: '1',
  // Speeds up Node's startup. Operator commands start a short Node program on each Cassandra node every few seconds.
  NODE_COMPILE_CACHE: '/var/cache/rehearsal',
};

const execute = promisify(execFile);

/**
 * Runs a program on the host and returns its stdout.
 * @throws Error with its stderr.
 */
export async function runOnHost(name: string, ...parameters: readonly string[]): Promise<string> {
  try {
    return (await execute(name, [...parameters], { timeout: COMMAND_TIMEOUT_MS })).stdout;
  } catch (cause) {
    const { stderr = '', message } = cause as { stderr?: string; message: string };
    throw new Error(`${name} ${parameters.join(' ')} failed: ${stderr.trim() || message}`, { cause });
  }
}

/**
 * Runs a shell command as root in the container whose init process is `initPid`. On timeout, its whole process group is
 * killed.
 */
export async function runInContainer(
  initPid: number,
  shellCommand: string,
  timeoutSeconds: number,
): Promise<CommandResult> {
  const parameters = [`--target=${initPid}`, '--all', '--wdns=/root', '/bin/sh', '-c', shellCommand];
  // `detached` creates a process group that can be killed as a unit.
  const child = spawn('nsenter', parameters, {
    env: CONTAINER_ENVIRONMENT,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const stdout = captureOutput(child.stdout);
  const stderr = captureOutput(child.stderr);
  let timedOut = false;
  const timer = setTimeout(() => {
    timedOut = true;
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    // A process that left the group could keep the pipes open forever.
    child.stdout.destroy();
    child.stderr.destroy();
  }, timeoutSeconds * 1000);
  try {
    const code = await new Promise<number | null>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', resolve);
    });
    if (!timedOut) return { code: code ?? EXIT_TIMED_OUT, stdout: stdout(), stderr: stderr() };
    return { code: EXIT_TIMED_OUT, stdout: stdout(), stderr: `${stderr()}timed out after ${timeoutSeconds} s\n` };
  } finally {
    clearTimeout(timer);
  }
}

function captureOutput(stream: NodeJS.ReadableStream): () => string {
  const chunks: Buffer[] = [];
  let remainingBytes = OUTPUT_BYTES_MAX;
  stream.on('data', (chunk: Buffer) => {
    if (remainingBytes > 0) chunks.push(chunk.subarray(0, remainingBytes));
    remainingBytes -= chunk.length;
  });
  return () => Buffer.concat(chunks).toString();
}
