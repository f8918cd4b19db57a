/** Stages what a data folder needs that has gone back in time, and keeps its accounts. */

import { statSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { uidAfterLoss } from '../../../domain/assignments/least-uid.ts';
import { createKeySet } from '../../../services/keysigner/key-set.ts';
import { ACCOUNTS_FILE, realPathOf } from '../../data-folder/layout.ts';
import { isReadOnly } from '../../data-folder/ownership.ts';
import { OLD_NODE_SECRETS_MARKER } from '../../data-folder/replacing.ts';
import { checkFreeSpace } from '../archive/disk.ts';
import { readState } from '../changes/change-record.ts';
import { compareRestores } from '../changes/restore-id.ts';
import { readLastUid, revokeAllCredentials, skipUidsUpTo } from '../contents/accounts.ts';
import { copyWithLog } from '../contents/databases.ts';
import { SIGNING_KEYS, writeJson } from '../contents/secret-files.ts';
import type { LaterChanges } from './find-record.ts';

/**
 * Stages a copy of the folder's accounts, in place of any others. It skips the Sync uids that the lost state assigned,
 * and keeps the sessions only if every later sign-out is known.
 * @returns warnings for the operator
 */
export async function stagePresentAccounts(
  staging: string,
  folder: string,
  later: LaterChanges,
): Promise<readonly string[]> {
  const { record, changes, areApplied, areComplete } = later;
  const catchesUp = areComplete && (areApplied || changes.length === 0);
  const present = join(folder, ACCOUNTS_FILE);
  const staged = realPathOf(join(staging, ACCOUNTS_FILE));
  await rm(staged, { force: true });
  await checkFreeSpace(dirname(staged), statSync(present).size);
  await copyWithLog(present, staged);
  skipUidsUpTo(staged, uidAfterLoss(readLastUid(staged), Date.now()));
  // A restore revokes sessions without recording that.
  if (catchesUp && (await compareRestores(folder, await readState(record))) !== 'before-a-restore') return [];
  await revokeAllCredentials(staged, Date.now());
  return ['All users must sign in again, because the data folder may hold sessions that were revoked since.'];
}

/** Revokes all access tokens and storage tokens, because any of them may have been revoked in the lost state. */
export async function stageNewSigningSecrets(folder: string, staging: string): Promise<void> {
  for (const name of SIGNING_KEYS)
    if (!isReadOnly(folder, name)) await writeJson(join(staging, name), await createKeySet(Date.now()));
  await writeFile(join(staging, OLD_NODE_SECRETS_MARKER), '', { mode: 0o600 });
}
