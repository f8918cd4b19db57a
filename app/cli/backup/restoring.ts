/**
 * Implements `picl-idp restore` for a box (the single-host deployment). The backup is unpacked into a staging folder,
 * validated, and then installed atomically in the data folder.
 */

import { existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { unpackInto } from '../../box/archive/archive.ts';
import { checkFreeSpace, explainFullDisk } from '../../box/archive/disk.ts';
import { isBackupRecorded } from '../../box/archive/listing.ts';
import {
  ACCOUNTS_NOT_KEPT,
  type BackupManifest,
  BackupRefused,
  isOfLocalAccounts,
  PLAIN_FOLDERS,
} from '../../box/archive/manifest.ts';
import {
  ACCOUNTS_FILE,
  DATABASES,
  isLink,
  LOCKS,
  realPathOf,
  refuseBrokenLink,
  replacementMethod,
} from '../../box/data-folder/layout.ts';
import { findServiceOwner, makeFolder, setOwner } from '../../box/data-folder/ownership.ts';
import { completeRestore, discardStaging, replaceData, startStaging } from '../../box/data-folder/replacing.ts';
import { adviseOnCopies } from '../../box/data-folder/rescued-copies.ts';
import { escapeForTerminal } from '../../platform/terminal-text.ts';
import { LockHeld, lockForWriting, readClosedNotice } from '../../storage/sql/dialect/sqlite.ts';
import { askYesNo } from '../ask.ts';
import { type Output, progressLine } from '../options.ts';
import { isUsableStore } from './accounts.ts';
import { checkCopy, checkDatabases, failuresOf } from './checking.ts';
import { chooseArchive, type Inspection } from './choosing.ts';
import { checkpointDatabase } from './databases.ts';
import { withCleanup } from './files.ts';
import { usesMysql } from './mysql.ts';
import { createProgressReporter } from './progress.ts';
import {
  type BackupDescription,
  describeBackup,
  describeServer,
  formatReport,
  type RestoreResult,
} from './restore-report.ts';
import { isS3Url } from './s3.ts';
import { type PasswordOptions, stagePasswords } from './saved-passwords.ts';
import { SIGNING_KEYS } from './secrets.ts';
import { countUsers, isSameServer, readServerId, readServerUrl } from './server.ts';
import { prepareStaging } from './staging.ts';
import { type ArchiveSource, openSource, PIPE } from './streams.ts';

interface RestoreOptions extends PasswordOptions {
  readonly data: string;
  readonly json: boolean;
  readonly mysql?: string | undefined;
  /** Fails instead of installing the backup's accounts. */
  readonly keepAccounts?: boolean | undefined;
}

interface RestoreContext extends RestoreOptions {
  /** The data folder's absolute path. */
  readonly folder: string;
  /** Whether the operator has named a folder of archives. */
  readonly isFolder: boolean;
  readonly output: Output;
}

/** @param path an archive, or a folder of archives */
export async function restore(path: string, options: RestoreOptions, output: Output): Promise<void> {
  process.umask(0o077);
  const folder = resolve(options.data);
  const isFolder = path !== PIPE && !isS3Url(path) && existsSync(path) && statSync(path).isDirectory();
  const context = { ...options, folder, isFolder, output };
  if (!usesMysql(folder)) refuseOtherStore(folder);
  // Open a named archive first, so that a mistyped name creates no data folder.
  let source = isFolder ? undefined : await openSource(path);
  const restored = await withLockedFolder(folder, async () => {
    const replacedEarlier = completeRestore(folder);
    source ??= await openSource(await chooseFromFolder(resolve(path), context));
    const result = await withUnpacked(source, context, (unpacked) => install(unpacked, context));
    return { ...result, replaced: [...result.replaced, ...replacedEarlier] };
  })
    .catch((error: unknown) => {
      if (error instanceof BackupRefused) throw new Error(`${source?.name} cannot be restored`, { cause: error });
      throw explainFullDisk(error, folder);
    })
    .finally(() => source?.stream.destroy());
  const { folder: _, replaced, hasLocalAccounts: _local, ...fields } = restored;
  if (options.json)
    output.log(JSON.stringify({ data: folder, ...fields, replaced: replaced[0] ?? null, allReplaced: replaced }));
  else for (const line of formatReport(restored)) output.log(line);
}

export async function withLockedFolder<Value>(folder: string, step: () => Promise<Value>): Promise<Value> {
  refuseMissingVolumes(folder);
  makeFolder(folder, findServiceOwner(folder));
  const unlock = lockFolder(folder);
  return step().finally(unlock);
}

interface Unpacked {
  /** The archive's name, for messages. */
  readonly file: string;
  readonly staging: string;
  readonly manifest: BackupManifest;
}

/** Unpacks an archive into a staging folder, which is removed afterwards unless `step` has installed it. */
function withUnpacked<Value>(
  source: ArchiveSource,
  { folder, json }: RestoreContext,
  step: (unpacked: Unpacked) => Promise<Value>,
): Promise<Value> {
  const discard = () => discardStaging(folder);
  return withCleanup(discard, async () => {
    const staging = startStaging(folder);
    const progress = progressLine({ json });
    const onBytes = createProgressReporter(progress, { what: 'unpacked', all: source.size });
    let manifest: BackupManifest;
    try {
      manifest = await unpackInto(staging, { source: source.stream, owner: findServiceOwner(folder), onBytes });
      progress.print(`checking ${escapeForTerminal(source.name)}`);
    } finally {
      progress.end();
    }
    return step({ file: source.name, staging, manifest });
  });
}

async function chooseFromFolder(backupFolder: string, context: RestoreContext): Promise<string> {
  const inspect = (file: string) => inspectArchive(file, context);
  const warn = (message: string) => context.output.error(message);
  return chooseArchive(backupFolder, { inspect, warn, currentServerId: await readServerId(context.folder) });
}

/** Makes the checks of `backup --verify`, but in the data folder, because a container's /tmp is memory. */
async function inspectArchive(file: string, context: RestoreContext): Promise<Inspection> {
  return withUnpacked(await openSource(file), context, async ({ staging }) => {
    const failures = failuresOf(await checkCopy(staging, SIGNING_KEYS));
    return { users: await countUsers(staging), state: failures.length === 0 ? 'complete' : 'incomplete' };
  });
}

async function install({ file, staging, manifest }: Unpacked, context: RestoreContext): Promise<RestoreResult> {
  const { folder, json, mysql, keepAccounts, output } = context;
  await checkDatabases(staging);
  const backup: BackupDescription = {
    file,
    // The manifests of older releases lack the id and the number of users.
    serverId: await readServerId(staging),
    serverUrl: manifest.serverUrl,
    madeAt: new Date(manifest.madeAt).toISOString(),
    users: await countUsers(staging),
  };
  if (!json) output.log(describeBackup(backup));
  // Scripts that name a file may expect nothing on stderr.
  else if (context.isFolder || process.stdin.isTTY) output.error(describeBackup(backup));
  for (const name of DATABASES) await checkpointDatabase(join(folder, name));
  // A folder that lists the backup's id is at least as new as the backup. A folder that was replaced with an older copy
  // does not list it.
  const isFolderNewer = await isBackupRecorded(folder, manifest.id);
  const isAnotherServer = !isFolderNewer && !(await isSameServer(folder, staging));
  const stagingOptions = { folder, manifest, mysql, isFolderNewer, isAnotherServer };
  const { passwordSource, ...prepared } = await prepareStaging(staging, stagingOptions);
  const warnings = [...prepared.warnings];
  if (prepared.accounts === 'restored') {
    if (keepAccounts === true) throw new Error(ACCOUNTS_NOT_KEPT);
    if (isAnotherServer) warnings.unshift(...(await confirmReplacement(context)));
  }
  const passwords = await stagePasswords(passwordSource, context);
  warnings.push(...passwords.warnings);
  // This `await` also lets a signal that arrived during the synchronous steps be handled before the commit.
  await checkSpaceForMounted(folder, staging);
  const replaced = replaceData(folder, staging);
  // A rescued copy is usually newer than any backup, so it stays pending.
  const { refusal } = adviseOnCopies(folder);
  if (refusal !== undefined) warnings.push(refusal);
  const { savedPasswords } = passwords;
  const hasLocalAccounts = isOfLocalAccounts(manifest);
  return { folder, ...backup, ...prepared, savedPasswords, warnings, replaced, hasLocalAccounts };
}

/**
 * Asks before another server's backup replaces the folder's users. Scripts have no terminal, and get only a warning.
 * @returns the warning, if the folder has users
 */
async function confirmReplacement({ folder, yes }: RestoreContext): Promise<readonly string[]> {
  const accountsFile = join(folder, ACCOUNTS_FILE);
  if (!existsSync(accountsFile)) return [];
  const users = (await isUsableStore(accountsFile)) ? await countUsers(folder) : 'unknown';
  if (users === 0) return [];
  const server = describeServer({ serverId: await readServerId(folder), serverUrl: await readServerUrl(folder) });
  const owner = `another server: ${server}; users: ${users}`;
  const mustAsk = process.stdin.isTTY && yes !== true;
  if (mustAsk && !(await askYesNo(`${folder} belongs to ${owner}. Replace its users and their data?`)))
    throw new Error('nothing was restored');
  return [`Warning: ${folder} belonged to ${owner}. Its users and their data were replaced.`];
}

/**
 * Fails if a symlink points into a missing folder, which usually means an unmounted volume. If only the target file is
 * missing, the restore recreates it.
 */
function refuseMissingVolumes(folder: string): void {
  for (const path of [folder, ...PLAIN_FOLDERS.map((name) => join(folder, name))]) refuseBrokenLink(path);
  for (const path of DATABASES.map((name) => join(folder, name)))
    if (isLink(path) && !existsSync(dirname(realPathOf(path)))) refuseBrokenLink(path);
}

/** Locks the folder and the accounts database. @throws Error if a box or a dbwriter is using them */
function lockFolder(folder: string): () => void {
  const notice = readClosedNotice(join(folder, ACCOUNTS_FILE));
  const owner = findServiceOwner(folder);
  const unlocks: (() => void)[] = [];
  const unlock = () => {
    for (const release of unlocks) release();
  };
  try {
    for (const path of (notice === undefined ? LOCKS : ['box']).map((name) => join(folder, name))) {
      const isNew = !existsSync(`${path}.writer`);
      unlocks.push(lockForWriting(path));
      if (isNew) setOwner(owner, `${path}.writer`);
    }
  } catch (cause) {
    unlock();
    if (cause instanceof LockHeld) throw new Error(`a box is running on ${folder}: stop it first`, { cause });
    throw new Error(`${folder} cannot be locked: run this as the service's user or with sudo`, { cause });
  }
  return unlock;
}

function refuseOtherStore(folder: string): void {
  const notice = readClosedNotice(join(folder, ACCOUNTS_FILE));
  const advice = 'A restore needs the accounts in SQLite or MySQL; `picl-idp store move` moves them';
  if (notice !== undefined) throw new Error(`${notice.trim()}\n${advice}`);
  if (existsSync(join(folder, 'ring/data')) && !existsSync(join(folder, ACCOUNTS_FILE)))
    throw new Error(
      `${folder} has its accounts in Cassandra. ${advice}. If they have left Cassandra already, rename ${join(folder, 'ring')}`,
    );
}

/**
 * Checks that there is space to keep the old version of each database that is a mount point. Such a file cannot be
 * renamed, so the restore has to copy it aside.
 */
export async function checkSpaceForMounted(folder: string, staging: string): Promise<void> {
  const replaced = DATABASES.filter((name) => existsSync(join(staging, name))).map((name) => join(folder, name));
  const mounted = replaced.filter((file) => replacementMethod(file) === 'overwrite');
  await checkFreeSpace(
    folder,
    mounted.reduce((bytes, file) => bytes + statSync(file).size, 0),
  );
}
