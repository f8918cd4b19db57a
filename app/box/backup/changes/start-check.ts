/** Refuses to start a box whose backup folder shows that its data folder is empty or has gone back in time. */

import { DataFolderInvalid } from '../../data-folder/data-folder.ts';
import { isBackupRecorded, listArchives } from '../archive/listing.ts';
import { hasRecordedAccounts } from './change-record.ts';
import type { DataPosition } from './data-position.ts';
import { findSignOfGoingBack } from './going-back.ts';
import { readRestoreId } from './restore-id.ts';

const MANUAL = 'See "If the server does not start" in docs/self-hosting/backups.md, also for containers.';

export interface StartCheck {
  readonly dataFolder: string;
  readonly backupFolder: string;
  /** @throws if the backup folder cannot be trusted */
  readonly checkFolder: () => Promise<void>;
  /** Completes the arguments of `picl-idp` to a command that the operator can paste. */
  readonly formatCommand: (...parameters: readonly string[]) => string;
}

/** @throws DataFolderInvalid, unless the backup folder cannot be read */
export async function refuseEarlierFolder(check: StartCheck, position: DataPosition): Promise<void> {
  const { dataFolder, backupFolder, formatCommand } = check;
  const sign = await ifReadable(check, () => findSignOfGoingBack(dataFolder, backupFolder, position));
  if (sign === undefined) return;
  throw new DataFolderInvalid(
    `${dataFolder} has gone back in time, as after the return to a snapshot: ${backupFolder} has ${sign}. If the right folder is not mounted, mount it. Otherwise, run one of these commands. Both apply the recorded account changes, and make devices upload their data again.
  To restore the newest backup: ${formatCommand('restore', backupFolder)}
  To accept this folder:        ${formatCommand('restore', backupFolder, '--accept')}
If a copy of this server has used that backup folder, instead move its subfolder picl-idp-*-changes and the copy's backups away.
${MANUAL}`,
  );
}

/**
 * Call this for a server that has never had users. Firefox would sign out when it hears that its account is unknown.
 * @throws DataFolderInvalid, unless the backup folder cannot be read
 */
export async function refuseEmptyFolder(check: StartCheck): Promise<void> {
  const { dataFolder, backupFolder, formatCommand } = check;
  if ((await readRestoreId(dataFolder)) !== '') return;
  if ((await ifReadable(check, () => hasOtherUsers(dataFolder, backupFolder))) !== true) return;
  throw new DataFolderInvalid(
    `${dataFolder} has no users, but ${backupFolder} has backups with users. If the data's disk is not mounted, mount it. Otherwise, run one of these commands.
  To restore the newest backup: ${formatCommand('restore', backupFolder)}
  To start anew in this folder: ${formatCommand('restore', backupFolder, '--accept')}
${MANUAL}`,
  );
}

/** Whether the backup folder has users that are not from this data folder. */
export async function hasOtherUsers(dataFolder: string, backupFolder: string): Promise<boolean> {
  for (const { manifest } of (await listArchives(backupFolder)).archives) {
    if (await isBackupRecorded(dataFolder, manifest.id)) continue;
    if (manifest.users !== 0 || (await hasRecordedAccounts(backupFolder, manifest.serverId))) return true;
  }
  return false;
}

/** The backup status reports a folder that cannot be read. */
function ifReadable<Value>({ checkFolder }: StartCheck, read: () => Promise<Value>): Promise<Value | undefined> {
  return checkFolder()
    .then(read)
    .catch(() => undefined);
}
