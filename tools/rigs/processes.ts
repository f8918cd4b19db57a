/** Lists local processes through /proc, and signals them. */

import { readFile } from 'node:fs/promises';

/** Returns all descendants of a process. */
export async function descendantProcesses(pid: number): Promise<readonly { pid: number; command: string }[]> {
  const text = await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8').catch(() => '');
  const children = text.split(' ').filter(Boolean).map(Number);
  const found = await Promise.all(
    children.map(async (child) => {
      const command = await readFile(`/proc/${child}/cmdline`, 'utf8').catch(() => '');
      return [{ pid: child, command: command.replaceAll('\0', ' ').trim() }, ...(await descendantProcesses(child))];
    }),
  );
  return found.flat();
}

/** Signals one process. @throws RangeError without a PID, because PID 0 would signal the test runner's process group. */
export function signalProcess(pid: number | undefined, signal: NodeJS.Signals | 0): void {
  if (pid === undefined || pid <= 0) throw new RangeError(`expected the PID of a process, got ${pid}`);
  process.kill(pid, signal);
}
