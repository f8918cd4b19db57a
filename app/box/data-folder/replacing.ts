/**
 * Atomically replaces the files of a data folder for `picl-idp restore`, even if the process is killed.
 *
 * The new files are staged in `restore.PID`. Renaming that folder to `restore.ready` commits the restore. The files are
 * then installed by idempotent steps, so the next server start or restore can complete an interrupted restore. The old
 * files are moved aside rather than deleted.
 *
 * Symlinks and mounts are preserved, because each file is installed at its real path. A symlinked database is staged in
 * an external folder next to its target, on the disk that has space for it, and is linked from the main staging folder.
 *
 * All operations are synchronous, so that a signal handler never runs between two steps.
 */

import {
  chmodSync,
  chownSync,
  closeSync,
  constants,
  copyFileSync,
  existsSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { flushToDiskSync, replaceFileSync } from '../../platform/files/atomic-file.ts';
import { isRoot } from '../../platform/files/file-owner.ts';
import { DATABASES, isLink, realPathOf, replacementMethod, SIDE_FILE_SUFFIXES } from './layout.ts';
import { assertWritable, findServiceOwner, isReadOnly, makeFolder, type Owner, setOwner } from './ownership.ts';

/**
 * The name of a marker file. It signals to the next start that the storage service's secret came from a backup and must
 * be replaced, because the secret may have been revoked since.
 */
export const OLD_NODE_SECRETS_MARKER = 'old-node-secrets';
const STAGING_FOLDER_PATTERN = /^restore\.\d+$/;
const READY_FOLDER = 'restore.ready';
const REPLACED_FOLDER = 'replaced';
const COPY_BUFFER_BYTES = 1_048_576;

/** Whether a committed restore is unfinished, in which case the folder has a mix of old and restored files. */
export function isRestoreInterrupted(folder: string): boolean {
  return existsSync(join(folder, READY_FOLDER));
}

/** Creates the folder in which this process stages a restore. The caller has locked the data folder. */
export function startStaging(folder: string): string {
  const owner = findServiceOwner(folder);
  const staging = join(folder, `restore.${process.pid}`);
  makeFolder(staging, owner);
  for (const name of linkedDatabases(folder)) {
    const externalStaging = externalStagingPath(folder, name);
    makeFolder(externalStaging, owner);
    flushToDiskSync(dirname(externalStaging));
    symlinkSync(join(externalStaging, name), join(staging, name));
  }
  return staging;
}

/** Removes a file from the staged restore, so that the data folder keeps its current version. */
export function unstage(staging: string, name: string): void {
  rmSync(realPathOf(join(staging, name)), { force: true });
  rmSync(join(staging, name), { force: true });
}

/** Removes uncommitted staging folders, which contain copies of keys. */
export function discardStaging(folder: string): void {
  const staged = readdirSync(folder).filter((name) => STAGING_FOLDER_PATTERN.test(name));
  const externalStagingFolders = isRestoreInterrupted(folder)
    ? []
    : linkedDatabases(folder).map((name) => externalStagingPath(folder, name));
  for (const path of [...externalStagingFolders, ...staged.map((name) => join(folder, name))])
    rmSync(path, { recursive: true, force: true });
}

/**
 * Commits a staged restore and installs its files.
 * @returns the folders that hold the replaced files
 */
export function replaceData(folder: string, staging: string): readonly string[] {
  const owner = findServiceOwner(folder);
  // If the backup lacks a symlinked database, its staging link dangles and must be removed.
  for (const name of DATABASES) if (!existsSync(join(staging, name))) unstage(staging, name);
  for (const name of stagedFiles(staging)) {
    const source = realPathOf(join(staging, name));
    const destination = realPathOf(join(folder, name));
    if (isReadOnly(folder, name))
      throw new Error(
        `${destination} must be replaced, but the service cannot write to it: make it writable. Nothing was changed`,
      );
    if (existsSync(`${source}-wal`)) throw new Error(`${source} is still open. Nothing was changed`);
    // Only secrets are in a subfolder.
    const isSecret = name.includes('/');
    setOwner(ownerOfReplacement(destination, owner), source, { isSecret });
    // Create the folders before the commit. If root's restore is interrupted, the service completes it, and may lack
    // the permissions to create them.
    const aside = dirname(replacedFilePath(staging, name));
    for (const parent of [aside, dirname(destination)]) makeFolder(parent, owner);
    for (const path of [source, dirname(source), dirname(aside)]) flushToDiskSync(path);
  }
  flushToDiskSync(staging);
  renameSync(staging, join(folder, READY_FOLDER));
  flushToDiskSync(folder);
  return installAll(folder);
}

/** Completes a restore that was committed, and discards any that was not. The caller has locked the folder. */
export function completeRestore(folder: string): readonly string[] {
  discardStaging(folder);
  return isRestoreInterrupted(folder) ? installAll(folder) : [];
}

/** Returns a name for replaced files that the data folder does not have yet, even if the clock has not advanced. */
export function newReplacedFolderName(folder: string): string {
  for (let time = Date.now(); ; time += 1) {
    const name = `before-restore-${time}`;
    if (!existsSync(join(folder, name))) return name;
  }
}

function installAll(folder: string): readonly string[] {
  const readyFolder = join(folder, READY_FOLDER);
  const suffix = newReplacedFolderName(folder);
  const externalReplacedFolders: string[] = [];
  try {
    for (const name of stagedFiles(readyFolder)) {
      const staged = join(readyFolder, name);
      const source = realPathOf(staged);
      const destination = realPathOf(join(folder, name));
      if (!existsSync(dirname(source))) throw new Error(`${dirname(source)} is missing: mount its volume`);
      if (existsSync(source)) {
        // Check the paths again, because root may be completing a restore that the service's less privileged user
        // staged.
        for (const path of [name, join(READY_FOLDER, name)]) assertWritable(folder, path);
        install({ source, destination, aside: replacedFilePath(readyFolder, name) });
      }
      if (!isLink(staged)) continue;
      externalReplacedFolders.push(...preserveReplacedFiles(dirname(source), `${destination}.${suffix}`));
      rmSync(staged);
      flushToDiskSync(readyFolder);
    }
    const localReplacedFolders = preserveReplacedFiles(readyFolder, join(folder, suffix));
    rmSync(readyFolder, { recursive: true });
    flushToDiskSync(folder);
    discardStaging(folder);
    return [...localReplacedFolders, ...externalReplacedFolders];
  } catch (cause) {
    const hint = 'the next start or restore continues it once the cause is fixed';
    throw new Error(`the restore into ${folder} is incomplete, and ${hint}`, { cause });
  }
}

/** Moves the old file and its SQLite auxiliary files to `aside`, then moves the new file into place. */
function install({ source, destination, aside }: Record<'source' | 'destination' | 'aside', string>): void {
  for (const parent of [dirname(aside), dirname(destination)]) makeFolder(parent, undefined);
  const isInPlace = replacementMethod(destination) === 'overwrite';
  // Auxiliary files are moved aside before the old file. So if the old file is already at `aside`, an interrupted
  // attempt has saved all old files, and any auxiliary file still at the destination can be deleted.
  const isAlreadyMovedAside = existsSync(aside);
  for (const suffix of SIDE_FILE_SUFFIXES) {
    if (!existsSync(destination + suffix)) continue;
    if (isAlreadyMovedAside) rmSync(destination + suffix);
    else move(destination + suffix, aside + suffix);
  }
  if (!isAlreadyMovedAside && existsSync(destination)) {
    if (isInPlace) copyAtomically(destination, aside);
    else move(destination, aside);
  }
  // The old write-ahead log must be gone from the disk before the new database appears.
  flushToDiskSync(dirname(destination));
  if (isInPlace) moveInPlace(source, destination);
  else move(source, destination);
}

/** A durable rename that also works between file systems. */
function move(from: string, to: string): void {
  try {
    renameSync(from, to);
    flushToDiskSync(dirname(to));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    copyAtomically(from, to);
    rmSync(from);
  }
  flushToDiskSync(dirname(from));
}

function copyAtomically(from: string, to: string): void {
  const { uid, gid, mode } = statSync(from);
  const createCopy = (temporary: string) => {
    copyFileSync(from, temporary, constants.COPYFILE_EXCL);
    if (isRoot()) chownSync(temporary, uid, gid);
    chmodSync(temporary, mode & 0o660);
  };
  replaceFileSync(to, createCopy, '.restore.new');
}

/** Overwrites a file that cannot be renamed. The source stays until the copy is durable, so an interrupted copy is repeated. */
function moveInPlace(from: string, to: string): void {
  const buffer = Buffer.allocUnsafe(COPY_BUFFER_BYTES);
  const source = openSync(from, 'r');
  const destination = openSync(to, 'r+');
  try {
    for (let bytes = readSync(source, buffer); bytes > 0; bytes = readSync(source, buffer))
      writeFileSync(destination, buffer.subarray(0, bytes));
    ftruncateSync(destination, statSync(from).size);
    fsyncSync(destination);
  } finally {
    closeSync(source);
    closeSync(destination);
  }
  rmSync(from);
  flushToDiskSync(dirname(from));
}

/** Moves the folder of replaced files out of the staging folder, unless it is empty. @returns its new path, if any */
function preserveReplacedFiles(staging: string, destination: string): readonly string[] {
  const replaced = join(staging, REPLACED_FOLDER);
  if (!existsSync(replaced) || listFilesRecursively(replaced).length === 0) return [];
  move(replaced, destination);
  return [destination];
}

/**
 * Lists the files to install. SQLite's auxiliary files are excluded, because release 0.2.0 could
 * stage an empty write-ahead log without its database.
 */
function stagedFiles(staging: string): readonly string[] {
  const sideFiles = DATABASES.flatMap((name) => SIDE_FILE_SUFFIXES.map((suffix) => name + suffix));
  return listFilesRecursively(staging).filter(
    (name) => !name.startsWith(`${REPLACED_FOLDER}/`) && !sideFiles.includes(name),
  );
}

function listFilesRecursively(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .sort();
}

/** Returns the path to which the old version of a staged file is moved. */
function replacedFilePath(staging: string, name: string): string {
  const staged = join(staging, name);
  return join(isLink(staged) ? dirname(readlinkSync(staged)) : staging, REPLACED_FOLDER, name);
}

function ownerOfReplacement(destination: string, owner: Owner | undefined): Owner | undefined {
  const oldStats = statSync(destination, { throwIfNoEntry: false });
  if (!isRoot() || oldStats === undefined || oldStats.uid === 0) return owner;
  return { uid: oldStats.uid, gid: oldStats.gid, usesGroupAccess: false };
}

function linkedDatabases(folder: string): readonly string[] {
  return DATABASES.filter((name) => isLink(join(folder, name)));
}

function externalStagingPath(folder: string, name: string): string {
  return `${realPathOf(join(folder, name))}.restoring`;
}
