/**
 * Replaces the data of an Aurora database with a backup. RDS restores only into a new cluster, which CloudFormation does
 * not know. So that cluster is temporary: it gets the later revocations, and is then moved into the existing database
 * as by `store move`. Endpoints, templates and the replication epoch stay as they are, and no counter goes back.
 */

import { randomUUID } from 'node:crypto';
import { createProgressPrinter } from '../../../app/cli/store/run.ts';
import { uidAfterRestore } from '../../../app/domain/assignments/least-uid.ts';
import { describeMarker, isRestore, type MoveMarker } from '../../../app/storage/move-marker.ts';
import { readMysqlMarker, recreateMissingTables } from '../../../app/storage/mysql/migrate.ts';
import { readReplicationRow } from '../../../app/storage/mysql/replication/position.ts';
import type { Database } from '../../../app/storage/sql/schema.ts';
import { assertKeyringOpens } from '../../../app/store-move/identity.ts';
import { isEmpty, moveStore } from '../../../app/store-move/move.ts';
import type { MovableStore, Totals } from '../../../app/store-move/ports.ts';
import { query } from '../../../app/store-move/sql/export.ts';
import { openMysqlStore } from '../../../app/store-move/sql/mysql.ts';
import { readEnvironmentIdentity } from '../../aws/secrets/identity.ts';
import { describeRestorePause } from '../aurora/pause.ts';
import { logInToWriter } from '../aurora/setup.ts';
import { sequencesAfterPromotion } from '../region/move-writer.ts';
import { checkJournals, type JournalCheck } from './journal-check.ts';
import { reapplyRevocations } from './revocations.ts';
import { createTemporaryCluster, deleteTemporaryCluster, hasTemporaryCluster } from './temporary-cluster.ts';

/** Exists in the copy if its replay was incomplete, so that a resumed run knows. A move does not copy it. */
const UNRECORDED_TABLE = 'restore_unrecorded';

export interface Restore extends JournalCheck {
  /** The database that is being replaced. */
  readonly live: Database;
}

interface Restored {
  /** The time of the restored state, in ms since 1970. */
  readonly time: number;
  readonly isUnrecorded: boolean;
  readonly totals: Totals;
}

/** @throws Error if a store move has closed the database. */
export async function readRestoreMarker({ writer, live }: Pick<Restore, 'writer' | 'live'>) {
  const marker = await readMysqlMarker(live);
  if (marker === undefined || isRestore(marker)) return marker;
  throw new Error(`${writer.name} cannot be restored: ${describeMarker(marker)}`);
}

