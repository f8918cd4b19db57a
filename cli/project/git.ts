/** Helpers that run git and read files from commits. */

import { execFileSync } from 'node:child_process';

/** The limit on git's output. It is ample for all CloudFormation template snapshots, which total about 2 MB. */
const OUTPUT_BYTES_MAX = 64_000_000;

/** Runs git and returns its trimmed stdout. @throws Error if git fails or is not installed. */
export function git(folder: string, ...args: readonly string[]): string {
  return run(folder, args).toString().trim();
}

/** Like `git`, but returns undefined on failure. */
export function tryGit(folder: string, ...args: readonly string[]): string | undefined {
  try {
    return git(folder, ...args);
  } catch {
    return undefined;
  }
}

/** @param preferred wins over the remote's default branch, if it exists */
export function defaultBranch(folder: string, preferred?: string): string | undefined {
  const exists = (branch: string) =>
    tryGit(folder, 'for-each-ref', `refs/heads/${branch}`, `refs/remotes/origin/${branch}`)?.length;
  const remoteDefault = tryGit(folder, 'symbolic-ref', '--short', 'refs/remotes/origin/HEAD')?.replace('origin/', '');
  return [preferred, remoteDefault, 'main', 'master'].find((branch) => branch !== undefined && exists(branch));
}

/** Lists the files under `paths` that differ from a commit, including uncommitted changes. */
export function changedFiles(folder: string, commit: string, paths: readonly string[]): readonly string[] {
  return git(folder, 'diff', '--name-only', commit, '--', ...paths)
    .split('\n')
    .filter((path) => path !== '');
}

/** Reads a commit's files, keyed by path. @param paths files and directories, relative to `folder`. */
export function readFilesAt(folder: string, commit: string, paths: readonly string[]): ReadonlyMap<string, Buffer> {
  const treeListing = git(folder, 'ls-tree', '-r', '-z', commit, '--', ...paths);
  const files = [...treeListing.matchAll(/\d+ blob ([0-9a-f]+)\t([^\0]+)/g)];
  const contents = readBlobs(
    folder,
    files.map(([, id = '']) => id),
  );
  return new Map(files.map(([, , path = ''], index) => [path, contents[index] ?? Buffer.alloc(0)]));
}

/**
 * Reads blobs in the order of `ids`. Uses a single git process, because one process per blob would dominate the run
 * time.
 */
export function readBlobs(folder: string, ids: readonly string[]): readonly Buffer[] {
  if (ids.length === 0) return [];
  const output = run(folder, ['cat-file', '--batch'], ids.map((id) => `${id}\n`).join(''));
  let offset = 0;
  return ids.map(() => {
    // Each entry is a header line `ID blob BYTES`, the content, and a newline.
    const start = output.indexOf('\n', offset) + 1;
    const bytes = Number(output.toString('utf8', offset, start).split(' ')[2]);
    offset = start + bytes + 1;
    return output.subarray(start, start + bytes);
  });
}

function run(folder: string, args: readonly string[], input = ''): Buffer {
  return execFileSync('git', args, {
    cwd: folder,
    input,
    maxBuffer: OUTPUT_BYTES_MAX,
    stdio: ['pipe', 'pipe', 'ignore'],
  });
}
