/** Synthesizes one assembly that all test files share, cached by a hash of the sources. */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type AssembledStack, readAssembly, stacksOf } from '../../../cli/topology/assembly.ts';
import { readTopology, type Topology } from '../../../cli/topology/model.ts';

/** Inputs of the cache key. `app/` defines the settings, and `cli/topology` runs the synthesis. */
const SOURCES = ['app', 'lib', 'cli', 'regions', 'test/fixtures', 'cdk.json', 'package-lock.json'];
const FOLDER = '.build/topology-tests';
/** No test run takes this long, so an older directory is no longer in use. */
const STALE_AFTER_MS = 3_600_000;

/** A release hash that differs from the default of `sharedStacks`, to simulate a code change. */
export const OTHER_RELEASE = '1'.repeat(64);

/** Returns the stacks of the fixture environments. @param contentHash the hash of the release that instances run. */
export function sharedStacks(contentHash?: string): readonly AssembledStack[] {
  return readAssembly(sharedAssembly(contentHash));
}

/** Returns the folder of `sharedStacks`, for a command's `--assembly`. */
export function sharedAssembly(contentHash = '0'.repeat(64)): string {
  return assemblyWrittenBy('test/fixtures/synthesize.ts', contentHash);
}

/** Returns the stacks of the fixtures `hardened` and `hardenedbox`, which turn every optional control on. */
export function hardenedStacks(): readonly AssembledStack[] {
  return readAssembly(assemblyWrittenBy('test/fixtures/synthesize-hardened.ts', '0'.repeat(64)));
}

/** Returns the stacks of regions/. Use only for assertions that hold for any adopter's configuration. */
export function projectStacks(): readonly AssembledStack[] {
  return readAssembly(assemblyWrittenBy('cli/topology/synthesize-command.ts', '0'.repeat(64)));
}

/** Computed once per test file, because it reads about a thousand files. */
let sourcesHash: string | undefined;

function assemblyWrittenBy(program: string, contentHash: string): string {
  sourcesHash ??= hashOfSources();
  const key = createHash('sha256').update(sourcesHash).update(program).update(contentHash).digest('hex');
  const folder = join(FOLDER, key.slice(0, 16));
  if (!existsSync(folder)) write(program, folder, contentHash);
  return folder;
}

/** @throws RangeError if there is no such stack. */
export function stackNamed(name: string, stacks = sharedStacks()): AssembledStack {
  const stack = stacks.find((one) => one.name === name);
  if (stack === undefined) throw new RangeError(`there is no stack ${name}`);
  return stack;
}

export function sharedTopology(environment: string): Topology {
  return readTopology(stacksOf(sharedStacks(), environment));
}

/** Safe for concurrent Jest workers, because the directory is renamed into place atomically. */
function write(program: string, folder: string, contentHash: string): void {
  mkdirSync(FOLDER, { recursive: true });
  removeLeftOver();
  const writing = mkdtempSync(join(FOLDER, 'writing-'));
  execFileSync(process.execPath, [program, writing, contentHash], {
    // As in bin/launch.cjs.
    env: { ...process.env, LC_ALL: 'C' },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  try {
    renameSync(writing, folder);
  } catch (error) {
    rmSync(writing, { recursive: true, force: true });
    if (!existsSync(folder)) throw error;
  }
}

function removeLeftOver(): void {
  for (const name of readdirSync(FOLDER)) {
    const folder = join(FOLDER, name);
    if (Date.now() - (statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? 0) > STALE_AFTER_MS) {
      rmSync(folder, { recursive: true, force: true });
    }
  }
}

function hashOfSources(): string {
  const hash = createHash('sha256');
  for (const file of SOURCES.flatMap(filesAt).sort()) hash.update(`${file}\0`).update(readFileSync(file));
  return hash.digest('hex');
}

function filesAt(path: string): string[] {
  if (statSync(path).isFile()) return [path];
  return readdirSync(path, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}
