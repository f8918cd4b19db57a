/** Plans the restore of one user. It changes only the staging folder. */

import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { isThunderbirdUser } from '../../../domain/assignments/account-users.ts';
import { checkDecryption } from '../../../services/dbwriter/decryption-check.ts';
import type { AccountRow, Database } from '../../../storage/sql/schema.ts';
import { ACCOUNTS_FILE, DATABASES, RECORDS_FILE, realPathOf } from '../../data-folder/layout.ts';
import { isBackupRecorded } from '../archive/listing.ts';
import { isUsableStore, withSqlite } from '../contents/accounts.ts';
import { checkpointDatabase, copyWithLog, immutableUri } from '../contents/databases.ts';
import { readFolderKeyring } from '../contents/keyrings.ts';
import { usesMysql, withMysql } from '../contents/mysql.ts';
import { KEYRING } from '../contents/secret-files.ts';
import { isSameServer } from '../contents/server.ts';
import { hasAccountsInMysql, readUserList } from '../contents/user-list.ts';
import type { RestoreContext, UnpackedBackup } from '../restore/install.ts';
import { MIGRATE_TASK, withPresentRecords } from '../restore/present-records.ts';
import type { UserPlan } from '../restore/user-plan.ts';
import { runTask } from '../tasks/run-task.ts';
import { rebuildAccount } from './account.ts';
import { type FoundUser, findUser, refusal } from './find-user.ts';
import type { OneUserPlan, StoragePlan } from './report.ts';
import { recordsPaths, removeDatabase } from './staged-files.ts';
import { readStorageFacts, type StorageFacts } from './storage-facts.ts';
import { EXTRACT_TASK } from './storages.ts';
import { chooseUserCase, type StorageMove, type UserCase } from './user-case.ts';

export interface Prepared extends UserCase {
  readonly user: FoundUser;
  /** Set if the account goes back. */
  readonly accountRow: AccountRow | undefined;
  readonly plans: readonly UserPlan[];
  readonly present: StorageFacts;
  readonly minUid: number;
}

const RESTORE_ALL_FIRST = 'First restore without --user';

/** Decides, and extracts the user's data from the backup. */
export async function prepare(
  name: string,
  { staging, manifest }: UnpackedBackup,
  context: RestoreContext,
): Promise<Prepared> {
  const { folder, progress, dryRun, keepAccounts, keepPasswords } = context;
  const isFolderNewer = await isBackupRecorded(folder, manifest.id);
  if (!isFolderNewer && !(await isSameServer(folder, staging)))
    throw refusal(`the backup is not of the server in ${folder}: check the file and --data`);
  const keyring = await readFolderKeyring(folder);
  if (keyring === undefined) throw refusal(`${join(folder, KEYRING)} is missing or damaged. ${RESTORE_ALL_FIRST}`);
  // This also checks that no other process has a database open.
  if (!dryRun) for (const database of DATABASES) await checkpointDatabase(join(folder, database));
  const user = await readUser(name, staging, context);
  const keyrings = { present: keyring, backup: await readFolderKeyring(staging) };

  const { staged, extract, presentExtract } = recordsPaths(staging);
  const hasRecords = existsSync(staged);
  if (hasRecords) await runTask(MIGRATE_TASK, staged, { phase: 'opening the backup', files: [staged], progress });
  const backup = readStorageFacts(hasRecords ? immutableUri(staged) : undefined);
  // A box with only external storage nodes has no Sync database.
  const usableStates = hasRecords ? ['intact'] : ['intact', 'missing'];
  return withPresentRecords({ folder, staging, progress }, async ({ state, uri }) => {
    if (!usableStates.includes(state))
      throw refusal(`${join(folder, RECORDS_FILE)} is missing, damaged or too new. ${RESTORE_ALL_FIRST}`);
    const present = readStorageFacts(uri);
    const { account, moves } = chooseUserCase({
      ...user,
      isDamaged: user.present.account !== undefined && checkDecryption(user.present.account, keyring) !== 'complete',
      isOnMysql: isOnMysql(context),
      hasData: ({ uid, owner }) => backup.hasData(uid) && !backup.hasOtherOwner(uid, owner),
      isWritable: ({ uid, owner, node }) =>
        present.addresses.includes(node ?? '') && !present.hasOtherOwner(uid, owner),
    });
    if (account !== 'kept' && keepAccounts === true) throw refusal('the account must go back: omit --keep-accounts');
    const oldAccount = account === 'kept' ? undefined : user.backup.account;
    const accountRow = oldAccount && rebuildAccount(oldAccount, user, keyrings);
    const decided = {
      user,
      account,
      moves,
      accountRow,
      present,
      minUid: Math.max(backup.lastUid, present.lastUid) + 1,
    };
    if (uri === undefined || moves.length === 0) return { ...decided, plans: [] };

    const paths = { backup: staged, present: uri, extract, presentExtract };
    const extraction = { ...paths, moves, isFolderNewer, keepsPasswords: keepPasswords !== false };
    const phase = "extracting the user's data";
    const plans = await runTask(EXTRACT_TASK, extraction, { phase, files: [staged, uri], progress });
    if (plans.some(({ storage }) => storage !== 'restored'))
      throw refusal("the backup caught this user's first sync unfinished: choose another backup");
    return { ...decided, plans };
  });
}

