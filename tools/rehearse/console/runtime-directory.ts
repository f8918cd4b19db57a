/**
 * The runtime directory, PID file and lock through which other processes find a running rehearsal (the local emulation
 * of AWS).
 */

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';

/**
 * Only root can access this directory. Set PICL_IDP_REHEARSAL to another path to run a second rehearsal on a host with
 * enough cores.
 */
export const RUNTIME_DIRECTORY = process.env['PICL_IDP_REHEARSAL'] ?? '/run/picl-idp-rehearsal';
const PID_FILE = join(RUNTIME_DIRECTORY, 'pid');

export function writePid(pid: number): void {
  writeFileSync(PID_FILE, `${pid}\n`);
}

/**
 * Returns the PID of the process that created the rehearsal's Linux namespaces.
 * @throws Error if no rehearsal is running.
 */
export function readPid(): number {
  try {
    const pid = Number(readFileSync(PID_FILE, 'utf8'));
    process.kill(pid, 0);
    return pid;
  } catch (cause) {
    throw new Error('no rehearsal is running: start one with npm run rehearse', { cause });
  }
}

/**
 * Locks the runtime directory. The lock is an abstract socket, which the kernel releases even if the process crashes.
 * @throws Error if another rehearsal holds the lock, including one that is still building images.
 */
export async function lockRuntimeDirectory(): Promise<void> {
  const lock = createServer((socket) => socket.destroy())
    .listen(`\0${RUNTIME_DIRECTORY}`)
    .unref();
  await once(lock, 'listening').catch((cause: unknown) => {
    throw new Error('a rehearsal is already running on this host: stop it with Ctrl-C in its terminal', { cause });
  });
}
