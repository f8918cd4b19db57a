/** Measures the memory use of a process tree. */

import { readFile } from 'node:fs/promises';
import { descendantProcesses } from '../rigs/processes.ts';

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

/** Returns the resident memory of a process's descendants in MB: all of it, and without mapped files such as Node's binary. */
export async function measureDescendants(pid: number): Promise<{ rss: number; anonymous: number }> {
  const pids = (await descendantProcesses(pid)).map((child) => child.pid);
  return { rss: await sumOver(pids, 'status', 'VmRSS'), anonymous: await sumOver(pids, 'status', 'RssAnon') };
}

async function sumOverTree(pid: number, file: string, field: string): Promise<number> {
  return sumOver([pid, ...(await descendantProcesses(pid)).map((child) => child.pid)], file, field);
}

async function sumOver(pids: readonly number[], file: string, field: string): Promise<number> {
  const sizesKb = await Promise.all(
    pids.map(async (processId) => {
      const text = await readFile(`/proc/${processId}/${file}`, 'utf8').catch(() => '');
      return Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, 'm').exec(text)?.[1] ?? 0);
    }),
  );
  return sizesKb.reduce((sum, size) => sum + size, 0) / 1024;
}
