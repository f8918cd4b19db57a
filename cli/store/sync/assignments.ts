/** Assigns the users of a box's storage node to the target's node, with the same uids, while they are being copied. */

import { type ExportPort, type Page, pagesOf } from '../../../app/store-move/ports.ts';
import type { Kind, Placement, Records } from '../../../app/store-move/records.ts';

type StorageNode = Records['nodes'];

interface Relocation {
  /** The current and former URLs of the box's node. */
  readonly addresses: readonly string[];
  /** The target's node, as it was registered before the move. */
  readonly registered: StorageNode;
  /** The target's other nodes, which get none of the box's users. */
  readonly alsoRegistered: readonly StorageNode[];
  /** When the move started, in epoch ms. */
  readonly startedAt: number;
}

export async function listNodes(store: ExportPort): Promise<readonly StorageNode[]> {
  const nodes: StorageNode[] = [];
  for await (const { records } of pagesOf(store, 'nodes')) nodes.push(...records);
  return nodes;
}

/** Yields the current and the unpurged placements of all users, in pages. */
export async function* placementsOf(store: ExportPort): AsyncGenerator<readonly Placement[]> {
  for await (const { records } of pagesOf(store, 'users'))
    yield records.flatMap(({ current, left }) => [current, ...left]);
}

/** Returns a view of the source in which the target's node replaces the box's node. Every run gets the same view. */
export async function relocate(source: ExportPort, relocation: Relocation): Promise<ExportPort> {
  const { addresses, registered, alsoRegistered, startedAt } = relocation;
  const sourceNodes = await listNodes(source);
  const boxNodes = sourceNodes.filter(({ node }) => addresses.includes(node));
  const otherNodes = sourceNodes.filter(({ node }) => !addresses.includes(node));
  // Accounts that once left this environment still use its node. Otherwise the node starts anew, which also makes
  // dbwriters on Cassandra discard their reserved uids.
  const afterMove = (own: StorageNode) =>
    otherNodes.find(({ node }) => node === own.node) ?? { ...own, revokedAt: startedAt };
  const targetNode = afterMove(registered);
  const nodes = [...new Set([...otherNodes, targetNode, ...alsoRegistered.map(afterMove)])];

  const movePlacement = (data: Placement) =>
    addresses.includes(data.node) ? { ...data, node: targetNode.node } : data;
  const moveUser = (user: Records['users']): Records['users'] => {
    const moved = { ...user, current: movePlacement(user.current), left: user.left.map(movePlacement) };
    const boxNode = boxNodes.find(({ node }) => node === user.current.node);
    if (boxNode === undefined || user.current.leftAt !== null) return moved;
    // An assignment is valid only if it is newer than its node's revocation, and the move must not change that.
    if (user.placedAt <= boxNode.revokedAt) return { ...moved, current: { ...moved.current, leftAt: startedAt } };
    return { ...moved, placedAt: Math.max(user.placedAt, targetNode.revokedAt + 1) };
  };
  const read = async (kind: Kind, after: string | undefined, rowsMax: number): Promise<Page<Kind>> => {
    if (kind === 'nodes') return { records: nodes, rows: nodes.length, next: undefined };
    if (kind !== 'users') return source.read(kind, after, rowsMax);
    const page = await source.read('users', after, rowsMax);
    return { ...page, records: page.records.map(moveUser) };
  };
  return { ...source, read: read as ExportPort['read'] };
}
