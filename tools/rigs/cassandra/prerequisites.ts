/** Checks the host's prerequisites for running a test cluster. */

import { spawnSync } from 'node:child_process';
import { totalmem } from 'node:os';
import { missingForCassandra } from '../../../cli/cassandra/jars.ts';

/** The memory needed for seven Cassandra nodes and the tests themselves. */
const MIN_MEMORY_BYTES = 7.5 * 2 ** 30;

/** Lists the missing prerequisites, with installation hints. */
export function missingClusterPrerequisites(): readonly string[] {
  const missing = [...missingForCassandra()];
  const succeeds = (command: string, ...args: string[]) => spawnSync(command, args).status === 0;
  if (process.platform !== 'linux') missing.push('Linux');
  if (!succeeds('ip', '-Version')) missing.push('ip (Debian: iproute2)');
  if (!succeeds('setpriv', '--version')) missing.push('setpriv (Debian: util-linux)');
  if (process.getuid?.() !== 0) missing.push('root privileges, to create networks');
  else if (!succeeds('unshare', '--net', 'true')) missing.push('permission to create a network namespace');
  if (totalmem() < MIN_MEMORY_BYTES) missing.push(`8 GiB of memory, got ${(totalmem() / 2 ** 30).toFixed(1)}`);
  return missing;
}
