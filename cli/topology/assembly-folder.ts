/** Replaces a CDK cloud assembly directory (`cdk.out`) as a whole, unless a CDK command is using the directory. */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

/** The CDK's write and read lock files. Each contains the holder's process id. */
const WRITE_LOCK_FILE = 'synth.lock';
const LOCK_FILE_PATTERN = /^(synth|read\.\d+\.\d+)\.lock$/;
/** No synth takes this long, so an older temporary directory was left by a killed process. */
const STALE_AFTER_MS = 3_600_000;
/** The subdirectory of the temporary directory that holds the previous assembly during the swap. */
const PREVIOUS_DIR = 'old';

/** A running process holds a lock on the assembly. */
export class AssemblyInUse extends Error {
  override readonly name = 'AssemblyInUse';
}

/**
 * Builds a new assembly next to the existing one and swaps it in. A failure leaves the existing assembly unchanged.
 * @param build writes an assembly into the given directory and returns whether it succeeded.
 * @returns the result of `build`.
 * @throws AssemblyInUse before the build or before the swap.
 */
export function replaceAssembly(output: string, build: (folder: string) => boolean): boolean {
  requireUnlocked(output);
  const folder = resolve(output);
  const tempPrefix = join(dirname(folder), `.${basename(folder)}-`);
  mkdirSync(dirname(folder), { recursive: true });
  // A synth that was killed may have moved the last good assembly away without replacing it.
  for (const tempDir of listTempDirs(tempPrefix))
    if (!isAlive(readWriterPid(join(tempDir, PREVIOUS_DIR)))) restorePrevious(join(tempDir, PREVIOUS_DIR), folder);
  removeStaleTempDirs(tempPrefix);
  const workDir = mkdtempSync(tempPrefix);
  try {
    const newAssemblyDir = join(workDir, 'new');
    if (!build(newAssemblyDir)) return false;
    requireUnlocked(folder);
    if (existsSync(folder)) {
      // This lock stops other CDK commands from reading the directory.
      writeFileSync(join(folder, WRITE_LOCK_FILE), String(process.pid));
      renameSync(folder, join(workDir, PREVIOUS_DIR));
    }
    renameSync(newAssemblyDir, folder);
    return true;
  } finally {
    restorePrevious(join(workDir, PREVIOUS_DIR), folder);
    rmSync(workDir, { recursive: true, force: true });
  }
}

/** Restores the previous assembly unless a new one is in place. */
function restorePrevious(previousDir: string, folder: string): void {
  if (!existsSync(previousDir) || existsSync(folder)) return;
  renameSync(previousDir, folder);
  rmSync(join(folder, WRITE_LOCK_FILE), { force: true });
}

/** @returns the id of the process that moved the assembly aside, or 0 if there is none. */
function readWriterPid(previousDir: string): number {
  const lock = join(previousDir, WRITE_LOCK_FILE);
  return existsSync(lock) ? Number(readFileSync(lock, 'utf8')) : 0;
}

/** Lists the temporary directories of running or killed synths. */
function listTempDirs(tempPrefix: string): readonly string[] {
  const folder = dirname(tempPrefix);
  return readdirSync(folder)
    .filter((name) => name.startsWith(basename(tempPrefix)))
    .map((name) => join(folder, name));
}

function requireUnlocked(folder: string): void {
  const locks = existsSync(folder) ? readdirSync(folder).filter((name) => LOCK_FILE_PATTERN.test(name)) : [];
  const holderPid = locks.map((name) => Number(readFileSync(join(folder, name), 'utf8'))).find(isAlive);
  if (holderPid !== undefined)
    throw new AssemblyInUse(
      `${folder} is in use by a CDK command (process ${holderPid}): try again after it exits, or choose another folder with --output`,
    );
}

/** Whether a local process is running, under any user. */
function isAlive(pid: number): boolean {
  if (!Number.isInteger(pid) || pid <= 0) return false;
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function removeStaleTempDirs(tempPrefix: string): void {
  for (const tempDir of listTempDirs(tempPrefix)) {
    const changedAt = statSync(tempDir, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (Date.now() - changedAt > STALE_AFTER_MS) rmSync(tempDir, { recursive: true, force: true });
  }
}
