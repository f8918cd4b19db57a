/**
 * The Sync part of a move to an environment that has `sync`. Only uids that the source assigns to the box's node are
 * copied, and only those are replaced in the target: the box may have outdated data of other uids, and the target live data.
 */

import { createHash } from 'node:crypto';
import type { MovableStore, Progress, SyncMove, Totals } from '../../../app/cli/store/ports.ts';
import { CLOCK_SKEW_MS, DIFFERENCE_ADVICE } from '../../../app/cli/store/verify.ts';
import { MIB } from '../../../app/services/syncstorage/limits.ts';
import { assertRecordsDatabase } from '../../../app/services/syncstorage/mysql/schema.ts';
import { toSyncTime } from '../../../app/services/syncstorage/times.ts';
import type { MoveMarker } from '../../../app/storage/move-marker.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import { listNodes, placementsOf, relocate } from './assignments.ts';
import { openSyncExport, type SyncExport, type SyncKind, type SyncRows } from './export.ts';
import { findDifferent, writeRows } from './import.ts';

/** In the order in which they are copied. */
const SYNC_KINDS: readonly SyncKind[] = ['uids', 'collections', 'records'];

interface SyncMoveOptions {
  readonly source: MovableStore;
  readonly target: MovableStore;
  /** Undefined if the source is not a box. */
  readonly recordsFile: string | undefined;
  /** The operator's connection to the target's Sync database. */
  readonly connection: SqlConnection;
  /** Whether that connection passes through an SSM tunnel. @default false */
  readonly isTunneled?: boolean;
  /** The URL of the target's storage node. */
  readonly node: string;
  /** The databases of the target's other nodes, by node URL. They get no copied data. @default - none */
  readonly otherNodes?: ReadonlyMap<string, SqlConnection>;
  readonly quotaMiB: number;
  readonly now: () => number;
  readonly onNotice: (text: string) => void;
}

interface CopyContext extends SyncMoveOptions {
  readonly box: SyncExport;
  readonly onProgress: (progress: Progress) => void;
}

export async function openSyncMove(options: SyncMoveOptions, cleanup: AsyncDisposableStack): Promise<SyncMove> {
  const { source, target, connection, node, quotaMiB, now, onNotice } = options;
  const connections = new Map([[node, connection], ...(options.otherNodes ?? [])]);
  for (const { database } of connections.values()) await assertRecordsDatabase(database);
  const box = openSyncExport(options.recordsFile, cleanup);
  const nodesOf = async (marker: MoveMarker) => {
    const own = (await listNodes(target)).filter((listed) => connections.has(listed.node));
    const syncNode = marker.syncNode ?? own.find((listed) => listed.node === node);
    const otherSyncNodes = marker.otherSyncNodes ?? own.filter((listed) => listed.node !== node);
    if (syncNode !== undefined) return { syncNode, otherSyncNodes };
    throw new Error(`${node} is not a storage node of ${target.name}: run picl-idp sync init ENV`);
  };
  const selectUids = async () => {
    for await (const placements of placementsOf(source))
      for (const data of placements) if (box.addresses.includes(data.node)) box.select(data.uid);
  };
  const erase = (database: SqlConnection, users: readonly { readonly uid: number }[], revokedBefore: number) => {
    const rows = users.map(({ uid }) => ({ uid, modified: 0, revokedAt: 0, revokedBefore, owner: null }));
    return writeRows(database, 'uids', rows);
  };
  return {
    nodes: [...connections.keys()],
    version: box.version,
    isKnownToSource: (await listNodes(source)).some((listed) => connections.has(listed.node)),
    nodesOf,
    tunneledBytes: () => (options.isTunneled ? box.estimateBytes() : 0),
    eraseTargetUsers: async () => {
      for await (const placements of placementsOf(target))
        for (const database of connections.values()) await erase(database, placements, now());
    },
    relocate: async (marker) => {
      const { syncNode, otherSyncNodes } = await nodesOf(marker);
      const { startedAt } = marker;
      return relocate(source, {
        addresses: box.addresses,
        registered: syncNode,
        alsoRegistered: otherSyncNodes,
        startedAt,
      });
    },
    copyAndVerify: async (marker, onProgress) => {
      await selectUids();
      const overQuota = box.countUidsOver(quotaMiB * MIB);
      if (overQuota > 0)
        onNotice(
          `Sync users over the quota of ${quotaMiB} MiB: ${overQuota}. They keep their data, but cannot add more until you raise sync.quotaMiB`,
        );
      // Even if the move is abandoned, no new user of the target may get a uid that has copied data.
      await target.raiseSequences(await source.sequences());
      await copy(marker, { ...options, box, onProgress });
      return verify({ ...options, box, onProgress });
    },
    eraseCopy: async () => {
      await selectUids();
      for (const { rows } of box.pages('uids')) await erase(connection, rows, 0);
    },
    restoreNodes: async (marker) => {
      const { syncNode, otherSyncNodes = [] } = marker;
      if (syncNode === undefined) return;
      const urls = (await listNodes(target)).map((listed) => listed.node);
      const missing = [syncNode, ...otherSyncNodes].filter((own) => !urls.includes(own.node));
      if (missing.length > 0) await target.write('nodes', missing, marker);
      await target.assignments.recountNodes({ service: syncNode.service });
    },
  };
}

async function copy(marker: MoveMarker, { box, target, connection, onProgress }: CopyContext): Promise<void> {
  const total = box.countRows();
  let progress = marker.syncProgress ?? { kind: 'uids', after: undefined, rows: 0 };
  for (const kind of SYNC_KINDS.slice(SYNC_KINDS.indexOf(progress.kind as SyncKind)))
    for (const { rows, position } of box.pages(kind, kind === progress.kind ? progress.after : undefined)) {
      const unexpired = rows.filter((row) => outlives(row, marker.startedAt));
      await writeRows(connection, kind, unexpired);
      progress = { kind, after: position, rows: progress.rows + rows.length };
      // An empty page stores only the marker. `setMarker` would also set all privileges again.
      await target.write('events', [], { ...marker, syncProgress: progress });
      onProgress({ step: 'copy', kind, rows: progress.rows, total });
    }
}

/** An upload to the target is found too, because it changes its user's timestamp. */
async function verify({ box, connection, now, onProgress }: CopyContext): Promise<Totals> {
  const total = box.countRows();
  let verified = 0;
  let totals: Totals = {};
  for (const kind of SYNC_KINDS) {
    const digest = createHash('sha256');
    let count = 0;
    for (const { rows } of box.pages(kind)) {
      const differences = await findDifferent(connection, kind, rows);
      const instant = now() + CLOCK_SKEW_MS;
      const different = differences.find((row) => outlives(row, instant));
      if (different !== undefined)
        throw new Error(`the Sync ${kind} differ for uid ${different.uid}. ${DIFFERENCE_ADVICE}`);
      const live = rows.filter((row) => outlives(row, instant));
      for (const row of live) digest.update(JSON.stringify(row));
      count += live.length;
      verified += rows.length;
      onProgress({ step: 'verify', kind, rows: verified, total });
    }
    totals = { ...totals, [kind]: { count, digest: digest.digest('hex').slice(-32) } };
  }
  return totals;
}

function outlives(row: SyncRows[SyncKind], timeMs: number): boolean {
  return !('expires' in row) || row.expires === null || row.expires > toSyncTime(timeMs);
}
