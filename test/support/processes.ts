/** Lists local processes through /proc. */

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
