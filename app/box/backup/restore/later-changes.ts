/** Finds the account changes that a restore would lose, and stages what a folder needs that has gone back in time. */

import { existsSync, statSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { uidAfterLoss } from '../../../domain/assignments/least-uid.ts';
import { createKeySet } from '../../../services/keysigner/key-set.ts';
import { findLostLog } from '../../../storage/sqlite/damage.ts';
import { isCorruptionError } from '../../../storage/sqlite/errors.ts';
import { ACCOUNTS_FILE, RECORDS_FILE, realPathOf } from '../../data-folder/layout.ts';
import { isReadOnly } from '../../data-folder/ownership.ts';
import { OLD_NODE_SECRETS_MARKER } from '../../data-folder/replacing.ts';
import { checkFreeSpace } from '../archive/disk.ts';
import { type ChangesToApply, unusableChange } from '../changes/apply-changes.ts';
import { changeRecordPath, readChanges, readState } from '../changes/change-record.ts';
import { readLastChange, readLastSyncWrite } from '../changes/data-position.ts';
import { findSignOfGoingBack, isNewAcceptance, readAcceptance } from '../changes/going-back.ts';
import { readLastUid, revokeAllCredentials, skipUidsUpTo } from '../contents/accounts.ts';
import { copyWithLog } from '../contents/databases.ts';
import { usesMysql } from '../contents/mysql.ts';
import { SIGNING_KEYS, writeJson } from '../contents/secret-files.ts';
import { defaultBackupFolder } from '../schedule/default-folder.ts';
import { readHistory } from '../schedule/history.ts';

/**
 * Finds a server's change record. An archive may have been moved out of the backup folder, or come from a pipe.
 * @param file the archive's name
 */
export async function findChangeRecord(
  file: string,
  dataFolder: string,
  serverId: string | undefined,
): Promise<string | undefined> {
  if (serverId === undefined) return undefined;
  const history = await readHistory(dataFolder).catch(() => undefined);
  const candidates = [dirname(resolve(file)), history?.folder, defaultBackupFolder(dataFolder, process.env).path];
  const records = candidates.flatMap((folder) => (folder === undefined ? [] : changeRecordPath(folder, serverId)));
  return records.find((record) => existsSync(record));
}

/** Whether the record's backup folder shows that a stopped server has gone back in time. A damaged database does not. */
export async function showsGoingBack(record: string | undefined, dataFolder: string): Promise<boolean> {
  if (record === undefined) return false;
  const readIfIntact = async (name: string, read: (folder: string) => number | undefined) => {
    // Opening such a database would destroy the evidence.
    if ((await findLostLog(join(dataFolder, name))) !== undefined) return undefined;
    try {
      return read(dataFolder);
    } catch (error) {
      if (isCorruptionError(error)) return undefined;
      throw error;
    }
  };
  const sign = await findSignOfGoingBack(dataFolder, dirname(record), {
    lastChange: usesMysql(dataFolder) ? undefined : await readIfIntact(ACCOUNTS_FILE, readLastChange),
    lastSyncWrite: await readIfIntact(RECORDS_FILE, readLastSyncWrite),
  });
  return sign !== undefined;
}

/**
 * Returns the recorded changes that the accounts in `folder` lack.
 * @param areNeeded whether a damaged file is an error
 */
export async function readLaterChanges(record: string, folder: string, areNeeded: boolean): Promise<ChangesToApply> {
  const { changes, damaged } = existsSync(record) ? await readChanges(record) : { changes: [], damaged: [] };
  if (areNeeded && damaged[0] !== undefined) throw unusableChange(record, damaged[0], 'is damaged');
  const lastChange = readLastChange(folder) ?? 0;
  return { record, changes: changes.filter(({ number }) => number > lastChange) };
}

/**
 * Stages a copy of the folder's accounts, in place of any others. It skips the Sync uids that the lost state assigned.
 * @returns warnings for the operator
 */
export async function stagePresentAccounts(
  folder: string,
  staging: string,
  record: string,
): Promise<readonly string[]> {
  const present = join(folder, ACCOUNTS_FILE);
  const staged = realPathOf(join(staging, ACCOUNTS_FILE));
  await rm(staged, { force: true });
  await checkFreeSpace(dirname(staged), statSync(present).size);
  await copyWithLog(present, staged);
  skipUidsUpTo(staged, uidAfterLoss(readLastUid(staged), Date.now()));
  // A restore revokes sessions without recording that.
  const acceptance = await readAcceptance(folder);
  const state = await readState(record);
  if (state === undefined || state.acceptances.at(-1) === acceptance || isNewAcceptance(acceptance, state)) return [];
  await revokeAllCredentials(staged, Date.now());
  return ['All users must sign in again, because the data folder is from before an earlier restore.'];
}

/** Revokes all access tokens and storage tokens, because any of them may have been revoked in the lost state. */
export async function stageNewSigningSecrets(folder: string, staging: string): Promise<void> {
  for (const name of SIGNING_KEYS)
    if (!isReadOnly(folder, name)) await writeJson(join(staging, name), await createKeySet(Date.now()));
  await writeFile(join(staging, OLD_NODE_SECRETS_MARKER), '', { mode: 0o600 });
}