function isOnMysql({ folder, mysql }: RestoreContext): boolean {
  return mysql !== undefined || usesMysql(folder);
}

/** Leaves a copy of the present SQLite accounts in the staging folder, in place of the backup's. */
async function readUser(name: string, staging: string, context: RestoreContext): Promise<FoundUser> {
  const { folder, mysql } = context;
  const staged = realPathOf(join(staging, ACCOUNTS_FILE));
  const file = join(folder, ACCOUNTS_FILE);
  if (!isOnMysql(context) && !(await isUsableStore(file)))
    throw refusal(`${file} is missing, damaged or too new. ${RESTORE_ALL_FIRST}`);
  const backupFile = `${staged}.backup`;
  const list = hasAccountsInMysql(staging) ? await readUserList(staging) : undefined;
  if (list === undefined) renameSync(staged, backupFile);
  const find = async (present: Database) =>
    list ? findUser(name, list, present) : withSqlite(backupFile, ({ database }) => findUser(name, database, present));
  try {
    if (isOnMysql(context)) return await withMysql(folder, mysql, ({ connection }) => find(connection.database));
    await copyWithLog(file, staged);
    return await withSqlite(staged, ({ database }) => find(database));
  } finally {
    removeDatabase(backupFile);
  }
}

export function describePlan(prepared: Prepared, { keepPasswords }: RestoreContext): OneUserPlan {
  const { user, account, accountRow, moves } = prepared;
  const present = user.present.account?.email;
  const restored = accountRow?.email ?? present;
  return {
    user: restored ?? user.uid,
    uid: user.uid,
    account,
    revertedAddresses: present && restored && present !== restored ? [{ present, restored }] : [],
    storages: moves.map((move) => describeMove(move, prepared, keepPasswords !== false)),
  };
}

function describeMove(move: StorageMove, { plans, present }: Prepared, keepsPasswords: boolean): StoragePlan {
  const { owner, source, current, reusesCurrent, sameKeyUids } = move;
  const { passwords, types } = plans.find(({ uid }) => uid === source.uid) as UserPlan;
  const replacesData = current !== undefined && present.hasData(current.uid);
  const hasOtherKeys = passwords.hasOtherKeys || (replacesData && !reusesCurrent);
  const underSameKeys = passwords.records === 0 ? 'none' : keepsPasswords ? 'kept' : 'discarded';
  const hasHistory = (current === undefined ? sameKeyUids : [current.uid]).some(present.hasHistory);
  return {
    application: isThunderbirdUser(owner) ? 'Thunderbird' : 'Firefox',
    replacesData,
    newerPasswords: underSameKeys,
    hasOtherKeys,
    typesStayOff: types.turnedOff,
    history: !hasHistory ? 'none' : reusesCurrent ? 'kept' : 'lost',
  };
}
