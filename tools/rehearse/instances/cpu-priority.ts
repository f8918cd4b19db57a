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
 * Raises the priority of every process in a container. This includes the low-priority password hashing process, which
 * should not have to yield to other instances.
 */
export function raiseCpuPriority(cgroup: string): void {
  for (const file of globSync(`${cgroup}/**/cgroup.procs`)) {
    ignoreExited(() => {
      for (const pid of readFileSync(file, 'utf8').split('\n').filter(Boolean))
        ignoreExited(() => raiseProcessPriority(pid));
    });
  }
}

function raiseProcessPriority(pid: string): void {
  for (const thread of readdirSync(`/proc/${pid}/task`)) ignoreExited(() => setPriority(Number(thread), 0));
  // With autogroup scheduling, a thread's nice value applies only within its session, so raise the session's priority
  // too. Kernels without autogroups lack this file, and the caller ignores the resulting ENOENT.
  writeFileSync(`/proc/${pid}/autogroup`, String(-BOOTING_NICENESS));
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
