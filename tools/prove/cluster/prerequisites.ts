/** Checks the host's prerequisites for running a test cluster. */

import { spawnSync } from 'node:child_process';
import { totalmem } from 'node:os';
import { missingForCassandra } from '../../../cli/cassandra/jars.ts';

/** The memory needed for seven Cassandra nodes and the tests themselves. */
const MEMORY_BYTES_MIN = 7.5 * 2 ** 30;

/** Lists the missing prerequisites, with installation hints. */
export function missingClusterPrerequisites(): readonly string[] {
  const missing = [...missingForCassandra()];
  const runs = (command: string, ...parameters: string[]) => spawnSync(command, parameters).status === 0;
  if (process.platform !== 'linux') missing.push('Linux');
  if (!runs('ip', '-Version')) missing.push('ip (Debian: iproute2)');
  if (!runs('setpriv', '--version')) missing.push('setpriv (Debian: util-linux)');
  if (process.getuid?.() !== 0) missing.push('root privileges, to create networks');
  else if (!runs('unshare', '--net', 'true')) missing.push('permission to create a network namespace');
  if (totalmem() < MEMORY_BYTES_MIN) missing.push(`8 GiB of memory, got ${(totalmem() / 2 ** 30).toFixed(1)}`);
  return missing;
}
