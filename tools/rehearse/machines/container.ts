/** One container with real systemd, on a root file system and in a network namespace that are there already. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, readlinkSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { command } from './command.ts';
import { BOOTING_NICENESS } from './precedence.ts';

/** Its first process is there in a fifth of a second, and later when twenty others start. */
const LEADER_MS_MAX = 60_000;
const POLL_MS = 50;
/** Cassandra writes its memory to disk; each unit has a limit of its own, and EC2 waits for minutes. */
const SHUT_DOWN_MS_MAX = 90_000;
const CGROUPS = '/sys/fs/cgroup';

export interface Container {
  /** Its first process, by which its namespaces are entered. */
  readonly leader: number;
  readonly ended: Promise<void>;
  /** Orderly, in bounded time. */
  shutDown(): Promise<void>;
  /** As a loss of power. */
  kill(): Promise<void>;
}

interface ContainerOptions {
  /** Also that of its network namespace. */
  readonly name: string;
  readonly hostname: string;
  readonly root: string;
  /** What systemd says before its journal runs. */
  readonly consoleFile: string;
}

/** Starts it. Its units are not there yet when this ends. @throws Error with the last lines of its console. */
export async function startContainer({ name, hostname, root, consoleFile }: ContainerOptions): Promise<Container> {
  const cgroup = cgroupOf(name);
  mkdirSync(cgroup, { recursive: true });
  const console = openSync(consoleFile, 'w');
  const nspawn = [
    ...['systemd-nspawn', '--quiet', `--directory=${root}`, '--boot', `--machine=${name}`, `--hostname=${hostname}`],
    // There is no systemd outside that could be told.
    ...['--register=no', '--keep-unit', '--link-journal=no', '--resolv-conf=off', '--timezone=off', '--console=pipe'],
    // Ring nodes set up the address that outlives them.
    '--capability=CAP_NET_ADMIN',
  ];
  // Not by `--network-namespace-path`: /sys would show another namespace's links.
  const entered = 'echo 0 >"$1/cgroup.procs"; shift; exec "$@"';
  const nice = ['nice', `--adjustment=${BOOTING_NICENESS}`];
  const parameters = ['-c', entered, 'sh', cgroup, ...nice, 'nsenter', `--net=/run/netns/${name}`, ...nspawn];
  const child = spawn('/bin/sh', parameters, {
    env: { PATH: process.env['PATH'], SYSTEMD_NSPAWN_API_VFS_WRITABLE: 'network' },
    stdio: ['ignore', console, console],
    // Precedence goes by sessions, and this one has its own.
    detached: true,
  });
  closeSync(console);
  let hasEnded = false;
  const ended = once(child, 'exit').then(async () => {
    hasEnded = true;
    await removeCgroup(cgroup);
  });
  const pid = child.pid ?? 0;
  const leader = await leaderOf(pid, () => hasEnded);
  if (leader === undefined) {
    child.kill('SIGKILL');
    await ended;
    throw new Error(
      `${name} did not boot: ${readFileSync(consoleFile, 'utf8').trim().split('\n').slice(-5).join('; ')}`,
    );
  }
  const kill = async () => {
    if (hasEnded) return;
    signal(leader, 'SIGKILL');
    await ended;
  };
  return {
    leader,
    ended,
    kill,
    shutDown: async () => {
      if (hasEnded) return;
      child.kill('SIGTERM');
      const timer = setTimeout(() => signal(leader, 'SIGKILL'), SHUT_DOWN_MS_MAX);
      await ended.finally(() => clearTimeout(timer));
    },
  };
}

/** The folder of a container's cgroup. */
export function cgroupOf(name: string): string {
  return `${CGROUPS}/${name}`;
}

/** No process of a container runs meanwhile. It can be killed all the same. */
export async function whileFrozen(name: string, work: () => Promise<void>): Promise<void> {
  const file = `${cgroupOf(name)}/cgroup.freeze`;
  await writeFile(file, '1');
  try {
    await work();
  } finally {
    // Gone with a machine that was killed meanwhile.
    await writeFile(file, '0').catch(() => undefined);
  }
}

/** The child of systemd-nspawn that is systemd: its namespaces are complete once it runs another program than its parent. */
async function leaderOf(parent: number, hasEnded: () => boolean): Promise<number | undefined> {
  const deadline = Date.now() + LEADER_MS_MAX;
  while (!hasEnded() && Date.now() < deadline) {
    for (const child of childrenOf(parent)) {
      if (/\/(systemd|init)$/.test(programOf(child))) return child;
    }
    await sleep(POLL_MS);
  }
  return undefined;
}

function childrenOf(pid: number): readonly number[] {
  try {
    return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').filter(Boolean).map(Number);
  } catch {
    return [];
  }
}

function programOf(pid: number): string {
  try {
    return readlinkSync(`/proc/${pid}/exe`);
  } catch {
    return '';
  }
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // It ended in this moment.
  }
}

/** An empty cgroup is removed from within, and soon after its last process. */
async function removeCgroup(cgroup: string): Promise<void> {
  for (let attempt = 0; attempt < 20; attempt += 1) {
    const removed = await command('find', cgroup, '-depth', '-type', 'd', '-exec', 'rmdir', '{}', '+').then(
      () => true,
      () => false,
    );
    if (removed) return;
    await sleep(POLL_MS);
  }
}
