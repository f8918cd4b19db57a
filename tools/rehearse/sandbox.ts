/**
 * Starts, enters and configures the sandbox: the private Linux namespaces in which a rehearsal (the local emulation of
 * AWS) runs. `sandbox.sh` creates them.
 */

import { type ChildProcess, execFileSync, type SpawnOptions, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { INTERNET, type RehearsalCa } from './types.ts';

/** The mount point, inside the sandbox, of the directory that is shared with the host. */
export const SHARED_FOLDER = '/run/rehearsal';
const HOST_CA_BUNDLE = '/etc/ssl/certs/ca-certificates.crt';

/** Starts a command in a new sandbox. Everything in the sandbox is killed when the command or this process exits. */
export function startSandbox(
  sharedFolder: string,
  command: readonly string[],
  options: SpawnOptions = {},
): ChildProcess {
  mkdirSync(sharedFolder, { recursive: true, mode: 0o700 });
  return spawn(join(import.meta.dirname, 'sandbox.sh'), [sharedFolder, ...command], { stdio: 'inherit', ...options });
}

/**
 * Returns the host PID of the sandbox's init process.
 * @param pid the process that `startSandbox` started.
 */
export function sandboxInitPid(pid: number): number {
  const [childPid] = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ');
  if (childPid === undefined || childPid === '') throw new Error('the rehearsal has exited');
  return Number(childPid);
}

/**
 * Returns the `nsenter` arguments for entering the sandbox.
 * @param pid the process that `startSandbox` started.
 */
export function nsenterArguments(pid: number): readonly string[] {
  return ['--target', String(sandboxInitPid(pid)), '--mount', '--net', '--pid', '--uts', '--ipc'];
}

/**
 * Configures the sandbox to use the rehearsal's DNS server, and to trust its CA in addition to the host's CAs.
 * @returns the path of the combined CA bundle.
 */
export function configureSandbox({ certificate }: RehearsalCa): string {
  const hostCertificates = existsSync(HOST_CA_BUNDLE) ? readFileSync(HOST_CA_BUNDLE, 'utf8') : '';
  const files = {
    '/etc/resolv.conf': ['/run/resolv.conf', `nameserver ${INTERNET.names}\n`],
    [HOST_CA_BUNDLE]: ['/run/authorities.pem', `${hostCertificates}\n${certificate}`],
  } as const;
  for (const [mountPoint, [file, text]] of Object.entries(files)) {
    writeFileSync(file, text);
    // The sandbox has a private mount namespace, so the host is unaffected.
    if (existsSync(mountPoint)) execFileSync('mount', ['--bind', file, mountPoint]);
  }
  // Trust the CA in this process too, because it sends HTTPS requests to the emulated services.
  setDefaultCACertificates([...getCACertificates('default'), certificate]);
  return '/run/authorities.pem';
}
