/**
 * Stages the accounts of a restore whose store is SQLite. A restore must not revive revoked credentials:
 *
 * 1. Intact accounts that are newer than the backup stay. Otherwise the backup's are used, with all sessions revoked.
 * 2. Either may lack changes that the backup folder has recorded. A restore from that folder applies them.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { uidAfterRestore } from '../../../domain/assignments/least-uid.ts';
import { ACCOUNTS_FILE, realPathOf } from '../../data-folder/layout.ts';
import { BACKUPS_FILE, isOfLocalAccounts } from '../archive/manifest.ts';
import { applyChanges } from '../changes/apply-changes.ts';
import { type AccountChanges, listChanges, NO_ACCOUNT_CHANGES } from '../changes/change-list.ts';
import { readState } from '../changes/change-record.ts';
import { compareRestores } from '../changes/restore-id.ts';
import {
  isSameStore,
  isUsableStore,
  readLastUid,
  revokeAllCredentials,
  skipUidsUpTo,
  usersWithData,
} from '../contents/accounts.ts';
import { immutableUri } from '../contents/databases.ts';
import { chooseKeyring } from '../contents/keyrings.ts';
import { readFolderUserIndex } from '../contents/user-index.ts';
import { stagePresentAccounts } from './earlier-folder.ts';
import { type LaterChanges, readLaterChanges } from './find-record.ts';
import { CASES, chooseCase, type RestoreCase, type StagedAccounts, type StagingOptions } from './restore-case.ts';

const SECURITY_ROLLBACK =
  'Two-step authentication, recovery keys and account locks went back too: later ones are gone, and backup codes and recovery keys that were used since then work again. Account passwords also went back: one that was replaced because it had leaked works again, and must be changed again. So did changed email addresses, whose old mailboxes can reset the password. Tell your users.';
export const INCOMPLETE_RECORD =
  'The recorded account changes do not reach back far enough. A password, second factor or address that was replaced in the gap works again. Tell your users.';
const RETIREMENT_ROLLBACK =
  'Users who were retired since the backup are no longer retired: run `picl-idp users retire` again.';

export async function stageSqliteAccounts(staging: string, options: StagingOptions): Promise<StagedAccounts> {
  const { folder, isFolderNewer, isAnotherServer, hasGoneBack } = options;
  const accountsFile = join(folder, ACCOUNTS_FILE);
  const stagedAccounts = realPathOf(join(staging, ACCOUNTS_FILE));
  const hasNewerAccounts = isFolderNewer && (await isSameStore(accountsFile, immutableUri(stagedAccounts)));
  const keyring = await chooseKeyring({ staging, folder, hasNewerAccounts });
  const restoreCase = chooseCase({
    store: 'sqlite',
    isFolderNewer,
    hasOwnAccounts: !isAnotherServer && existsSync(accountsFile),
    hasNewerAccounts,
    decryptsNewerAccounts: keyring.decryptsNewerAccounts,
  });
  const { keepsAccounts } = CASES[restoreCase];
  const userIndex = await readFolderUserIndex(folder);

  const { accountChanges, later } = await findLaterChanges(staging, keepsAccounts, options);
  const toApply = later?.areApplied && later.changes.length > 0 ? later : undefined;

  const installsAccounts = !keepsAccounts || hasGoneBack || toApply !== undefined;
  const warnings = describeReplacement(restoreCase, folder, later);
  if (!keepsAccounts) await prepareBackupAccounts(stagedAccounts, options);
  else if (installsAccounts && later) warnings.push(...(await stagePresentAccounts(staging, folder, later)));
  if (installsAccounts) warnings.push(await describeRollback(later, options));
  const keyringFolder = keyring.from === 'folder' ? folder : staging;
  const applied = toApply && (await applyChanges(staging, keyringFolder, toApply));
  return {
    restoreCase,
    installsAccounts,
    keepsKeyring: keyring.from === 'folder' && applied?.hasStagedKeyring !== true,
    userIndex,
    changedUserIndex: applied && (await readFolderUserIndex(staging)),
    accountChanges,
    users: usersWithData(installsAccounts ? immutableUri(stagedAccounts) : accountsFile),
    warnings: [...warnings, ...keyring.warnings],
  };
}

/** Finds the recorded changes that the restore's accounts lack, and decides whether to apply them. */
async function findLaterChanges(
  staging: string,
  keepsAccounts: boolean,
  options: StagingOptions,
): Promise<{ readonly accountChanges: AccountChanges; readonly later?: LaterChanges }> {
  const { folder, record, hasGoneBack, choosesArchive, applyChanges: isAsked = false } = options;
  if (record === undefined) {
    if (!isAsked) return { accountChanges: NO_ACCOUNT_CHANGES };
    throw new Error(
      'nothing was restored, because --apply-changes found no recorded changes: name an archive in the backup folder',
    );
  }
  // What an earlier restore has skipped returns only on request.
  const hasSkipped = keepsAccounts && (await compareRestores(folder, await readState(record))) === 'just-restored';
  if (keepsAccounts && !hasGoneBack && !hasSkipped) return { accountChanges: NO_ACCOUNT_CHANGES };
  const applies = isAsked || (choosesArchive && !hasSkipped);
  const base = keepsAccounts ? folder : staging;
  const later = await readLaterChanges(record, base, applies);
  const changes = listChanges(base, later.changes, keepsAccounts);
  return { accountChanges: { outcome: applies ? 'applied' : 'skipped', changes }, later };
}

async function prepareBackupAccounts(stagedAccounts: string, { folder, manifest }: StagingOptions): Promise<void> {
  const accountsFile = join(folder, ACCOUNTS_FILE);
  const now = Date.now();
  await revokeAllCredentials(stagedAccounts, now);
  // Skip the Sync uids that may have been assigned since the backup.
  const lastUidOfFolder = (await isUsableStore(accountsFile)) ? readLastUid(accountsFile) : 0;
  const lastUid = Math.max(readLastUid(stagedAccounts), lastUidOfFolder);
  skipUidsUpTo(stagedAccounts, uidAfterRestore(lastUid, { backupAt: manifest.madeAt, now }));
}

/** Explains why the folder's accounts were replaced. */
function describeReplacement(restoreCase: RestoreCase, folder: string, later: LaterChanges | undefined): string[] {
  const reasons: Partial<Record<RestoreCase, string>> = {
    'unlisted-backup': `this backup is not listed in ${join(folder, BACKUPS_FILE)}`,
    'unusable-accounts': 'they were damaged, created from scratch, or changed by a newer release',
    'undecryptable-accounts': 'no keyring can decrypt all of them',
  };
  const reason = reasons[restoreCase];
  const undone = later?.areApplied
    ? ''
    : ' Sign-ups, account password changes and deletions since the backup are undone.';
  return reason === undefined ? [] : [`The folder's accounts were replaced, because ${reason}.${undone}`];
}

/** Says what comes back with accounts of an earlier time. */
async function describeRollback(later: LaterChanges | undefined, { manifest }: StagingOptions): Promise<string> {
  if (!isOfLocalAccounts(manifest)) return RETIREMENT_ROLLBACK;
  if (later?.areApplied !== true) return SECURITY_ROLLBACK;
  const state = await readState(later.record);
  if (state === undefined || !later.areComplete) return INCOMPLETE_RECORD;
  return `The account changes were last recorded at ${new Date(state.updatedAt).toISOString()}. If this is a copy of the backup folder, or its disk had failed, a password or address that was replaced later works again.`;
}
