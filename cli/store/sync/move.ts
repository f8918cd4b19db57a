/**
 * The Sync steps of `picl-idp store move`, for a target environment that has `sync`. `SyncMove` documents each step.
 *
 * A *node* is a Sync storage server, identified by its URL. A *placement* assigns a user to a node under a numeric *uid*,
 * which keys the user's data there. The *marker* is the record in which the target stores the state of the move.
 */

import type { ExportPort, SyncMove } from '../../../app/cli/store/ports.ts';
import { assertRecordsDatabase } from '../../../app/services/syncstorage/mysql/schema.ts';
import type { MoveMarker } from '../../../app/storage/move-marker.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import { listNodes, placementsOf, relocate } from './assignments.ts';
import { type CopyContext, type CopyOptions, copyAndVerify, eraseCopy, eraseUids } from './copy.ts';
import { openSyncExport } from './export.ts';

interface SyncMoveOptions extends CopyOptions {
  /** Undefined if the source is not a box. */
  readonly recordsFile: string | undefined;
  /** Whether `connection` passes through an SSM tunnel. @default false */
  readonly isTunneled?: boolean;
  /** The URL of the target's storage node. */
  readonly node: string;
  /** The databases of the target's other nodes, by node URL. They get no copied data. @default - none */
  readonly otherNodes?: ReadonlyMap<string, SqlConnection>;
}

interface MoveContext extends SyncMoveOptions, CopyContext {
  /** The databases of all of the target's nodes, by node URL. */
  readonly connections: ReadonlyMap<string, SqlConnection>;
}

export async function openSyncMove(options: SyncMoveOptions, cleanup: AsyncDisposableStack): Promise<SyncMove> {
  const { source, node, connection, otherNodes = [], recordsFile, isTunneled = false } = options;
  const connections = new Map([[node, connection], ...otherNodes]);
  for (const { database } of connections.values()) await assertRecordsDatabase(database);
  const syncExport = openSyncExport(recordsFile, cleanup);
  const sourceNodes = await listNodes(source);
  const context: MoveContext = { ...options, connections, syncExport };
  return {
    nodes: [...connections.keys()],
    version: syncExport.version,
    isKnownToSource: sourceNodes.some((listed) => connections.has(listed.node)),
    tunneledBytes: () => (isTunneled ? syncExport.estimateBytes() : 0),
    nodesOf: (marker) => targetNodesBeforeMove(context, marker),
    eraseTargetUsers: () => eraseTargetUsers(context),
    relocate: (marker) => relocateSource(context, marker),
    copyAndVerify: (marker, onProgress) => copyAndVerify(context, marker, onProgress),
    eraseCopy: () => eraseCopy(context),
    restoreNodes: (marker) => restoreNodes(context, marker),
  };
}

/** Prefers the nodes that the marker recorded, because the move clears the target. */
async function targetNodesBeforeMove({ target, node, connections }: MoveContext, marker: MoveMarker) {
  const listedNodes = await listNodes(target);
  const targetNodes = listedNodes.filter((listed) => connections.has(listed.node));
  const syncNode = marker.syncNode ?? targetNodes.find((listed) => listed.node === node);
  if (syncNode === undefined)
    throw new Error(`${node} is not a storage node of ${target.name}: run picl-idp sync init ENV`);
  const otherSyncNodes = marker.otherSyncNodes ?? targetNodes.filter((listed) => listed.node !== node);
  return { syncNode, otherSyncNodes };
}

async function eraseTargetUsers({ target, connections, now }: MoveContext): Promise<void> {
  for await (const placements of placementsOf(target)) {
    const uids = placements.map(({ uid }) => uid);
    for (const connection of connections.values()) await eraseUids(connection, uids, { revokeTokensBefore: now() });
  }
}

async function relocateSource(context: MoveContext, marker: MoveMarker): Promise<ExportPort> {
  const { syncNode, otherSyncNodes } = await targetNodesBeforeMove(context, marker);
  return relocate(context.source, {
    addresses: context.syncExport.addresses,
    registered: syncNode,
    alsoRegistered: otherSyncNodes,
    startedAt: marker.startedAt,
  });
}

async function restoreNodes({ target }: MoveContext, marker: MoveMarker): Promise<void> {
  const { syncNode, otherSyncNodes = [] } = marker;
  if (syncNode === undefined) return;
  const listedNodes = await listNodes(target);
  const listedUrls = listedNodes.map(({ node }) => node);
  const missingNodes = [syncNode, ...otherSyncNodes].filter(({ node }) => !listedUrls.includes(node));
  if (missingNodes.length > 0) await target.write('nodes', missingNodes, marker);
  await target.assignments.recountNodes({ service: syncNode.service });
}