/** Resumes where an interrupted run stopped. */
export async function replaceData(restore: Restore, cleanup: AsyncDisposableStack): Promise<Restored> {
  const { temporary, writer, live } = restore;
  const { access, backup, print } = temporary;
  const { accountsName: accountsHost } = access.environment;
  // A redeployed environment may have generated another keyring.
  const identity = backup.kind === 'live' ? undefined : await readEnvironmentIdentity(access.environment, true);
  const target = await openMysqlStore({ ...writer, isLoginShared: false, allowIncomplete: true }, cleanup);
  // Read the marker again, now that the lock keeps other moves and restores away.
  const marker = await readRestoreMarker(restore);
  const paused: MoveMarker = { id: randomUUID(), state: 'paused', peer: temporary.name, startedAt: Date.now() };
  const pauseWrites = async () => {
    await recreateMissingTables(live);
    // After an unfinished restore to another time, the database may be partly erased and must stay closed.
    if (marker === undefined || marker.state === 'paused') await target.setMarker(paused);
    await target.settle();
  };
  const { onProgress, end } = createProgressPrinter(false, { log: print, error: print });
  cleanup.defer(end);
  try {
    // The successor of a lost cluster must not accept sign-ups meanwhile. A damaged database is paused only later,
    // because services would take a recreated, empty table for the truth while RDS restores.
    if (backup.isOfEarlierCluster && !(await hasTemporaryCluster(backup.region, temporary.name))) await pauseWrites();
    const copyServer = { ...(await createTemporaryCluster(temporary)), name: temporary.name };
    const source = await openMysqlStore({ ...copyServer, isLoginShared: false }, cleanup);
    const copy = await logInToWriter(copyServer, cleanup);
    const time = await readTimeOfData(restore, copy.database);
    const isCopying = await hasCopyBegun(source, { target, time });
    const journals = await checkJournals(restore, time);
    if (backup.kind === 'snapshot' || time !== backup.time)
      print(`The backup's data is from ${new Date(time).toISOString()}. ${journals.text}`);
    if (!isCopying) {
      if (identity !== undefined) await assertKeyringOpens(source, identity, print);
      print(await describeRestorePause(copy.database, [writer, copyServer]));
      print('Pausing writes, and reapplying revocations to the restored data.');
      await pauseWrites();
      const isReplayed = await reapplyRevocations({ ...restore, to: time, copy, accountsHost, print });
      await markUnrecorded(copy.database, !(isReplayed && journals.isComplete));
      await assertHasAccounts(source);
      await skipLostSequences(source, target, time);
      // A move erases only a target that is marked as moved.
      await target.setMarker({ ...paused, state: 'moved' });
    }
    const move = { source, target, open: true, overwrite: true, accountsHost, now: Date.now, onProgress };
    const { totals } = await moveStore(move);
    const isUnrecorded = await isMarkedUnrecorded(copy.database);
    await deleteTemporaryCluster(temporary);
    return { time, isUnrecorded, totals };
  } catch (error) {
    print(`${temporary.name} may remain, and the database may be closed: see "Restore" in docs/operations/aurora.md.`);
    throw error;
  }
}

/**
 * A copied snapshot has the time of the copying, and a cluster other than the writer may have stopped getting writes
 * long before its backup. The active dbwriters write their position every second.
 */
async function readTimeOfData({ temporary: { backup }, writer }: Restore, copy: Database): Promise<number> {
  if (backup.kind === 'live' && backup.region === writer.region) return backup.time;
  return Math.min(backup.time, Math.floor((await readReplicationRow(copy)).micros / 1000));
}

async function markUnrecorded(copy: Database, isUnrecorded: boolean): Promise<void> {
  if (isUnrecorded) await query(copy, `create table if not exists ${UNRECORDED_TABLE} (id int primary key)`);
  else await query(copy, `drop table if exists ${UNRECORDED_TABLE}`);
}

async function isMarkedUnrecorded(copy: Database): Promise<boolean> {
  return (await query(copy, `show tables like '${UNRECORDED_TABLE}'`)).length > 0;
}

/** The copy gets its marker only after the revocations. @throws Error if the point in time is unusable. */
async function hasCopyBegun(
  source: MovableStore,
  { target, time }: { target: MovableStore; time: number },
): Promise<boolean> {
  const marker = await source.readMarker();
  if (marker === undefined) await assertHasAccounts(source);
  else if (marker.peer !== target.name)
    throw new Error(
      `a move or restore had closed the database at ${new Date(time).toISOString()}: choose another time`,
    );
  return marker !== undefined;
}

async function assertHasAccounts(source: MovableStore): Promise<void> {
  if (await isEmpty(source)) throw new Error(`${source.name} has no accounts: choose another time`);
}

/**
 * The counters may be lost, also in a live cluster whose database was dropped. The second gap allows for a promotion
 * between the backup and the loss.
 */
async function skipLostSequences(source: MovableStore, target: MovableStore, backupAt: number): Promise<void> {
  const now = Date.now();
  const { uid, messageIndex } = sequencesAfterPromotion(await source.sequences(), now);
  const skipped = sequencesAfterPromotion({ uid, messageIndex }, now);
  await target.raiseSequences({ ...skipped, uid: uidAfterRestore(uid, { backupAt, now }) });
}
