/** Starts, enters and configures the sandbox, which is the set of Linux namespaces that `room.sh` creates. */

import { type ChildProcess, execFileSync, type SpawnOptions, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { type Authority, INTERNET } from './world.ts';

/** The mount point, inside the sandbox, of the directory that is shared with the host. */
export const SHARED_FOLDER = '/run/rehearsal';
const HOST_AUTHORITIES = '/etc/ssl/certs/ca-certificates.crt';

/** Starts a command in a new sandbox. Everything in the sandbox is killed when the command or this process exits. */
export function openRoom(sharedFolder: string, command: readonly string[], options: SpawnOptions = {}): ChildProcess {
  mkdirSync(sharedFolder, { recursive: true, mode: 0o700 });
  return spawn(join(import.meta.dirname, 'room.sh'), [sharedFolder, ...command], { stdio: 'inherit', ...options });
}

/**
 * Returns the host PID of the sandbox's init process.
 * @param pid the process that `openRoom` started.
 */
export function innerProcess(pid: number): number {
  const [inner] = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ');
  if (inner === undefined || inner === '') throw new Error('the rehearsal has exited');
  return Number(inner);
}

/**
 * Returns the `nsenter` arguments for entering the sandbox.
 * @param pid the process that `openRoom` started.
 */
export function waysInto(pid: number): readonly string[] {
  return ['--target', String(innerProcess(pid)), '--mount', '--net', '--pid', '--uts', '--ipc'];
}

/**
 * Configures the sandbox to use the rehearsal's DNS server, and to trust its CA in addition to the host's CAs.
 * @returns the path of the combined CA bundle.
 */
export function settleRoom({ certificate }: Authority): string {
  const trusted = existsSync(HOST_AUTHORITIES) ? readFileSync(HOST_AUTHORITIES, 'utf8') : '';
  const files = {
    '/etc/resolv.conf': ['/run/resolv.conf', `nameserver ${INTERNET.names}\n`],
    [HOST_AUTHORITIES]: ['/run/authorities.pem', `${trusted}\n${certificate}`],
  } as const;
  for (const [place, [file, text]] of Object.entries(files)) {
    writeFileSync(file, text);
    // The sandbox has a private mount namespace, so the host is unaffected.
    if (existsSync(place)) execFileSync('mount', ['--bind', file, place]);
  }
  // This process also calls the service as a client.
  setDefaultCACertificates([...getCACertificates('default'), certificate]);
  return '/run/authorities.pem';
}
