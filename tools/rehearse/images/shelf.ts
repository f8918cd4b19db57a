/** An LRU cache of root file systems. Entries are added atomically, by one process at a time. */

import { execFile, spawn } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  utimesSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';

/** Two images for each of the last four releases, plus their base layers. Each entry uses 200 to 700 MB. */
const KEPT = 12;
/** Longer than another process's build takes on a slow host. */
const LOCK_SECONDS_MAX = 1_800;
/** How long to wait for the lock before printing a notice. */
const SILENT_MS_MAX = 1_000;
const ASIDE = 'aside-';
const HASH = /^[0-9a-f]{64}$/;

/** Returns the path of the root file system for a hash, whether or not it exists. */
export function rootOf(folder: string, hash: string): string {
  return join(folder, hash, 'root');
}

/** Locates `path` in the most recently used root file system that contains it. */
export function latest(folder: string, path: string): string | undefined {
  return byUse(folder)
    .map((place) => join(place, 'root', path))
    .find((one) => existsSync(one));
}

/**
 * Marks an entry as recently used.
 * @returns whether the entry exists.
 */
export function use(folder: string, hash: string): boolean {
  const place = join(folder, hash);
  if (!existsSync(place)) return false;
  const now = new Date();
  utimesSync(place, now, now);
  return true;
}

/** Builds a root file system in a temporary directory, then renames it into place. */
export async function put(folder: string, hash: string, make: (root: string) => Promise<void>): Promise<void> {
  const aside = mkdtempSync(join(folder, ASIDE));
  try {
    await make(join(aside, 'root'));
    renameSync(aside, join(folder, hash));
  } finally {
    await remove(aside);
  }
}

/**
 * Runs `make` under an exclusive lock. Removes partial builds before it, and evicts the least recently used entries
 * after it.
 */
export async function asOnlyMaker(folder: string, make: () => Promise<void>, onWait: () => void): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const unlock = await lock(join(folder, 'lock'), onWait);
  try {
    await Promise.all(globSync(join(folder, `${ASIDE}*`)).map(remove));
    await make();
    const surplus = byUse(folder).slice(KEPT);
    await Promise.all((surplus.length === 0 ? [] : surplus.filter(isUnmounted())).map(remove));
  } finally {
    unlock();
  }
}

/**
 * Takes an flock, which the kernel releases even if this process crashes.
 * @returns a function that releases the lock.
 */
async function lock(path: string, onWait: () => void): Promise<() => void> {
  const keeper = spawn('flock', ['--wait', String(LOCK_SECONDS_MAX), path, 'sh', '-c', 'echo locked && exec cat'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const waiting = setTimeout(onWait, SILENT_MS_MAX);
  try {
    await new Promise((resolve, reject) => {
      keeper.stdout.once('data', resolve);
      keeper.once('error', reject);
      keeper.once('exit', () =>
        reject(new Error(`timed out after ${LOCK_SECONDS_MAX} s waiting for the lock ${path}`)),
      );
    });
  } finally {
    clearTimeout(waiting);
  }
  return () => keeper.stdin.end();
}

/** Lists the complete entries, most recently used first. */
function byUse(folder: string): readonly string[] {
  return readdirSync(folder)
    .filter((name) => HASH.test(name))
    .map((name) => join(folder, name))
    .sort((one, other) => statSync(other).mtimeMs - statSync(one).mtimeMs);
}

/**
 * A running rehearsal mounts its images in a private mount namespace, so the mounts of every process must be checked.
 */
function isUnmounted(): (place: string) => boolean {
  const mounts = globSync('/proc/[0-9]*/mountinfo').map((path) => {
    try {
      return readFileSync(path, 'utf8');
    } catch {
      // The process has exited.
      return '';
    }
  });
  return (place) => !mounts.some((text) => text.includes(basename(place)));
}

async function remove(place: string): Promise<void> {
  // --one-file-system protects any host directory that is still mounted inside.
  await promisify(execFile)('rm', ['--recursive', '--force', '--one-file-system', place]);
}
