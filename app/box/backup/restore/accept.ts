/** Implements `picl-idp restore BACKUP_FOLDER --accept`, after which a server starts with the data folder that it has. */

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { PASSWORD_ADVICE_FOR_OPERATORS } from '../../../platform/firefox/password-advice.ts';
import { confirmOrRefuse } from '../../../platform/terminal/ask.ts';
import type { Output } from '../../../platform/terminal/output.ts';
import { toSyncTime } from '../../../services/syncstorage/times.ts';
import { ACCOUNTS_FILE, RECORDS_FILE } from '../../data-folder/layout.ts';
import { findServiceOwner, makeFolder } from '../../data-folder/ownership.ts';
import { replaceData, startStaging } from '../../data-folder/replacing.ts';
import { explainUnreadable } from '../archive/streams.ts';
import { applyChanges } from '../changes/apply-changes.ts';
import { formatChanges, type ListedChange, listChanges } from '../changes/change-list.ts';
import { changeRecordPath } from '../changes/change-record.ts';
import { stageRestoreId } from '../changes/restore-id.ts';
import { hasOtherUsers } from '../changes/start-check.ts';
import { isUsableStore } from '../contents/accounts.ts';
import { usesMysql } from '../contents/mysql.ts';
import { countUsers, readServerId } from '../contents/server.ts';
import { stageNewSigningSecrets, stagePresentAccounts } from './earlier-folder.ts';
import { readLaterChanges, showsGoingBack } from './find-record.ts';
import { withLockedStaging } from './folder-lock.ts';
import { stageHistory } from './history.ts';
import { checkpointDatabases, checkSpaceForMounted } from './install.ts';
import { renewAllSyncIds } from './records.ts';
import { describeReplaced, formatDryRun } from './restore-report.ts';
import { INCOMPLETE_RECORD } from './sqlite-accounts.ts';

interface AcceptOptions {
  readonly data: string;
  readonly json: boolean;
  readonly yes?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
}

interface Accepted {
  readonly state: 'empty' | 'gone-back';
  readonly changes: readonly ListedChange[];
  readonly warnings: readonly string[];
}

export async function acceptFolder(path: string, options: AcceptOptions, output: Output): Promise<void> {
  process.umask(0o077);
  const folder = resolve(options.data);
  const backupFolder = resolve(path);
  const { dryRun = false } = options;
  const accept = async () => {
    await checkpointDatabases(folder, dryRun);
    const staging = startStaging(folder);
    const accepted = await stage(folder, backupFolder, staging);
    if (dryRun) return { ...accepted, replaced: [] };
    if (accepted.warnings.includes(INCOMPLETE_RECORD) && options.yes !== true) {
      const question = `The recorded changes do not reach back to ${folder}, so replaced passwords and deleted accounts can work again. A restore, without --accept, avoids that. Accept it anyway?`;
      await confirmOrRefuse(question, 'nothing was changed');
    }
    await checkSpaceForMounted(folder, staging);
    // This precedes the commit, because repeating it after a crash does no harm.
    const records = join(folder, RECORDS_FILE);
    if (accepted.state === 'gone-back' && existsSync(records)) renewAllSyncIds(records, toSyncTime(Date.now()));
    await stageRestoreId(staging);
    return { ...accepted, replaced: replaceData(folder, staging) };
  };
  const { state, changes, warnings, replaced } = await withLockedStaging({ folder, dryRun }, accept);

  const accountChanges = { outcome: 'applied', changes } as const;
  if (options.json)
    return output.log(JSON.stringify({ data: folder, state, accountChanges, warnings, allReplaced: replaced, dryRun }));
  const ending =
    state === 'empty'
      ? [`${folder} is accepted. The server starts without users, and leaves the backups alone.`]
      : [
          ...warnings,
          PASSWORD_ADVICE_FOR_OPERATORS,
          ...replaced.map(describeReplaced),
          `${folder} is accepted. Devices upload their data again once the server runs.`,
        ];
  for (const line of [...formatChanges(accountChanges), ...(dryRun ? formatDryRun(warnings) : ending)])
    output.log(line);
}

/** @throws Error if the backup folder shows nothing, because accepting the wrong one would skip the recorded changes */
async function stage(folder: string, backupFolder: string, staging: string): Promise<Accepted> {
  const explain = (error: unknown) => Promise.reject(explainUnreadable(error, backupFolder, 'restore'));
  const accountsFile = join(folder, ACCOUNTS_FILE);
  const hasAccounts = existsSync(accountsFile) && !usesMysql(folder);
  if (hasAccounts && !(await isUsableStore(accountsFile)))
    throw new Error(`${folder} cannot be accepted, because its accounts are damaged: restore a backup`);
  const serverId = await readServerId(folder);
  const record = serverId === undefined ? undefined : changeRecordPath(backupFolder, serverId);
  if (record === undefined || !(await showsGoingBack(record, folder).catch(explain))) {
    const hasUsers = hasAccounts && (await countUsers(folder)) > 0;
    if (hasUsers || !(await hasOtherUsers(folder, backupFolder).catch(explain)))
      throw new Error(
        `there is nothing to accept: ${backupFolder} does not show that ${folder} is empty or has gone back in time`,
      );
    await stageHistory({ staging, folder, isAnotherServer: false });
    return { state: 'empty', changes: [], warnings: [] };
  }

  makeFolder(join(staging, 'secrets'), findServiceOwner(folder));
  await stageNewSigningSecrets(folder, staging);
  if (!hasAccounts) return { state: 'gone-back', changes: [], warnings: [] };
  const later = await readLaterChanges(record, folder, true);
  const warnings = [...(await stagePresentAccounts(staging, folder, later))];
  if (!later.areComplete) warnings.push(INCOMPLETE_RECORD);
  await applyChanges(staging, folder, later);
  return { state: 'gone-back', changes: listChanges(folder, later.changes, true), warnings };
}
