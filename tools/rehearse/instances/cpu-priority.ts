/**
 * Gives healthy instances CPU priority over booting instances in a rehearsal (the local emulation of AWS), where all
 * instances share the host's CPUs. Otherwise, four booting instances would use most of two cores and delay a sign-in's
 * password hashing by ten seconds.
 */

import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';

/** The nice value of an instance's processes until it is healthy. */
export const BOOTING_NICENESS = 7;
/**
 * The nice value of a booting replacement, which gives each of its units 1/23 of a serving unit's CPU weight. At
 * `BOOTING_NICENESS` (1/5), the units of four replacements together outweigh a Cassandra node.
 */
const REPLACEMENT_NICENESS = 14;

/**
 * Raises the priority of every process in a container. This includes the low-priority password hashing process, which
 * should not have to yield to other instances.
 */
export function raiseCpuPriority(cgroup: string): void {
  setContainerNiceness(cgroup, 0);
}

/**
 * Lowers the priority of every process in a container that boots while others serve requests. Call it repeatedly,
 * because each unit starts in a new session, which has the default priority.
 */
export function lowerCpuPriority(cgroup: string): void {
  setContainerNiceness(cgroup, REPLACEMENT_NICENESS);
}

/** Gives a server outside the containers the priority of a healthy instance. */
export function raiseProcessPriority(pid: number): void {
  ignoreExited(() => setProcessNiceness(String(pid), 0));
}

function setContainerNiceness(cgroup: string, niceness: number): void {
  for (const file of globSync(`${cgroup}/**/cgroup.procs`)) {
    ignoreExited(() => {
      for (const pid of readFileSync(file, 'utf8').split('\n').filter(Boolean))
        ignoreExited(() => setProcessNiceness(pid, niceness));
    });
  }
}

function setProcessNiceness(pid: string, niceness: number): void {
  for (const thread of readdirSync(`/proc/${pid}/task`)) ignoreExited(() => setPriority(Number(thread), niceness));
  // With autogroup scheduling, a thread's nice value applies only within its session, so set the session's priority
  // too. Kernels without autogroups lack this file, and the caller ignores the resulting ENOENT.
  writeFileSync(`/proc/${pid}/autogroup`, String(niceness - BOOTING_NICENESS));
}

/** Ignores the errors caused by a unit, process or thread that has just exited. */
function ignoreExited(work: () => void): void {
  try {
    work();
  } catch (error) {
    const { code, info } = error as NodeJS.ErrnoException & { info?: { code?: string } };
    if (!['ENOENT', 'ENODEV', 'ESRCH'].includes(info?.code ?? code ?? '')) throw error;
  }
}
