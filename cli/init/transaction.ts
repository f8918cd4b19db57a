/** Makes a series of changes to the working directory all or nothing. */

import { execFile } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';

/** `npm install` is the slowest step. */
const STEP_TIMEOUT_MS = 15 * 60_000;
const OUTPUT_BYTES_MAX = 16_000_000;

/** Prints the title as progress, runs the command, and returns its stdout. */
export type Run = (title: string, command: readonly string[]) => Promise<string>;

/**
 * Runs `change`, and restores `paths` if it fails or is interrupted.
 * @param paths every file and folder that may be created or changed. Their contents are held in memory.
 */
export async function inTransaction<Result>(
  paths: readonly string[],
  change: (run: Run) => Promise<Result>,
): Promise<Result> {
  const before = new Map(paths.flatMap(walk).map((path) => [path, contentOf(path)]));
  const interrupted = new AbortController();
  const interrupt = () => interrupted.abort(new Error('interrupted'));
  // The `node` on the PATH may be too old to run TypeScript.
  const env = { ...process.env, PATH: `${dirname(process.execPath)}${delimiter}${process.env['PATH']}` };
  const options = { env, timeout: STEP_TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX };
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  try {
    return await change(async (title, [command = '', ...args]) => {
      interrupted.signal.throwIfAborted();
      console.error(`${title}...`);
      // The command is never abandoned, or it could write after the restore. Ctrl-C reaches it through the terminal.
      const { stdout } = await promisify(execFile)(command, args, options);
      interrupted.signal.throwIfAborted();
      return stdout;
    });
  } catch (cause) {
    for (const path of paths.flatMap(walk)) if (!before.has(path)) rmSync(path, { recursive: true, force: true });
    for (const [path, content] of before) if (content && !contentOf(path)?.equals(content)) writeFile(path, content);
    throw new Error('init failed, and undid its changes', { cause });
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  }
}

export function writeFile(path: string, content: string | Buffer): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

function walk(path: string): readonly string[] {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (!stats?.isDirectory()) return stats ? [path] : [];
  return [path, ...readdirSync(path).flatMap((name) => walk(join(path, name)))];
}

function contentOf(path: string): Buffer | undefined {
  return existsSync(path) && lstatSync(path).isFile() ? readFileSync(path) : undefined;
}
