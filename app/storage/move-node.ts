/** Moves a storage node's users and settings to its new URL. Safe to rerun after an interruption. */

import { SYNC_SERVICE } from '../domain/assignments/services.ts';
import type { AssignmentStore, NodeRecord } from './assignment-ports.ts';

interface NodeMove {
  readonly to: string;
  /** All previous URLs of the node, most recently used last. */
  readonly addresses: readonly string[];
  /** Computes the new capacity from the node's old record. @default - the capacity is unchanged */
  readonly capacityOf?: (before: NodeRecord) => number;
}

/**
 * Merges a node's records into one at the new URL, with the settings of the most recently used record. Stop all token
 * servers before calling it. A node can have several records, because earlier releases added one for each of its URLs.
 * @returns the old records, most recently used last. Empty if nothing had to move.
 * @throws StoreUnavailable
 */
export async function moveNode(store: AssignmentStore, move: NodeMove): Promise<readonly NodeRecord[]> {
  const { to, addresses, capacityOf = ({ capacity }) => capacity } = move;
  const allNodes = await store.nodesOf(SYNC_SERVICE);
  const oldRecords = addresses.flatMap((address) => allNodes.find(({ node }) => node === address) ?? []);
  const latestRecord = oldRecords.at(-1);
  if (latestRecord === undefined || oldRecords.every(({ node }) => node === to)) return [];
  const settings = {
    node: to,
    capacity: capacityOf(latestRecord),
    closed: latestRecord.closed,
    down: latestRecord.down,
  };
  await store.addNode(SYNC_SERVICE, settings);
  // `addNode` ignores `closed` and `down`, and leaves an existing record unchanged.
  await store.updateNode(SYNC_SERVICE, settings);
  // Remove the oldest record first, so that a rerun after an interruption still finds the most recent settings.
  for (const { node: from } of oldRecords.filter(({ node }) => node !== to)) {
    const outcome = await store.moveNodeUsers(SYNC_SERVICE, { from, to });
    if (outcome !== 'moved') throw new Error(`the users of ${from} cannot be moved to ${to}: one of the nodes is gone`);
    await store.recountNodes({ service: SYNC_SERVICE });
    await store.removeNode(SYNC_SERVICE, from);
  }
  return oldRecords;
}
