/**
 * Decides from the backup folder whether a data folder has gone back in time, as after the return to a snapshot.
 *
 * A restore goes back on purpose. It gives the data folder a new acceptance id, which the next start adds to the change
 * record. So an id that the record lacks means a restore, and an id that is not the record's last means an older folder.
 */

import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isBackupRecorded, type ListedArchive, listArchives } from '../archive/listing.ts';
import { readText } from '../contents/secret-files.ts';
import { readServerId, readServerUrl } from '../contents/server.ts';
import { changeRecordPath, type RecordState, readState } from './change-record.ts';
import type { DataPosition } from './data-position.ts';

export const ACCEPTANCE_FILE = 'accepted';
const OUTDATES_BACKUPS = '-outdates-backups';

/**
 * Makes the restore that is staged in this folder count as accepted.
 * @param options `outdatesBackups` abandons even the archives that the data folder lists
 */
export function stageAcceptance(staging: string, { outdatesBackups = false } = {}): Promise<void> {
  const id = `${randomUUID()}${outdatesBackups ? OUTDATES_BACKUPS : ''}`;
  return writeFile(join(staging, ACCEPTANCE_FILE), id, { mode: 0o600 });
}

/** Returns the ids of the server's archives that hold something which the folder's latest restore has undone. */
export async function listAbandonedBackups(
  dataFolder: string,
  backupFolder: string,
  serverId: string,
): Promise<readonly string[]> {
  const abandonsAll = (await readAcceptance(dataFolder)).endsWith(OUTDATES_BACKUPS);
  const ids: string[] = [];
  for (const { manifest } of await listArchivesOf(backupFolder, serverId))
    if (abandonsAll || !(await isBackupRecorded(dataFolder, manifest.id))) ids.push(manifest.id);
  return ids;
}

/** @returns the empty string for a folder that has never been restored */
export function readAcceptance(dataFolder: string): Promise<string> {
  return readText(join(dataFolder, ACCEPTANCE_FILE));
}

/** Whether the folder was restored, and has not run with this record since. */
export function isNewAcceptance(acceptance: string, state: RecordState | undefined): boolean {
  return acceptance !== '' && state?.acceptances.includes(acceptance) !== true;
}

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
  const acceptance = await readAcceptance(dataFolder);
  if (isNewAcceptance(acceptance, state)) return undefined;

  // A restored copy that runs beside the original has the same id, but another URL.
  const serverUrl = await readServerUrl(dataFolder);
  if (state?.acceptances.at(-1) === acceptance) {
    if ((position.lastChange ?? Infinity) < state.lastChange) return 'a later change of an account';
    if ((position.lastSyncWrite ?? Infinity) < state.lastSyncWrite) return 'a later Sync write';
  } else if (state !== undefined && state.serverUrl === serverUrl) return 'a later restore';

  const newest = (await listArchivesOf(backupFolder, serverId)).find(
    ({ manifest }) => manifest.serverUrl === serverUrl && state?.abandonedBackups.includes(manifest.id) !== true,
  );
  if (newest === undefined || (await isBackupRecorded(dataFolder, newest.manifest.id))) return undefined;
  return `the later backup ${newest.file}`;
}
