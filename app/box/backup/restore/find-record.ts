/** Finds the change record for a restore, and compares the stopped server's data folder with it. */

import { readdir, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { ignoreMissing } from '../../../platform/files/file-errors.ts';
import { findLostLog } from '../../../storage/sqlite/damage.ts';
import { ACCOUNTS_FILE, RECORDS_FILE } from '../../data-folder/layout.ts';
import { type ChangesToApply, unusableChange } from '../changes/apply-changes.ts';
import { changeRecordPath, readChanges, readState } from '../changes/change-record.ts';
import { readLastChange, readLastSyncWrite, selectLacking, unlessDamaged } from '../changes/data-position.ts';
import { findSignOfGoingBack } from '../changes/going-back.ts';
import { usesMysql } from '../contents/mysql.ts';
import { defaultBackupFolder } from '../schedule/default-folder.ts';
import { readHistory } from '../schedule/history.ts';

interface RecordSearch {
  /** The name of the file that is restored. */
  readonly file: string;
  readonly folder: string;
  readonly serverId?: string | undefined;
  /** Whether a record beside the file that cannot be read is an error. @default false */
  readonly isNeeded?: boolean;
}

/** Finds a server's newest change record. The archive may be from an off-site copy, or come from a pipe. */
export async function findChangeRecord({
  file,
  folder,
  serverId,
  isNeeded,
}: RecordSearch): Promise<string | undefined> {
  if (serverId === undefined) return undefined;
  const history = await readHistory(folder).catch(() => undefined);
  const named = changeRecordPath(dirname(resolve(file)), serverId);
  const others = [history?.folder, defaultBackupFolder(folder, process.env).path].filter((path) => path !== undefined);
  // In a shared parent such as /tmp, another user could have created the default folder.
  const trustedUids = [0, process.geteuid?.(), (await stat(folder)).uid];
  const inspect = async (record: string) => {
    await readdir(record);
    if (record !== named && !trustedUids.includes((await stat(record)).uid)) return undefined;
    return { record, updatedAt: (await readState(record))?.updatedAt ?? 0 };
  };
  const found = await Promise.all([
    inspect(named).catch(isNeeded ? ignoreMissing : () => undefined),
    ...others.map((path) => inspect(changeRecordPath(path, serverId)).catch(() => undefined)),
  ]);
  return found.filter((one) => one !== undefined).sort((one, other) => other.updatedAt - one.updatedAt)[0]?.record;
}

/** Whether the record's backup folder shows that the data folder has gone back in time. */
export async function showsGoingBack(record: string | undefined, folder: string): Promise<boolean> {
  if (record === undefined) return false;
  // Opening a database that has lost its log would destroy the evidence.
  const readIfIntact = async (name: string, read: (folder: string) => number | undefined) =>
    (await findLostLog(join(folder, name))) === undefined ? unlessDamaged(() => read(folder)) : undefined;
  const sign = await findSignOfGoingBack(folder, dirname(record), {
    lastChange: usesMysql(folder) ? undefined : await readIfIntact(ACCOUNTS_FILE, readLastChange),
    lastSyncWrite: await readIfIntact(RECORDS_FILE, readLastSyncWrite),
  });
  return sign !== undefined;
}

export interface LaterChanges extends ChangesToApply {
  readonly areApplied: boolean;
  /** False if the record does not reach back to these accounts. */
  readonly areComplete: boolean;
}

/**
 * Returns the recorded changes that the accounts in `folder` lack.
 * @param areApplied if so, a damaged file is an error
 */
export async function readLaterChanges(record: string, folder: string, areApplied: boolean): Promise<LaterChanges> {
  const { changes = [], damaged = [] } = (await readChanges(record).catch(ignoreMissing)) ?? {};
  if (areApplied && damaged[0] !== undefined) throw unusableChange(record, damaged[0], 'is damaged');
  const state = await readState(record);
  const after = Math.min(readLastChange(folder) ?? 0, state?.missed?.lastChange ?? Infinity);
  const areComplete = state !== undefined && state.completeAfter <= after;
  return { record, changes: selectLacking(folder, changes, after), areApplied, areComplete };
}
