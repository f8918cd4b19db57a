/** Measures the memory use of a process tree. */

import { readFile } from 'node:fs/promises';
import { descendantProcesses } from '../../test/support/processes.ts';

/** Returns the total proportional set size (PSS) of a process and its descendants, in MB. */
export async function measureTreeMemory(pid: number): Promise<number> {
  const pids = [pid, ...(await descendantProcesses(pid)).map((child) => child.pid)];
  const sizesKb = await Promise.all(
    pids.map(async (processId) => {
      const rollup = await readFile(`/proc/${processId}/smaps_rollup`, 'utf8').catch(() => '');
      return Number(/^Pss:\s+(\d+) kB$/m.exec(rollup)?.[1] ?? 0);
    }),
  );
  return sizesKb.reduce((sum, size) => sum + size, 0) / 1024;
}
