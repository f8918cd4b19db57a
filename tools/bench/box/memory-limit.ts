/** Limits the memory of a benchmark's process with a cgroup (v1). */

import { mkdir, readFile, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isFileError } from '../../../app/platform/files/file-errors.ts';
import { waitWhile } from '../../waiting.ts';
import type { Workbench } from '../workbench.ts';

const CONTROLLER = '/sys/fs/cgroup/memory';
/** A cgroup can be removed only after its killed processes have exited. */
const REMOVAL = { timeoutMs: 10_000, intervalMs: 50 };

interface MemoryLimit {
  /** A command that enters the cgroup and executes its arguments. */
  readonly wrapper: readonly string[];
  /** The number of processes that the kernel has killed for exceeding the limit. */
  countKills(): Promise<number>;
}

/**
 * Creates a child of this process's cgroup, so that its limits still apply, and removes it after the benchmark. Under
 * cgroup v2, a cgroup with processes cannot have children with memory limits.
 * @returns undefined if this host or user cannot create one
 */
export async function createMemoryLimit(bench: Workbench, megabytes: number): Promise<MemoryLimit | undefined> {
  const [, parent] = /^\d+:memory:(.*)$/m.exec(await readFile('/proc/self/cgroup', 'utf8')) ?? [];
  if (parent === undefined) return undefined;
  const cgroup = join(CONTROLLER, parent, `picl-idp-bench-${crypto.randomUUID()}`);
  try {
    await mkdir(cgroup);
  } catch (error) {
    if (isFileError(error)) return undefined;
    throw error;
  }
  const tryRemove = () => rmdir(cgroup).then(() => undefined, String);
  bench.addCleanup(() => waitWhile(REMOVAL, tryRemove));
  await writeFile(join(cgroup, 'memory.limit_in_bytes'), `${megabytes}M`);
  // Otherwise the process would swap instead of being killed.
  await writeFile(join(cgroup, 'memory.swappiness'), '0');
  return {
    wrapper: ['sh', '-c', 'echo $$ > "$0" && exec "$@"', join(cgroup, 'cgroup.procs')],
    countKills: async () => {
      const status = await readFile(join(cgroup, 'memory.oom_control'), 'utf8');
      return Number(/^oom_kill (\d+)$/m.exec(status)?.[1] ?? 0);
    },
  };
}
