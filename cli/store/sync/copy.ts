/**
 * Copies a box's Sync data to the target's Sync database, verifies the copy, and erases it for an undo. Only uids that
 * the source assigns to the box's node are copied, and only those are replaced in the target: the box may have outdated
 * data of other uids, and the target live data.
 */

import { createHash } from 'node:crypto';
import { MIB } from '../../../app/services/syncstorage/limits.ts';
import { toSyncTime } from '../../../app/services/syncstorage/times.ts';
import type { MoveMarker } from '../../../app/storage/move-marker.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import type { MovableStore, Progress, Totals } from '../../../app/store-move/ports.ts';
import { CLOCK_SKEW_MS, DIFFERENCE_ADVICE } from '../../../app/store-move/verify.ts';
import { placementsOf } from './assignments.ts';
import type { SyncExport, SyncKind, SyncRows } from './export.ts';
import { findDifferent, writeRows } from './import.ts';

/** The kinds of rows, in the order in which they are copied. */
const SYNC_KINDS: readonly SyncKind[] = ['uids', 'collections', 'records'];
const DIGEST_HEX_DIGITS = 32;

export interface CopyContext {
  readonly source: MovableStore;
  readonly target: MovableStore;
  /** The operator's connection to the target's Sync database. */
  readonly connection: SqlConnection;
  readonly quotaMiB: number;
  readonly now: () => number;
  readonly onNotice: (text: string) => void;
  /** Reads the box's Sync data. */
  readonly syncExport: SyncExport;
}

type OnProgress = (progress: Progress) => void;

/** Continues from the position in the marker. @throws Error if the copy differs. */
export async function copyAndVerify(context: CopyContext, marker: MoveMarker, onProgress: OnProgress): Promise<Totals> {
  await selectUidsOnBox(context);
  warnAboutQuota(context);
  // Even if the move is abandoned, no new user of the target may get a uid that has copied data.
  await context.target.raiseSequences(await context.source.sequences());
  await copy(context, marker, onProgress);
  return verify(context, onProgress);
}

export async function eraseCopy(context: CopyContext): Promise<void> {
  await selectUidsOnBox(context);
  for (const { rows } of context.syncExport.pages('uids')) {
    const uids = rows.map(({ uid }) => uid);
    await eraseUids(context.connection, uids);
  }
}

/**
 * Deletes the uids' Sync data, by replacing each uid's row with an empty one.
 * @param options.revokeTokensBefore in epoch ms. By default, no further token is revoked.
 */
export function eraseUids(
  connection: SqlConnection,
  uids: readonly number[],
  { revokeTokensBefore = 0 } = {},
): Promise<void> {
  const rows = uids.map((uid) => ({ uid, modified: 0, revokedAt: 0, revokedBefore: revokeTokensBefore, owner: null }));
  return writeRows(connection, 'uids', rows);
}

/** Adds the uids that the source assigns to the box's node to the export. */
async function selectUidsOnBox({ source, syncExport }: CopyContext): Promise<void> {
  for await (const placements of placementsOf(source)) {
    const onBox = placements.filter(({ node }) => syncExport.addresses.includes(node));
    for (const { uid } of onBox) syncExport.select(uid);
  }
}

function warnAboutQuota({ syncExport, quotaMiB, onNotice }: CopyContext): void {
  const usersOverQuota = syncExport.countUidsOver(quotaMiB * MIB);
  if (usersOverQuota === 0) return;
  onNotice(
    `Sync users over the quota of ${quotaMiB} MiB: ${usersOverQuota}. They keep their data, but can add only passwords until you raise sync.quotaMiB`,
  );
}

async function copy(context: CopyContext, marker: MoveMarker, onProgress: OnProgress): Promise<void> {
  const { syncExport, target, connection } = context;
  const total = syncExport.countRows();
  const start = marker.syncProgress ?? { kind: 'uids', after: undefined, rows: 0 };
  const remainingKinds = SYNC_KINDS.slice(SYNC_KINDS.indexOf(start.kind as SyncKind));
  let copiedRows = start.rows;
  for (const kind of remainingKinds) {
    const after = kind === start.kind ? start.after : undefined;
    for (const { rows, position } of syncExport.pages(kind, after)) {
      await writeRows(connection, kind, unexpiredAt(rows, marker.startedAt));
      copiedRows += rows.length;
      await saveProgress(target, { ...marker, syncProgress: { kind, after: position, rows: copiedRows } });
      onProgress({ step: 'copy', kind, rows: copiedRows, total });
    }
  }
}

/** Stores only the marker, by writing an empty page with it. `setMarker` would also set all privileges again. */
function saveProgress(target: MovableStore, marker: MoveMarker): Promise<void> {
  return target.write('events', [], marker);
}

/** Also detects an upload to the target, because that changes its user's timestamp. */
async function verify({ syncExport, connection, now }: CopyContext, onProgress: OnProgress): Promise<Totals> {
  const total = syncExport.countRows();
  let verifiedRows = 0;
  const totals: Record<string, Totals[string]> = {};
  for (const kind of SYNC_KINDS) {
    const hash = createHash('sha256');
    let count = 0;
    for (const { rows } of syncExport.pages(kind)) {
      const differences = await findDifferent(connection, kind, rows);
      // The target keeps deleting expired records, and its clock may be ahead.
      const expiryCutoffMs = now() + CLOCK_SKEW_MS;
      const [different] = unexpiredAt(differences, expiryCutoffMs);
      if (different !== undefined)
        throw new Error(`the Sync ${kind} differ for uid ${different.uid}. ${DIFFERENCE_ADVICE}`);
      const liveRows = unexpiredAt(rows, expiryCutoffMs);
      for (const row of liveRows) hash.update(JSON.stringify(row));
      count += liveRows.length;
      verifiedRows += rows.length;
      onProgress({ step: 'verify', kind, rows: verifiedRows, total });
    }
    totals[kind] = { count, digest: hash.digest('hex').slice(-DIGEST_HEX_DIGITS) };
  }
  return totals;
}

function unexpiredAt(rows: readonly SyncRows[SyncKind][], timeMs: number): readonly SyncRows[SyncKind][] {
  return rows.filter((row) => {
    if (!('expires' in row) || row.expires === null) return true;
    return row.expires > toSyncTime(timeMs);
  });
}
