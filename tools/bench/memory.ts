/** Measures the memory use of a process tree. */

import { readFile } from 'node:fs/promises';
import { descendantProcesses } from '../../test/support/processes.ts';

/** Returns the total proportional set size (PSS) of a process and its descendants, in MB. */
export function measureTreeMemory(pid: number): Promise<number> {
  return sumOverTree(pid, 'smaps_rollup', 'Pss');
}

/** Returns their total resident set size (RSS) in MB. Unlike PSS, it counts all of the pages that other processes share. */
export function measureTreeRss(pid: number): Promise<number> {
  return sumOverTree(pid, 'smaps_rollup', 'Rss');
}

/** Returns the sum of their highest RSS since they started, in MB. */
export function measureTreePeak(pid: number): Promise<number> {
  return sumOverTree(pid, 'status', 'VmHWM');
}

async function sumOverTree(pid: number, file: string, field: string): Promise<number> {
  const pids = [pid, ...(await descendantProcesses(pid)).map((child) => child.pid)];
  const sizesKb = await Promise.all(
    pids.map(async (processId) => {
      const text = await readFile(`/proc/${processId}/${file}`, 'utf8').catch(() => '');
      return Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, 'm').exec(text)?.[1] ?? 0);
    }),
  );
  return sizesKb.reduce((sum, size) => sum + size, 0) / 1024;
}
