/**
 * Boots the systemd-nspawn container that emulates an EC2 instance for `npm run rehearse`. The root file system and
 * network namespace must already exist.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, readlinkSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { runOnHost } from './command.ts';
import { BOOTING_NICENESS } from './cpu-priority.ts';

/** The init process normally appears within 200 ms, but takes longer while twenty containers start. */
const INIT_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 50;
/**
 * The time allowed for a graceful shutdown, in which Cassandra flushes to disk. Each unit also has its own stop
 * timeout, and EC2 itself waits for minutes.
 */
const SHUT_DOWN_TIMEOUT_MS = 90_000;
const CGROUPS = '/sys/fs/cgroup';

export interface Container {
  /** The PID of the init process, for use with `nsenter`. */
  readonly initPid: number;
  readonly exited: Promise<void>;
  /** Shuts down gracefully, and kills the container after a timeout. */
  shutDown(): Promise<void>;
  /** Kills the container, like a power loss. */
  kill(): Promise<void>;
}

interface ContainerOptions {
  /** The name of the container and of its network namespace. */
  readonly name: string;
  readonly hostname: string;
  readonly root: string;
  /** Receives systemd's output from before journald starts. */
  readonly consoleFile: string;
}

/**
 * Starts the container. Resolves before its units have started.
 * @throws Error with the last lines of console output.
 */
export async function startContainer({ name, hostname, root, consoleFile }: ContainerOptions): Promise<Container> {
  const cgroup = cgroupPath(name);
  mkdirSync(cgroup, { recursive: true });
  const consoleDescriptor = openSync(consoleFile, 'w');
  const nspawn = [
    'systemd-nspawn',
    '--quiet',
    `--directory=${root}`,
    '--boot',
    `--machine=${name}`,
    `--hostname=${hostname}`,
    // No systemd runs outside the containers, so there is nothing to register with.
    '--register=no',
    '--keep-unit',
    '--link-journal=no',
    '--resolv-conf=off',
    '--timezone=off',
    '--console=pipe',
    // Cassandra nodes configure their persistent network interface themselves.
    '--capability=CAP_NET_ADMIN',
  ];
  // A shell script that moves itself into the container's cgroup and then executes the remaining arguments.
  const joinCgroup = 'echo 0 >"$1/cgroup.procs"; shift; exec "$@"';
  const nice = ['nice', `--adjustment=${BOOTING_NICENESS}`];
  // Enter the network namespace with nsenter. With systemd-nspawn's `--network-namespace-path`, /sys would show
  // another namespace's interfaces.
  const parameters = ['-c', joinCgroup, 'sh', cgroup, ...nice, 'nsenter', `--net=/run/netns/${name}`, ...nspawn];
  const child = spawn('/bin/sh', parameters, {
    env: { PATH: process.env['PATH'], SYSTEMD_NSPAWN_API_VFS_WRITABLE: 'network' },
    stdio: ['ignore', consoleDescriptor, consoleDescriptor],
    // Start a new session. The kernel's autogroup scheduling divides CPU time between sessions, so each container needs
    // a separate one.
    detached: true,
  });
  closeSync(consoleDescriptor);
  let hasExited = false;
  const exited = once(child, 'exit').then(async () => {
    hasExited = true;
    await removeCgroup(cgroup);
  });
  const pid = child.pid ?? 0;
  const initPid = await waitForInitProcess(pid, () => hasExited);
  if (initPid === undefined) {
    child.kill('SIGKILL');
    await exited;
    throw new Error(
      `${name} did not boot: ${readFileSync(consoleFile, 'utf8').trim().split('\n').slice(-5).join('; ')}`,
    );
  }
  const kill = async () => {
    if (hasExited) return;
    sendSignal(initPid, 'SIGKILL');
    await exited;
  };
  return {
    initPid,
    exited,
    kill,
    shutDown: async () => {
      if (hasExited) return;
      child.kill('SIGTERM');
      const timer = setTimeout(() => sendSignal(initPid, 'SIGKILL'), SHUT_DOWN_TIMEOUT_MS);
      await exited.finally(() => clearTimeout(timer));
    },
  };
}

/** Returns the directory of a container's cgroup. */
export function cgroupPath(name: string): string {
  return `${CGROUPS}/${name}`;
}

/** Runs `work` while the container's processes are frozen. A frozen container can still be killed. */
export async function whileFrozen(name: string, work: () => Promise<void>): Promise<void> {
  const file = `${cgroupPath(name)}/cgroup.freeze`;
  await writeFile(file, '1');
  try {
    await work();
  } finally {
    // The cgroup is gone if the container was killed in the meantime.
    await writeFile(file, '0').catch(() => undefined);
  }
}

/**
 * Waits for the init process. Its namespaces are fully set up once the child of systemd-nspawn has executed systemd.
 */
async function waitForInitProcess(parent: number, hasExited: () => boolean): Promise<number | undefined> {
  const deadline = Date.now() + INIT_TIMEOUT_MS;
  while (!hasExited() && Date.now() < deadline) {
    for (const child of childPids(parent)) {
      if (/\/(systemd|init)$/.test(executablePath(child))) return child;
    }
    await sleep(POLL_INTERVAL_MS);
  }
  return undefined;
}

function childPids(pid: number): readonly number[] {
  try {
    return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').filter(Boolean).map(Number);
  } catch {
    return [];
  }
}

function executablePath(pid: number): string {
  try {
    return readlinkSync(`/proc/${pid}/exe`);
  } catch {
    return '';
  }
}

function sendSignal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // The process has already exited.
  }
}

/** Removes a cgroup tree depth-first. Retries, because a cgroup stays busy briefly after its last process exits. */
async function removeCgroup(cgroup: string): Promise<void> {
  for (let attempt = 0; attempt < 20; attempt += 1) {
    const removed = await runOnHost('find', cgroup, '-depth', '-type', 'd', '-exec', 'rmdir', '{}', '+').then(
      () => true,
      () => false,
    );
    if (removed) return;
    await sleep(POLL_INTERVAL_MS);
  }
}
