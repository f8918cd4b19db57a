/** Runs programs of this computer, and of machines, in bounded time. */

import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import type { Ended } from '../world.ts';

const COMMAND_MS_MAX = 60_000;
/** Of either output of a command in a machine; what comes later is left out. */
const OUTPUT_BYTES_MAX = 1_048_576;
/** What `timeout` of coreutils ends with. */
const EXIT_TIMED_OUT = 124;
/** As units have it there. Node trusts the rehearsal's authority only when it is told to read the system's store. */
const MACHINE_ENVIRONMENT = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  HOME: '/root',
  LANG: 'C.UTF-8',
  NODE_USE_SYSTEM_CA: '1',
  // Operators' commands ask each ring node every few seconds, by a program whose start is most of its work.
  NODE_COMPILE_CACHE: '/var/cache/rehearsal',
};

const execute = promisify(execFile);

/** Runs a program of this computer. @returns what it printed. @throws Error with its error output. */
export async function command(name: string, ...parameters: readonly string[]): Promise<string> {
  try {
    return (await execute(name, [...parameters], { timeout: COMMAND_MS_MAX })).stdout;
  } catch (cause) {
    const { stderr = '', message } = cause as { stderr?: string; message: string };
    throw new Error(`${name} ${parameters.join(' ')} failed: ${stderr.trim() || message}`, { cause });
  }
}

/** Runs a shell command as root in the container of a process. At the limit, it ends with whatever it started, unless that left its process group. */
export async function runInside(leader: number, shellCommand: string, secondsMax: number): Promise<Ended> {
  const parameters = [`--target=${leader}`, '--all', '--wdns=/root', '/bin/sh', '-c', shellCommand];
  // A process group of its own, which can be ended as a whole.
  const child = spawn('nsenter', parameters, {
    env: MACHINE_ENVIRONMENT,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const [stdout, stderr] = [collect(child.stdout), collect(child.stderr)];
  let timedOut = false;
  const timer = setTimeout(() => {
    timedOut = true;
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    // A process that left the group may hold the pipes for ever.
    child.stdout.destroy();
    child.stderr.destroy();
  }, secondsMax * 1000);
  try {
    const code = await new Promise<number | null>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', resolve);
    });
    if (!timedOut) return { code: code ?? EXIT_TIMED_OUT, stdout: stdout(), stderr: stderr() };
    return { code: EXIT_TIMED_OUT, stdout: stdout(), stderr: `${stderr()}ended after ${secondsMax} s\n` };
  } finally {
    clearTimeout(timer);
  }
}

function collect(stream: NodeJS.ReadableStream): () => string {
  const chunks: Buffer[] = [];
  let left = OUTPUT_BYTES_MAX;
  stream.on('data', (chunk: Buffer) => {
    if (left > 0) chunks.push(chunk.subarray(0, left));
    left -= chunk.length;
  });
  return () => Buffer.concat(chunks).toString();
}
