/**
 * Implements `picl-idp restore FILE --user ADDRESS`. It copies the present databases into the staging folder, changes
 * one user in them, and installs them as any restore does: atomically, and keeping the replaced files.
 */

import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { confirmOrRefuse } from '../../../platform/terminal/ask.ts';
import type { Output } from '../../../platform/terminal/output.ts';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import { openRecords } from '../../../services/syncstorage/sqlite/database.ts';
import { ACCOUNTS_FILE, DATABASES, RECORDS_FILE, realPathOf } from '../../data-folder/layout.ts';
import { replaceData, unstage } from '../../data-folder/replacing.ts';
import { adviseOnCopies } from '../../data-folder/rescued-copies.ts';
import { checkFreeSpace } from '../archive/disk.ts';
import { stageRestoreId } from '../changes/restore-id.ts';
import { withSqlite } from '../contents/accounts.ts';
import { copyDatabase } from '../contents/inspect-database.ts';
import { findChangeRecord, showsGoingBack } from '../restore/find-record.ts';
import {
  announce,
  checkSpaceForMounted,
  type RestoreContext,
  type RestoreOptions,
  readDescription,
  type UnpackedBackup,
} from '../restore/install.ts';
import { createRestoreContext, lockAndRestore } from '../restore/restore.ts';
import { describeBackup } from '../restore/restore-report.ts';
import { runTask } from '../tasks/run-task.ts';
import { assignUids, writeAccount } from './account.ts';
import { refusal } from './find-user.ts';
import { describePlan, type Prepared, prepare } from './prepare.ts';
import { accountWarnings, formatUserPlan, formatUserReport, type OneUserResult } from './report.ts';
import { recordsPaths, removeDatabase } from './staged-files.ts';
import { INSERT_TASK } from './storages.ts';

interface UserOptions extends RestoreOptions {
  /** An email address, or an account's uid. */
  readonly user: string;
}

export async function restoreUser(path: string, options: UserOptions, output: Output): Promise<void> {
  const context = createRestoreContext(path, options, output);
  if (!existsSync(context.folder)) throw refusal(`${context.folder} does not exist: name the data folder with --data`);
  const result = await lockAndRestore(path, context, (unpacked) => installUser(options.user, unpacked, context));
  const { replaced, ...fields } = result;
  const json = { data: context.folder, ...fields, replaced: replaced[0] ?? null, allReplaced: replaced };
  for (const line of options.json ? [JSON.stringify(json)] : formatUserReport(result)) output.log(line);
}

async function installUser(name: string, unpacked: UnpackedBackup, context: RestoreContext): Promise<OneUserResult> {
  const { staging } = unpacked;
  const { folder, dryRun = false } = context;
  const description = await readDescription(unpacked);
  announce(describeBackup(description), context);
  if (await showsGoingBack(await findChangeRecord({ ...description, folder }), folder))
    throw refusal(`${folder} has gone back in time: first restore from the backup folder, with or without --accept`);
  const prepared = await prepare(name, unpacked, context);
  const plan = describePlan(prepared, context);
  announce(formatUserPlan(plan), context);
  const warnings = [...accountWarnings(plan)];
  if (dryRun) return { ...description, ...plan, warnings, dryRun, replaced: [] };

  const replacesAccount = plan.account === 'reset' || plan.account === 'damaged';
  if (context.yes !== true && (replacesAccount || plan.storages.some(({ replacesData }) => replacesData))) {
    const question = `Replace the present ${replacesAccount ? 'account and ' : ''}Sync data of ${plan.user}?`;
    await confirmOrRefuse(escapeForTerminal(question), 'nothing was restored');
  }
  for (const entry of readdirSync(staging).filter((one) => !DATABASES.some((database) => one.startsWith(database))))
    rmSync(join(staging, entry), { recursive: true });
  await stageRecords(prepared, await stageAccounts(prepared, staging), staging, context);
  await checkSpaceForMounted(folder, staging);
  // The change record has the account's row, but not its Sync uids.
  await stageRestoreId(staging, { abandonsBackups: true });
  const replaced = replaceData(folder, staging);
  const startRefusal = adviseOnCopies(folder).refusal;
  if (startRefusal !== undefined) warnings.push(startRefusal);
  return { ...description, ...plan, warnings, dryRun, replaced };
}

/** @returns the new Sync uids, by owner */
async function stageAccounts(prepared: Prepared, staging: string): Promise<ReadonlyMap<string, number>> {
  const { user, moves, accountRow, present, minUid } = prepared;
  if (accountRow === undefined && moves.every(({ reusesCurrent }) => reusesCurrent)) {
    unstage(staging, ACCOUNTS_FILE);
    return new Map();
  }
  return withSqlite(realPathOf(join(staging, ACCOUNTS_FILE)), async (connection) => {
    if (accountRow !== undefined) await writeAccount(connection.database, accountRow, user);
    return assignUids(connection, user, { moves, account: accountRow, node: present.addresses.at(-1), minUid });
  });
}

async function stageRecords(
  { user, moves, plans, accountRow }: Prepared,
  newUids: ReadonlyMap<string, number>,
  staging: string,
  { folder, progress }: RestoreContext,
): Promise<void> {
  const { staged, extract, presentExtract } = recordsPaths(staging);
  const file = join(folder, RECORDS_FILE);
  // The backup's database makes room for the copy.
  for (const path of [staged, presentExtract]) removeDatabase(path);
  if (!existsSync(file)) return;
  if (moves.length === 0) openRecords(extract).close();
  // The write-ahead log holds a second copy of the user's data.
  await checkFreeSpace(dirname(staged), statSync(file).size + 2 * statSync(extract).size);
  await copyDatabase(file, staged, progress);
  const targets = moves.map(({ owner, source, current }) => ({
    owner,
    from: source.uid,
    to: newUids.get(owner) ?? current?.uid ?? source.uid,
    chosenAt: plans.find(({ uid }) => uid === source.uid)?.types.chosenAt ?? 0,
  }));
  const revocation = accountRow && { uids: user.present.rows.map(({ uid }) => uid), generation: accountRow.generation };
  const options = { phase: "inserting the user's data", files: [staged], progress };
  await runTask(INSERT_TASK, { file: staged, extract, targets, revocation }, options);
  removeDatabase(extract);
}
