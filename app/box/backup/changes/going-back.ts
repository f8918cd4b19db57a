/** Decides from the backup folder whether a data folder has gone back in time, as after the return to a snapshot. */

import { isBackupRecorded, type ListedArchive, listArchives } from '../archive/listing.ts';
import { readServerId, readServerUrl } from '../contents/server.ts';
import { changeRecordPath, type RecordState, readState } from './change-record.ts';
import type { DataPosition } from './data-position.ts';
import { compareRestores } from './restore-id.ts';

/** Returns the archives of one server, newest first. */
export async function listArchivesOf(backupFolder: string, serverId: string): Promise<readonly ListedArchive[]> {
  const { archives } = await listArchives(backupFolder);
  const own = archives.filter(({ manifest }) => manifest.serverId === serverId);
  return own.sort((one, other) => other.manifest.madeAt - one.manifest.madeAt);
}

/** @returns what shows that the data folder has gone back in time, or undefined if nothing does */
export async function findSignOfGoingBack(
  dataFolder: string,
  backupFolder: string,
  position: DataPosition,
): Promise<string | undefined> {
  const serverId = await readServerId(dataFolder);
  if (serverId === undefined) return undefined;
  const state = await readState(changeRecordPath(backupFolder, serverId));
  const standing = await compareRestores(dataFolder, state);
  if (standing === 'just-restored') return undefined;

  // A restored copy that runs beside the original has the same id, but another URL.
  const serverUrl = await readServerUrl(dataFolder);
  if (standing === 'before-a-restore' && state?.serverUrl === serverUrl) return 'a later restore';
  const sign = state && standing === 'current' ? findSignInState(state, position) : undefined;
  if (sign !== undefined) return sign;

  const newest = (await listArchivesOf(backupFolder, serverId)).find(
    ({ manifest }) => manifest.serverUrl === serverUrl && state?.abandonedBackups.includes(manifest.id) !== true,
  );
  if (newest === undefined || (await isBackupRecorded(dataFolder, newest.manifest.id))) return undefined;
  return `the later backup ${newest.file}`;
}

function findSignInState(state: RecordState, { lastChange, lastSyncWrite }: DataPosition): string | undefined {
  if ((lastChange ?? Infinity) < state.lastChange) return 'a later change of an account';
  if ((lastSyncWrite ?? Infinity) < state.lastSyncWrite) return 'a later Sync write';
  return state.missed?.sign;
}
