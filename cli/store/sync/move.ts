/**
 * The Sync steps of `picl-idp store move`, which moves accounts from a source store to a target store. These steps run
 * if the target has its own Sync storage. If the source is a box (the single-host deployment), they copy its Sync data.
 *
 * A *node* is a storage node, identified by its URL. A *placement* assigns a user to a node under a numeric *uid*,
 * which keys the user's data there. The *marker* is the record in which the target stores the state of the move.
 */

import { assertRecordsDatabase } from '../../../app/services/syncstorage/mysql/schema.ts';
import type { MoveMarker } from '../../../app/storage/move-marker.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import type { ExportPort, MovableStore, SyncMove } from '../../../app/store-move/ports.ts';
import { listNodes, placementsOf, relocate } from './assignments.ts';
import { type CopyContext, copyAndVerify, eraseCopy, eraseUids } from './copy.ts';
import { openSyncExport } from './export.ts';

interface SyncMoveOptions {
  readonly source: MovableStore;
  readonly target: MovableStore;
  /** The SQLite file with the box's Sync data. Undefined if the source is not a box. */
  readonly recordsFile: string | undefined;
  /** The URL of the target's node that receives the data. */
  readonly node: string;
  /** The connection to that node's database. */
  readonly connection: SqlConnection;
  /** Whether `connection` passes through an SSM tunnel. @default false */
  readonly isTunneled?: boolean;
  /** The databases of the target's other nodes, by node URL. They get no copied data. @default - none */
  readonly otherNodes?: ReadonlyMap<string, SqlConnection>;
  /** The target's storage quota per user. */
  readonly quotaMiB: number;
  readonly now: () => number;
  readonly onNotice: (text: string) => void;
}

/** Checks the schema of each of the target's Sync databases, opens the box's Sync data, and returns the steps. */
export async function openSyncMove(options: SyncMoveOptions, cleanup: AsyncDisposableStack): Promise<SyncMove> {
  const { source, target, recordsFile, connection, isTunneled = false, quotaMiB, now, onNotice } = options;
  const databases = databasesByNode(options);
  for (const { database } of databases.values()) await assertRecordsDatabase(database);
  const syncExport = openSyncExport(recordsFile, cleanup);
  const sourceNodes = await listNodes(source);
  const copyContext: CopyContext = { source, target, connection, quotaMiB, now, onNotice, syncExport };
  return {
    nodes: [...databases.keys()],
    version: syncExport.version,
    // The source lists a node of the target if its accounts once came from there.
    isKnownToSource: sourceNodes.some(({ node }) => databases.has(node)),
    tunneledBytes: () => (isTunneled ? syncExport.estimateBytes() : 0),

    // A move runs these steps in this order.
    nodesOf: (marker) => targetNodesBeforeMove(options, marker),
    eraseTargetUsers: () => eraseTargetUsers(options),
    relocate: (marker) => relocateSource(options, marker, syncExport.addresses),
    copyAndVerify: (marker, onProgress) => copyAndVerify(copyContext, marker, onProgress),

    // `--undo` runs these.
    eraseCopy: () => eraseCopy(copyContext),
    restoreNodes: (marker) => restoreNodes(target, marker),
  };
}

/** Returns the databases of all of the target's nodes, by node URL. */
function databasesByNode({ node, connection, otherNodes }: SyncMoveOptions): ReadonlyMap<string, SqlConnection> {
  return new Map([[node, connection], ...(otherNodes ?? [])]);
}

/**
 * Returns the registrations of the target's nodes: `syncNode`, which receives the data, and the others. The move clears
 * the target, so they are saved in the marker beforehand, and later calls return the saved ones.
 */
async function targetNodesBeforeMove(options: SyncMoveOptions, marker: MoveMarker) {
  const { target, node } = options;
  const databases = databasesByNode(options);
  const listedNodes = await listNodes(target);
  const targetNodes = listedNodes.filter((listed) => databases.has(listed.node));
  const syncNode = marker.syncNode ?? targetNodes.find((listed) => listed.node === node);
  if (syncNode === undefined)
    throw new Error(`${node} is not a storage node of ${target.name}: run npx picl-idp sync init ENV`);
  const otherSyncNodes = marker.otherSyncNodes ?? targetNodes.filter((listed) => listed.node !== node);
  return { syncNode, otherSyncNodes };
}

/** Deletes the Sync data and revokes the tokens of the target's users, because the source may use the same uids. */
async function eraseTargetUsers(options: SyncMoveOptions): Promise<void> {
  const { target, now } = options;
  const databases = databasesByNode(options);
  for await (const placements of placementsOf(target)) {
    const uids = placements.map(({ uid }) => uid);
    for (const connection of databases.values()) await eraseUids(connection, uids, { revokeTokensBefore: now() });
  }
}

/** Returns a view of the source to copy the accounts from, in which the box's users are placed on the target's node. */
async function relocateSource(
  options: SyncMoveOptions,
  marker: MoveMarker,
  boxNodeUrls: readonly string[],
): Promise<ExportPort> {
  const { syncNode, otherSyncNodes } = await targetNodesBeforeMove(options, marker);
  return relocate(options.source, {
    addresses: boxNodeUrls,
    registered: syncNode,
    alsoRegistered: otherSyncNodes,
    startedAt: marker.startedAt,
  });
}

/** Registers the nodes that the marker saved and the target no longer lists, and recounts the users of each node. */
async function restoreNodes(target: MovableStore, marker: MoveMarker): Promise<void> {
  const { syncNode, otherSyncNodes = [] } = marker;
  if (syncNode === undefined) return;
  const listedNodes = await listNodes(target);
  const listedUrls = listedNodes.map(({ node }) => node);
  const missingNodes = [syncNode, ...otherSyncNodes].filter(({ node }) => !listedUrls.includes(node));
  if (missingNodes.length > 0) await target.write('nodes', missingNodes, marker);
  await target.assignments.recountNodes({ service: syncNode.service });
}
