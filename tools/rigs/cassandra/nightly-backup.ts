/** Simulates a nightly AWS Backup run on the local Cassandra test cluster. */

import { ringFileTarget } from '../../../cli/cassandra/cluster/ring-file.ts';
import { backupSets } from '../../../cli/cassandra/ring/restore/backup-sets.ts';
import type { TestCluster } from './test-cluster.ts';

/**
 * Backs up the serving nodes one after another.
 * @param afterFirstNode runs after the first node's backup.
 * @returns the backup name for `picl-idp ring restore`.
 */
export async function backUp(cluster: TestCluster, afterFirstNode?: () => Promise<unknown>): Promise<string> {
  for (const [index, node] of cluster.nodes.entries()) {
    await cluster.backup(node);
    if (index === 0) await afterFirstNode?.();
  }
  return backupSets(await ringFileTarget(cluster.file, { contact: undefined }).readBackups()).at(-1)?.name ?? '';
}
