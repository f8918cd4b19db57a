/**
 * Builds and caches releases. A release is all of `app/`, bundled into a directory named after the hash of its inputs.
 */

import {
  chmodSync,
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
import { basename, join } from 'node:path';
import { tryGit } from '../git.ts';
import { runningCommands } from '../processes.ts';
import { isInstalled } from '../user-folders.ts';
import { writeReleaseContent } from './bundle.ts';
import { hashReleaseInputs, readPackage } from './inputs.ts';

const ID_CHARACTERS = 12;
const RELEASES_KEPT = 3;
/** No build takes this long, so an older temporary directory was left by a killed process. */
const STALE_AFTER_MS = 3_600_000;
/** The file that records the commit. It is not hashed, because many commits produce the same release. */
const COMMIT_LABEL = 'commit';

export interface Release {
  readonly folder: string;
  /** A prefix of `contentHash`. */
  readonly id: string;
  /** The SHA-256 hex digest of the release inputs. */
  readonly contentHash: string;
}

/**
 * Builds a release unless it is cached. The output is reproducible on any host and path, except for the `commit` file.
 * Concurrent builds are safe, because each release directory appears atomically.
 * @param root the project root.
 * @param releases the cache directory. Only the newest few releases and those in use are kept.
 */
export function buildRelease({ root, releases }: { root: string; releases: string }): Release {
  const contentHash = hashReleaseInputs(root);
  const id = contentHash.slice(0, ID_CHARACTERS);
  const folder = join(releases, `release-${id}`);
  if (!isComplete(folder)) {
    mkdirSync(releases, { recursive: true });
    const building = mkdtempSync(join(releases, 'building-'));
    writeReleaseContent({ root, folder: building, release: id, ...readPackage(root) });
    // `mkdtemp` creates a private directory, but each role's system user must be able to read the release.
    chmodSync(building, 0o755);
    putInPlace(building, folder);
  }
  labelCommit(folder, commitOf(root));
  removeOldReleases(releases, folder);
  return { folder, id, contentHash };
}

/** A build writes `release.json` last, just before it renames the directory into place. */
function isComplete(folder: string): boolean {
  return existsSync(join(folder, 'release.json'));
}

function putInPlace(building: string, folder: string): void {
  if (existsSync(folder) && !isComplete(folder)) discard(folder);
  try {
    renameSync(building, folder);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ENOTEMPTY' && code !== 'EEXIST') throw error;
    // A concurrent build finished first, with identical output.
    rmSync(building, { recursive: true });
  }
}

/** Renames the folder first, so that no process finds a half-deleted release. */
function discard(folder: string): void {
  const removed = mkdtempSync(join(folder, '..', 'removed-'));
  try {
    renameSync(folder, removed);
  } catch (error) {
    // Another process is already removing it.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  rmSync(removed, { recursive: true, force: true });
}

function labelCommit(folder: string, commit: string): void {
  const label = join(folder, COMMIT_LABEL);
  if (existsSync(label) && readFileSync(label, 'utf8') === `${commit}\n`) return;
  const labelling = mkdtempSync(join(folder, '..', 'building-'));
  writeFileSync(join(labelling, COMMIT_LABEL), `${commit}\n`);
  renameSync(join(labelling, COMMIT_LABEL), label);
  rmSync(labelling, { recursive: true });
}

/**
 * Returns the HEAD commit, or `unknown` outside a git repository. An installed npm package also gets `unknown`, because
 * it may be inside an unrelated repository.
 */
function commitOf(root: string): string {
  return (isInstalled(root) ? undefined : tryGit(root, 'rev-parse', 'HEAD')) ?? 'unknown';
}

/**
 * Whether a running process uses the release. Such a release must be kept, because a service restarts its child
 * processes from the release that it started with.
 */
function isInUse(name: string, commands: readonly string[]): boolean {
  return commands.some((command) => command.includes(`${name}/`));
}

function removeOldReleases(releases: string, current: string): void {
  const found = readdirSync(releases)
    // Another process may have removed the entry in the meantime.
    .map((name) => ({ name, changedAt: statSync(join(releases, name), { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .sort((left, right) => right.changedAt - left.changedAt);
  const others = found.filter(({ name }) => name.startsWith('release-') && name !== basename(current));
  const old = others.slice(RELEASES_KEPT - 1);
  const commands = old.length === 0 ? [] : runningCommands();
  for (const { name } of old) if (!isInUse(name, commands)) discard(join(releases, name));
  const tempDirs = found.filter(({ name }) => /^(building|removed)-/.test(name));
  for (const { name, changedAt } of tempDirs)
    if (Date.now() - changedAt > STALE_AFTER_MS) rmSync(join(releases, name), { recursive: true, force: true });
}
