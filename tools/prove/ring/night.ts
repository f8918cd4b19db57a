/** A night of AWS Backup on a test ring. */

import { ringFileTarget } from '../../../operator/cluster/ring-file.ts';
import { backupSets } from '../../../operator/ring/restore/backup-sets.ts';
import type { Ring } from './ring.ts';

/**
 * Backs up the nodes that serve, each at a moment of its own.
 * @param between happens after the first one.
 * @returns the name by which `picl-idp ring restore` knows them.
 */
export async function backUp(ring: Ring, between?: () => Promise<unknown>): Promise<string> {
  for (const [index, node] of ring.nodes.entries()) {
    await ring.backup(node);
    if (index === 0) await between?.();
  }
  return backupSets(await ringFileTarget(ring.file, { contact: undefined }).readBackups()).at(-1)?.name ?? '';
}
