/** Decides what a move does with the Sync data, and connects to the target's Sync databases. */

import type { MoveEnds, OpenOptions, StoreName } from '../../../app/cli/store/open.ts';
import { MYSQL_QUOTA_MIB } from '../../../app/services/syncstorage/limits.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import type { SyncMove } from '../../../app/store-move/ports.ts';
import { syncNodesOf } from '../../../regions/derived.ts';
import { logInToWriter } from '../../mysql/aurora/setup.ts';
import { connectToSyncDatabase, reachSyncDatabase } from '../../mysql/sync/connect.ts';
import { loadEnvironment } from '../../project/environments.ts';
import { openSyncMove } from './move.ts';

export async function openSync(
  { from, to, source, target }: MoveEnds,
  { data, cleanup, onNotice }: Omit<OpenOptions, 'mustExist'>,
): Promise<SyncMove | undefined> {
  const leaving = syncStorageOf(from);
  const entering = syncStorageOf(to);
  // Both stores of an environment use the same Sync database.
  if (leaving?.environment.name === entering?.environment.name) return undefined;
  for (const { nodeUrl } of leaving?.nodes ?? [])
    onNotice(`The Sync data stays on ${nodeUrl}: keep that node running until you have drained it.`);
  if (entering === undefined) return undefined;
  const isFromBox = from.kind !== 'env';
  if (isFromBox && data === undefined) throw new Error('--data is missing: name the box that has the Sync data');
  const { environment, node, quotaMiB } = entering;
  const database = await reachSyncDatabase(environment, cleanup);
  const connection = await logInToWriter(database, cleanup);
  const otherNodes = new Map<string, SqlConnection>();
  for (const { nodeUrl, region } of entering.nodes.slice(1))
    otherNodes.set(nodeUrl, await connectToSyncDatabase(environment, cleanup, region.name));
  const recordsFile = isFromBox ? data?.recordsFile : undefined;
  const { isTunneled } = database;
  return openSyncMove(
    { source, target, recordsFile, connection, isTunneled, node, otherNodes, quotaMiB, now: Date.now, onNotice },
    cleanup,
  );
}

function syncStorageOf({ kind, argument }: StoreName) {
  if (kind !== 'env') return undefined;
  const environment = loadEnvironment(argument);
  const nodes = syncNodesOf(environment);
  const [sync] = nodes;
  if (sync === undefined) return undefined;
  return { environment, nodes, node: sync.nodeUrl, quotaMiB: sync.quotaMiB ?? MYSQL_QUOTA_MIB };
}
