/**
 * Implements `picl-idp restore` for a single database: a rescued copy, or one that an earlier restore has replaced.
 * Unlike a backup, such a file keeps its sessions and sync ids, because clients have seen nothing newer. If the server has
 * run since it was saved, user-plan.ts decides what stays of the present Sync database.
 */

import { constants, copyFileSync, existsSync, renameSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { flushToDiskSync } from '../../../platform/files/atomic-file.ts';
import { describeFileError } from '../../../platform/files/file-errors.ts';
import { askYesNo } from '../../../platform/terminal/ask.ts';
import { type Output, progressLine } from '../../../platform/terminal/output.ts';
import { tableLines } from '../../../platform/terminal/table-lines.ts';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import { toSyncTime } from '../../../services/syncstorage/times.ts';
import { readClosedNotice } from '../../../storage/sql/dialect/sqlite.ts';
import {
  findRescuedCopies,
  parseCopyPath,
  type RescuedCopy,
  setAsidePath,
} from '../../../storage/sqlite/rescued-copies.ts';
import {
  ACCOUNTS_FILE,
  DATABASES,
  isLink,
  RECORDS_FILE,
  realPathOf,
  SIDE_FILE_SUFFIXES,
} from '../../data-folder/layout.ts';
import { assertWritable, findServiceOwner, makeFolder, setOwner } from '../../data-folder/ownership.ts';
import { newReplacedFolderName, replaceData, startStaging } from '../../data-folder/replacing.ts';
import { adviseOnCopies } from '../../data-folder/rescued-copies.ts';
import { markDatesStale } from '../../data-folder/stale-dates.ts';
import { checkFreeSpace } from '../archive/disk.ts';
import { stageRestoreId } from '../changes/restore-id.ts';
import { decryptAccounts, isUsableStore } from '../contents/accounts.ts';
import { hasLog, immutableUri } from '../contents/databases.ts';
import {
  copyDatabase,
  type DatabaseSummary,
  inspectDatabase,
  isOtherServersRecords,
} from '../contents/inspect-database.ts';
import { readFolderKeyring } from '../contents/keyrings.ts';
import { usesMysql } from '../contents/mysql.ts';
import { KEYRING } from '../contents/secret-files.ts';
import { readServerId } from '../contents/server.ts';
import { EMPTY_USER_INDEX, readFolderUserIndex } from '../contents/user-index.ts';
import { type Progress, TaskEnded } from '../tasks/run-task.ts';
import { findChangeRecord, readLaterChanges } from './find-record.ts';
import { withLockedStaging } from './folder-lock.ts';
import { checkSpaceForMounted } from './install.ts';
import { erasePasswordHistory, hasPasswordHistory, readOffSwitches } from './password-history.ts';
import { findRevertedAddresses, judgePeople, type RevertedAddress } from './people.ts';
import {
  formatCopyPlan,
  formatLines,
  formatRevertedAddresses,
  type Plan,
  type PlanSummary,
  summarizePlan,
} from './plan-report.ts';
import { outlastsCopy, type PresentRecords, withPresentRecords } from './present-records.ts';
import { recordsTasks } from './records.ts';
import { describeReplaced, formatDryRun } from './restore-report.ts';
import { choosePasswords, type PasswordChoice, type PasswordOptions } from './saved-passwords.ts';

const REPLACED_FOLDER_PATTERN = /before-restore-\d+$/;

interface CopyOptions extends PasswordOptions {
  readonly data: string;
  readonly json: boolean;
  readonly yes?: boolean | undefined;
  readonly setAside?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
}

interface Choice {
  readonly folder: string;
  /** The database's name in the data folder. */
  readonly name: string;
  readonly copy: DatabaseSummary;
  readonly present: DatabaseSummary;
  /** Set if the copy is one that the start reports. */
  readonly reported: RescuedCopy | undefined;
}

interface Outcome {
  /** The copy's new path. */
  readonly setAside: string | null;
  /** The folder that holds the replaced files. */
  readonly replaced: string | null;
  readonly plan?: PlanSummary | undefined;
  readonly revertedAddresses?: readonly RevertedAddress[];
  readonly warning?: string | undefined;
}

const UNCHANGED: Outcome = { setAside: null, replaced: null };

export function isDatabaseCopy(path: string): boolean {
  const isReplaced = DATABASES.includes(basename(path)) && REPLACED_FOLDER_PATTERN.test(dirname(resolve(path)));
  return isReplaced || parseCopyPath(path) !== undefined;
}

/** Shows both sides, and then installs the copy or sets it aside. */
export async function restoreCopy(path: string, options: CopyOptions, output: Output): Promise<void> {
  process.umask(0o077);
  const folder = resolve(options.data);
  const file = resolve(path);
  const { dryRun = false } = options;
  if (!existsSync(file)) throw new Error(`${file} does not exist: start the server, which names each rescued copy`);
  if (!existsSync(folder)) throw new Error(`${folder} does not exist: specify the data folder with --data`);
  const decide = async () => {
    const staging = startStaging(folder);
    const stagingOptions = { staging, dryRun, passwords: choosePasswords(options), progress: progressLine(options) };
    const choice = await compare(file, folder, stagingOptions);
    const announce = (text: string) => (options.json ? output.error(text) : output.log(text));
    announce(formatSides(choice));
    const confirm: Confirm = async (question, consequence) => {
      if (consequence !== undefined) announce(consequence);
      if (dryRun) return false;
      if (process.stdin.isTTY && options.yes !== true && !(await askYesNo(question)))
        throw new Error('nothing was changed');
      return true;
    };
    const outcome = options.setAside
      ? await setCopyAside(choice, confirm)
      : await install(choice, stagingOptions, confirm);
    return { ...choice, ...outcome };
  };
  const result = await withLockedStaging({ folder, dryRun }, decide);
  const refusal = dryRun ? undefined : adviseOnCopies(folder).refusal;
  const warnings = [result.warning, refusal].filter((warning) => warning !== undefined);
  const { name, copy, present, setAside, replaced, plan = null, revertedAddresses = [] } = result;
  const details = { setAside, replaced, warnings, plan, revertedAddresses, dryRun };
  if (options.json) output.log(JSON.stringify({ data: folder, database: name, copy, present, ...details }));
  else for (const line of dryRun ? formatDryRun([]) : [...formatOutcome(result), ...warnings]) output.log(line);
}

async function compare(file: string, folder: string, { staging, progress }: StagingOptions): Promise<Choice> {
  const databaseName = parseCopyPath(file)?.databaseName ?? basename(file);
  const findCopy = (name: string) =>
    findRescuedCopies(join(folder, name)).find(({ path }) => realPathOf(path) === realPathOf(file));
  // The copy of a linked database is named after the link's target.
  const name = DATABASES.find(findCopy) ?? DATABASES.find((known) => known === databaseName);
  if (name === undefined)
    throw new Error(`${file} is not a copy of ${DATABASES.join(' or ')} in ${folder}: check the name and --data`);
  const options = { name, scratch: realPathOf(join(staging, name)), progress };
  const incomplete = { file, users: null, lastWriteAt: null, problem: 'it was not written completely' };
  const copy = parseCopyPath(file)?.isComplete === false ? incomplete : await inspectDatabase(file, options);
  const present = await inspectDatabase(join(folder, name), options);
  const found = findCopy(name);
  return { folder, name, copy, present, reported: found?.state === 'set-aside' ? undefined : found };
}

/** Prints the consequence, and asks. @returns false in a dry run. @throws Error if the operator declines */
type Confirm = (question: string, consequence?: string) => Promise<boolean>;

async function setCopyAside({ folder, name, copy, reported }: Choice, confirm: Confirm): Promise<Outcome> {
  if (reported === undefined)
    throw new Error(`${copy.file} need not be set aside, because a server on ${folder} ignores it: check --data`);
  const target = setAsidePath(reported);
  if (existsSync(target)) throw new Error(`${target} exists and will not be overwritten: move it to another folder`);
  if (!(await confirm('Set the copy aside, and keep the present database?'))) return UNCHANGED;
  const warning = reported.state === 'pending' ? await keepUntouchedCopy(folder, name) : undefined;
  renameSync(reported.path, target);
  flushToDiskSync(dirname(target));
  return { setAside: target, replaced: null, warning };
}

/**
 * The server moves aside a log that it knows as its own. Any other log may or may not belong to the present database,
 * and the next start applies it for good.
 * @returns a warning if there is such a log
 */
async function keepUntouchedCopy(folder: string, name: string): Promise<string | undefined> {
  const file = realPathOf(join(folder, name));
  if (!existsSync(file) || !hasLog(file)) return undefined;
  const warning = `Warning: the next start applies ${file}-wal to ${file}. If the two did not arrive together, first move that log and ${file}-shm to another folder.`;
  const suffixes = ['', ...SIDE_FILE_SUFFIXES].filter((suffix) => existsSync(file + suffix) && !isLink(file + suffix));
  const aside = join(folder, newReplacedFolderName(folder));
  const owner = findServiceOwner(folder);
  try {
    // Root must not follow a link to a file that the service's user could not get otherwise.
    assertWritable(folder, name);
    await checkFreeSpace(folder, statSync(file).size + statSync(`${file}-wal`).size);
    makeFolder(aside, owner);
    for (const suffix of suffixes) {
      const target = join(aside, name + suffix);
      copyFileSync(file + suffix, target, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE);
      setOwner(owner, target);
      flushToDiskSync(target);
    }
    for (const path of [aside, folder]) flushToDiskSync(path);
    return `${warning} An untouched copy of both is in ${aside}.`;
  } catch (error) {
    rmSync(aside, { recursive: true, force: true });
    return `${warning} Copy both to another disk before you start the server, because no copy could be kept here: ${describeFileError(error, file)}.`;
  }
}

interface StagingOptions {
  readonly staging: string;
  readonly dryRun: boolean;
  readonly passwords: PasswordChoice;
  readonly progress: Progress;
}

async function install(choice: Choice, options: StagingOptions, confirm: Confirm): Promise<Outcome> {
  const { staging, progress } = options;
  const { folder, name, copy, reported } = choice;
  const staged = realPathOf(join(staging, name));
  const refusal = (reason: string) => new Error(`${copy.file} cannot be restored: ${reason}`);
  if (copy.problem !== null)
    throw refusal(`${copy.problem}. Restore a backup instead, or keep the present database with --set-aside`);
  // No server has accepted a write since a pending copy was saved, so it has every erasure and deletion.
  const isOutdated = name === RECORDS_FILE && reported?.state !== 'pending';
  // This may need a temporary copy, so it comes before the staged one takes up space.
  const offSwitches = isOutdated ? await readOffSwitches(join(folder, name), { scratch: staged, progress }) : [];
  await checkFreeSpace(dirname(staged), statSync(copy.file).size);
  await copyDatabase(copy.file, staged, progress);
  const obstacle =
    name === ACCOUNTS_FILE ? await findAccountsObstacle(folder, staged) : findRecordsObstacle(folder, staged);
  if (obstacle !== undefined) throw refusal(obstacle);
  const hadHistory = isOutdated && hasPasswordHistory(staged);
  const merged = isOutdated ? await mergeWithPresent(folder, offSwitches, options) : undefined;
  const plan = merged && summarizePlan(merged, { namesAll: options.dryRun });
  const isHistoryGone = hadHistory && !hasPasswordHistory(staged);
  const revertedAddresses = name === ACCOUNTS_FILE ? await compareAddresses(folder, staging) : [];
  const consequence = merged ? formatCopyPlan(merged, isHistoryGone) : formatAddressPlan(revertedAddresses);
  if (!(await confirm('Move the present database aside, and install the copy?', consequence)))
    return { ...UNCHANGED, plan, revertedAddresses };
  await checkSpaceForMounted(folder, staging);
  markDatesStale(staging);
  if (await countsAsAccepted(choice)) await stageRestoreId(staging);
  const [replaced = null] = replaceData(folder, staging);
  // After a crash before this step, the copy is still reported, and either command is safe to repeat.
  if (reported !== undefined) {
    rmSync(reported.path);
    flushToDiskSync(dirname(reported.path));
  }
  const warning = 'Its password history was erased, because it could bring back versions that users have erased since.';
  return { setAside: null, replaced, plan, revertedAddresses, warning: isHistoryGone ? warning : undefined };
}

/** After the restore of only the Sync database, the next start must still notice accounts that have gone back in time. */
async function countsAsAccepted({ folder, name, copy }: Choice): Promise<boolean> {
  if (name === ACCOUNTS_FILE || usesMysql(folder)) return true;
  const record = await findChangeRecord({ file: copy.file, folder, serverId: await readServerId(folder) });
  if (record === undefined || !(await isUsableStore(join(folder, ACCOUNTS_FILE)))) return true;
  return (await readLaterChanges(record, folder, false)).changes.length === 0;
}

async function compareAddresses(folder: string, staging: string): Promise<readonly RevertedAddress[]> {
  const [backup, present] = await Promise.all([readFolderUserIndex(staging), readFolderUserIndex(folder)]);
  return findRevertedAddresses({ backup, present, keepsAccounts: false });
}

function formatAddressPlan(addresses: readonly RevertedAddress[]): string | undefined {
  return addresses.length === 0 ? undefined : formatLines(formatRevertedAddresses(addresses));
}

/** Plans the restore of a Sync database, and carries the plan out on the staged copy. */
async function mergeWithPresent(
  folder: string,
  offSwitches: readonly string[],
  { staging, passwords, progress }: StagingOptions,
): Promise<Plan> {
  const file = realPathOf(join(staging, RECORDS_FILE));
  const situation = { isFolderNewer: false, isCopy: true, keepsAccounts: true, assignedUids: undefined };
  let isOpened = false;
  const merge = async (present: PresentRecords): Promise<Plan> => {
    isOpened = true;
    const restore = { ...situation, file, present, now: toSyncTime(Date.now()) };
    // Even planning would migrate the copy, which an older release might then refuse.
    const isMerged = outlastsCopy(present, file);
    const tasks = recordsTasks(restore, progress);
    const users = isMerged ? await tasks.plan() : [];
    if (isMerged) await tasks.apply({ users, keepsPasswords: passwords === 'keep' });
    else erasePasswordHistory(file, offSwitches);
    const userIndexes = { backup: EMPTY_USER_INDEX, present: await readFolderUserIndex(folder), keepsAccounts: true };
    return {
      present: present.state,
      isFolderNewer: false,
      passwords,
      people: judgePeople(users, userIndexes),
    };
  };
  return withPresentRecords({ folder, staging, progress }, merge).catch((error: unknown) => {
    // A database that cannot be read or copied must not prevent its replacement.
    if (isOpened || error instanceof TaskEnded) throw error;
    return merge({ state: 'damaged' });
  });
}

/** @returns why the server could not use these accounts in this folder */
async function findAccountsObstacle(folder: string, staged: string): Promise<string | undefined> {
  const notice = readClosedNotice(join(folder, ACCOUNTS_FILE));
  if (notice !== undefined) return notice.trim();
  const keyring = await readFolderKeyring(folder);
  if (keyring === undefined)
    return `${join(folder, KEYRING)} is missing or damaged. Restore a backup first, which has that file, and then this copy`;
  const { count, unopened } = decryptAccounts(immutableUri(staged), keyring);
  if (count === 0 || unopened.size < count) return undefined;
  return `${join(folder, KEYRING)} opens none of its accounts, so it is from another data folder. Keep the present database with --set-aside`;
}

function findRecordsObstacle(folder: string, staged: string): string | undefined {
  if (!isOtherServersRecords(staged, folder)) return undefined;
  return `${join(folder, ACCOUNTS_FILE)} has users of the present Sync data, but none of the copy's, so it is from another server. Keep the present database with --set-aside, or restore that server's accounts first`;
}

function formatSides({ copy, present }: Choice): string {
  const row = (side: string, { file, users, lastWriteAt, problem }: DatabaseSummary) => [
    side,
    String(users ?? '?'),
    lastWriteAt ?? (problem === null ? 'none' : '?'),
    problem === null ? file : `${file} (${problem})`,
  ];
  const rows = [row('copy', copy), row('present', present)];
  return escapeForTerminal(tableLines(['side', 'users', 'last write', 'file'], rows).join('\n'));
}

function formatOutcome({ name, copy, present, setAside, replaced }: Choice & Outcome): readonly string[] {
  if (setAside !== null) {
    const undo = copy.problem === null ? ', which `picl-idp restore` still accepts' : '';
    return [`${present.file} was left as it is. The copy is now ${setAside}${undo}.`];
  }
  const lines = [`${present.file} is now the copy. No session was revoked.`];
  if (replaced === null) return lines;
  lines.push(describeReplaced(replaced));
  if ((present.lastWriteAt ?? '') > (copy.lastWriteAt ?? ''))
    lines.push(
      `Warning: the replaced database has a later write than the copy. To go back, restore ${join(replaced, name)} before you start the server.`,
    );
  return lines;
}
