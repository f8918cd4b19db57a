/** Measures the memory use of a process tree. */

import { readFile } from 'node:fs/promises';
import { descendantProcesses } from '../../test/support/processes.ts';

/** Returns the total proportional set size (PSS) of a process and its descendants, in MB. */
export async function memoryOfTree(pid: number): Promise<number> {
  const pids = [pid, ...(await descendantProcesses(pid)).map((one) => one.pid)];
  const sizes = await Promise.all(
    pids.map(async (one) => {
      const rollup = await readFile(`/proc/${one}/smaps_rollup`, 'utf8').catch(() => '');
      return Number(/^Pss:\s+(\d+) kB$/m.exec(rollup)?.[1] ?? 0);
    }),
  );
  return sizes.reduce((sum, size) => sum + size, 0) / 1024;
}
