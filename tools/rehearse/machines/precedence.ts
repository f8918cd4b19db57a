/**
 * Machines that serve go before those that boot. On AWS each has processors of its own; here four that boot would take most of two, and a sign-in
 * would wait ten seconds for its password to be stretched.
 */

import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';

/** Of all that a machine starts, until it serves. */
export const BOOTING_NICENESS = 7;

/** Has all that runs in a machine go before machines that boot; also a stretcher, which is to yield to its own machine alone. */
export function givePrecedence(cgroup: string): void {
  for (const file of globSync(`${cgroup}/**/cgroup.procs`)) {
    unlessEnded(() => {
      for (const pid of readFileSync(file, 'utf8').split('\n').filter(Boolean)) unlessEnded(() => raise(pid));
    });
  }
}

function raise(pid: string): void {
  for (const thread of readdirSync(`/proc/${pid}/task`)) unlessEnded(() => setPriority(Number(thread), 0));
  // Where the kernel shares processors by sessions, the niceness of a thread counts within its unit alone. Others have no such file.
  writeFileSync(`/proc/${pid}/autogroup`, String(-BOOTING_NICENESS));
}

/** Units, processes and threads end at any moment. */
function unlessEnded(work: () => void): void {
  try {
    work();
  } catch (error) {
    const { code, info } = error as NodeJS.ErrnoException & { info?: { code?: string } };
    if (!['ENOENT', 'ENODEV', 'ESRCH'].includes(info?.code ?? code ?? '')) throw error;
  }
}
