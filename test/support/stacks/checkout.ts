/** Copies the project to a temporary directory and runs its programs there. */

import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';

const COPIED_PATHS = [
  '.github',
  'app',
  'bin',
  'lib',
  'cli',
  'regions',
  'tools',
  'cdk.json',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
];
const COMPILE_CACHE = '.build/compile-cache';

export interface RunResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Creates a temporary directory that `remove` deletes. */
export function temporaryFolder(): { readonly path: string; remove(): void } {
  const path = mkdtempSync(join(tmpdir(), 'picl-idp-stacks-'));
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
}

/** Copies the sources, and links the shared `node_modules` and compile cache. @returns `folder`. */
export function checkout(folder: string): string {
  for (const part of COPIED_PATHS) cpSync(part, join(folder, part), { recursive: true });
  for (const part of ['node_modules', COMPILE_CACHE]) {
    mkdirSync(part, { recursive: true });
    mkdirSync(dirname(join(folder, part)), { recursive: true });
    symlinkSync(join(process.cwd(), part), join(folder, part));
  }
  return folder;
}

/**
 * Runs a Node program with only the given environment variables. @param before a wrapper command, such as `unshare`.
 */
export function runIn(
  folder: string,
  program: readonly string[],
  {
    environment = {},
    before = [],
  }: { environment?: Readonly<Record<string, string>>; before?: readonly string[] } = {},
): RunResult {
  const commandLine = [...before, process.execPath, ...program];
  const [command = '', ...parameters] = commandLine;
  const { status, stdout, stderr } = spawnSync(command, parameters, {
    cwd: folder,
    env: { ...environment },
    encoding: 'utf8',
  });
  return { code: status, stdout, stderr };
}

/** Reads all files under a directory, keyed by relative path. */
export function bytesOf(folder: string): ReadonlyMap<string, Buffer> {
  return new Map(
    readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name))
      .sort()
      .map((path) => [relative(folder, path), readFileSync(path)]),
  );
}
