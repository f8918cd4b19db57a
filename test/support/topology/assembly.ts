/** Synthesizes the assemblies that all test files share. */

import { execFileSync } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import {
  type AssembledStack,
  type Assembly,
  readAssembly,
  readWholeAssembly,
  stacksOf,
} from '../../../cli/topology/assembly.ts';
import { readTopology, type Topology } from '../../../cli/topology/model.ts';
import { synthesizeInto, WITHOUT_VALIDATION } from '../../../cli/topology/synthesize-now.ts';

/** Inputs of the fixtures' cache key. `app/` defines the settings, and `cli/topology` runs the synthesis. */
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

/** Returns the stacks of the app in cdk.json. Use only for assertions that hold for any adopter's configuration. */
export function projectStacks(): readonly AssembledStack[] {
  return projectAssembly().stacks;
}

/** Like `projectStacks`, but with the stacks that an adopter has added. */
export function projectAssembly(): Assembly {
  // The app may read any file, so its assembly is shared only within one test run.
  const output = cached(`project-${process.env['PICL_IDP_TEST_RUN_ID'] ?? randomUUID()}`, (folder) => {
    const { assembly, messages } = synthesizeInto(process.cwd(), folder, WITHOUT_VALIDATION);
    if (assembly === undefined) throw new Error(`the app in cdk.json does not synthesize:\n${messages}`);
  });
  return readWholeAssembly(output);
}

/** Computed once per test file, because it reads about a thousand files. */
let sourcesHash: string | undefined;

function assemblyWrittenBy(program: string, contentHash: string): string {
  sourcesHash ??= hashOfSources();
  const key = createHash('sha256').update(sourcesHash).update(program).update(contentHash).digest('hex');
  return cached(key.slice(0, 16), (folder) =>
    execFileSync(process.execPath, [program, folder, contentHash], {
      // As in bin/launch.cjs.
      env: { ...process.env, LC_ALL: 'C' },
      stdio: ['ignore', 'ignore', 'pipe'],
    }),
  );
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
function cached(name: string, write: (folder: string) => void): string {
  const folder = join(FOLDER, name);
  if (existsSync(folder)) return folder;
  mkdirSync(FOLDER, { recursive: true });
  removeLeftOver();
  const writing = mkdtempSync(join(FOLDER, 'writing-'));
  write(writing);
  try {
    renameSync(writing, folder);
  } catch (error) {
    rmSync(writing, { recursive: true, force: true });
    if (!existsSync(folder)) throw error;
  }
  return folder;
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
