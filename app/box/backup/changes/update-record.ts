/** Brings the change record up to date with the data folder of a running box. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { keyringSecret } from '../../../services/dbwriter/keyring.ts';
import { UNNOTED } from '../../../storage/sql/account-changes.ts';
import { isBackupRecorded } from '../archive/listing.ts';
import { KEYRING, readSecretFile } from '../contents/secret-files.ts';
import { readServerUrl } from '../contents/server.ts';
import {
  changeFileName,
  changeRecordPath,
  createRecord,
  KEYRING_FILE,
  type RecordState,
  readChanges,
  readState,
  STATE_FILE,
  writeRecordFile,
} from './change-record.ts';
import { type DataPosition, readAccounts, readChangesAfter } from './data-position.ts';
import { findSignOfGoingBack, listArchivesOf } from './going-back.ts';
import { ABANDONS_BACKUPS, compareRestores, readRestoreId } from './restore-id.ts';

/** The number of accounts that one query reads, during which no request is served. */
const PAGE_ROWS = 200;
/** A data folder from before this many restores is taken for a restored one. */
const RESTORES_MAX = 100;

export interface RecordedServer {
  readonly dataFolder: string;
  readonly backupFolder: string;
  /** False if the accounts are in MySQL. The record then notes only the Sync writes. */
  readonly hasAccounts: boolean;
  /** Read before any service ran. */
  readonly startPosition: DataPosition;
}

interface Update extends RecordedServer, Pick<RecordState, 'lastChange' | 'lastSyncWrite' | 'runId'> {
  readonly serverId: string;
  /** Whether the archives may have changed. */
  readonly prunes: boolean;
}

/** What the record holds so far. */
type Progress = Pick<RecordState, 'lastChange' | 'completeAfter' | 'restores' | 'abandonedBackups'>;

/**
 * The state is read each time, because the operator may have mounted or swapped the disk. It is written last.
 * @throws Error if the record shows that the data folder had gone back in time before the start
 */
export async function updateRecord(update: Update): Promise<RecordState> {
  const { dataFolder, backupFolder, serverId, hasAccounts, lastChange, lastSyncWrite, runId } = update;
  const record = changeRecordPath(backupFolder, serverId);
  await createRecord(record);
  const stored = await readState(record);
  let progress: Progress =
    stored && (await canContinue(record, stored, update)) ? stored : await followDataFolder(record, stored, update);
  if (update.prunes) progress = await prune(record, progress, update);
  if (hasAccounts) {
    await copyKeyring(dataFolder, record);
    progress = await copyChanges(record, progress, update);
  }
  const serverUrl = await readServerUrl(dataFolder);
  const state = { ...progress, lastChange, lastSyncWrite, serverUrl, runId, updatedAt: Date.now() };
  await writeRecordFile(record, STATE_FILE, state);
  return state;
}

/** Whether the record is an earlier state of this data folder, rather than one from before a restore or from a copy. */
async function canContinue(record: string, stored: RecordState, update: Update): Promise<boolean> {
  const { dataFolder, backupFolder, startPosition, runId } = update;
  if (stored.runId === runId) return true;
  const sign = await findSignOfGoingBack(dataFolder, backupFolder, startPosition);
  if (sign === undefined) return (await compareRestores(dataFolder, stored)) === 'current';
  if (stored.serverUrl !== (await readServerUrl(dataFolder))) return false;
  // The start could not read the record. New writes would soon hide the sign from the next start.
  if (stored.missed === undefined)
    await writeRecordFile(record, STATE_FILE, { ...stored, missed: { sign, lastChange: startPosition.lastChange } });
  throw new Error(
    `${dataFolder} has gone back in time: ${backupFolder} has ${sign}. Restart the server, which then says what to do`,
  );
}

/** Starts a record, or corrects the changes in it that the data folder does not have, such as those that a restore skipped. */
async function followDataFolder(record: string, stored: RecordState | undefined, update: Update): Promise<Progress> {
  const { dataFolder, backupFolder, serverId, hasAccounts } = update;
  const { changes } = await readChanges(record);
  const accounts = hasAccounts ? readAccounts(dataFolder, changes) : undefined;
  for (const change of changes) {
    const name = changeFileName(change.uid);
    const account = accounts?.get(change.uid);
    // An off-site copy may never delete a file, so the file is overwritten.
    if (accounts === undefined) await rm(join(record, name));
    else if (!isDeepStrictEqual(account, change.account)) await writeRecordFile(record, name, { ...change, account });
  }

  const restoreId = await readRestoreId(dataFolder);
  const abandonedBackups: string[] = [];
  for (const { manifest } of await listArchivesOf(backupFolder, serverId))
    if (restoreId.endsWith(ABANDONS_BACKUPS) || !(await isBackupRecorded(dataFolder, manifest.id)))
      abandonedBackups.push(manifest.id);
  const earlier = stored?.restores.filter((id) => id !== restoreId) ?? [];
  const completeAfter = Math.min(stored?.completeAfter ?? 0, update.lastChange);
  return {
    lastChange: completeAfter,
    completeAfter,
    restores: [...earlier, restoreId].slice(-RESTORES_MAX),
    abandonedBackups,
  };
}

/** Removes the changes that every archive has. Damaged files are removed too, and are then written again. */
async function prune(record: string, progress: Progress, { backupFolder, serverId }: Update): Promise<Progress> {
  const inArchives = (await listArchivesOf(backupFolder, serverId)).map(({ manifest }) => manifest.lastChange ?? 0);
  const completeAfter = Math.max(progress.completeAfter, inArchives.length === 0 ? 0 : Math.min(...inArchives));
  const { changes, damaged } = await readChanges(record);
  const expired = changes.filter(({ number }) => number <= completeAfter).map(({ uid }) => uid);
  for (const uid of [...expired, ...damaged]) await rm(join(record, changeFileName(uid)));
  const lastChange = damaged.length > 0 ? completeAfter : Math.max(progress.lastChange, completeAfter);
  return { ...progress, completeAfter, lastChange };
}

/** A changed account may be encrypted with a key that no archive has. */
async function copyKeyring(dataFolder: string, record: string): Promise<void> {
  const keyring = await readSecretFile(join(dataFolder, KEYRING), keyringSecret);
  const copy = await readSecretFile(join(record, KEYRING_FILE), keyringSecret);
  if (keyring !== undefined && !isDeepStrictEqual(keyring, copy)) await writeRecordFile(record, KEYRING_FILE, keyring);
}

async function copyChanges(record: string, progress: Progress, update: Update): Promise<Progress> {
  let { lastChange, completeAfter } = progress;
  while (lastChange < update.lastChange) {
    const changes = readChangesAfter(update.dataFolder, lastChange, PAGE_ROWS);
    for (const change of changes)
      if (change.uid === UNNOTED) completeAfter = change.number;
      else await writeRecordFile(record, changeFileName(change.uid), change);
    lastChange = changes.at(-1)?.number ?? update.lastChange;
  }
  return { ...progress, lastChange, completeAfter };
}
