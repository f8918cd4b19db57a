/**
 * Detects a base commit whose template snapshots are out of date with its sources. If `npm run guard` compared with
 * stale snapshots, it could miss a change that loses data.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type AssembledStack, readAssembly } from '../assembly.ts';
import { git, readFilesAt, tryGit } from '../git.ts';
import { BaseRefused } from './base.ts';
import { createSnapshots, parseSnapshots, SNAPSHOTS, type Snapshots } from './snapshot.ts';

/** The paths that define the infrastructure. A change under these paths usually changes the templates. */
const INFRASTRUCTURE_PATHS = ['regions', 'lib', 'cdk.json'];
const LOCKFILE = 'package-lock.json';
/**
 * The paths that are needed to synthesize a commit. In older commits, the code of `cli/` is in `operator/` and
 * `tools/`.
 */
const SYNTHESIS_INPUTS = [...INFRASTRUCTURE_PATHS, 'app', 'cli', 'operator', 'tools', 'package.json', LOCKFILE];
/** A generous limit, since synthesis normally takes seconds. */
const SYNTHESIS_TIMEOUT_MS = 300_000;

/**
 * Checks that a commit's snapshots match its sources. To save time, the commit is synthesized only if its
 * infrastructure sources changed after the last snapshot update.
 * @throws BaseRefused if the snapshots are stale.
 */
export function requireFreshSnapshots(commit: string, snapshots: Snapshots, folder: string): void {
  const lastSnapshotCommit = git(folder, 'rev-list', '-1', commit, '--', SNAPSHOTS);
  if (git(folder, 'diff', '--name-only', lastSnapshotCommit, commit, '--', ...INFRASTRUCTURE_PATHS) === '') return;
  const stacks = synthesizeCommit(commit, folder);
  if (stacks === undefined) {
    console.error(
      `warning: the snapshots of ${commit.slice(0, 12)} are used unchecked: its sources do not synthesize with the installed packages`,
    );
    return;
  }
  const stale = staleStacks(snapshots, parseSnapshots(createSnapshots(stacks)));
  if (stale.length === 0) return;
  throw new BaseRefused(
    `the snapshots of ${commit.slice(0, 12)} are stale: its sources synthesize ${stale.join(', ')} differently. Pass ${lastSnapshotCommit.slice(0, 12)} as the base commit, which last updated them. Always commit the result of \`npm run snapshots\` with a change.`,
  );
}

function staleStacks(recorded: Snapshots, actual: Snapshots): readonly string[] {
  return [...new Set([...recorded.templates.keys(), ...actual.templates.keys()])].filter((name) => {
    const settings = recorded.stackSettings.get(name);
    if (settings !== undefined && !isDeepStrictEqual(settings, actual.stackSettings.get(name))) return true;
    return !isDeepStrictEqual(recorded.templates.get(name), actual.templates.get(name));
  });
}

/**
 * Synthesizes a commit in a temporary directory.
 * @returns undefined if synthesis fails, or if the commit pins a different CDK version (which may produce different
 * templates).
 */
function synthesizeCommit(commit: string, folder: string): readonly AssembledStack[] | undefined {
  const lockfile = tryGit(folder, 'show', `${commit}:./${LOCKFILE}`) ?? '{}';
  if (cdkVersion(lockfile) !== cdkVersion(readFileSync(join(folder, LOCKFILE), 'utf8'))) return undefined;
  // The directory is inside the project, so that Node resolves packages from the project's node_modules.
  mkdirSync(join(folder, '.build'), { recursive: true });
  const checkoutDir = mkdtempSync(join(folder, '.build', 'base-'));
  try {
    for (const [path, content] of readFilesAt(folder, commit, SYNTHESIS_INPUTS)) {
      mkdirSync(dirname(join(checkoutDir, path)), { recursive: true });
      writeFileSync(join(checkoutDir, path), content);
    }
    const program = `${existsSync(join(checkoutDir, 'cli')) ? 'cli' : 'tools'}/topology/synthesize-command.ts`;
    const { status } = spawnSync(process.execPath, [program, 'assembly'], {
      cwd: checkoutDir,
      stdio: 'ignore',
      timeout: SYNTHESIS_TIMEOUT_MS,
    });
    return status === 0 ? readAssembly(join(checkoutDir, 'assembly')) : undefined;
  } finally {
    rmSync(checkoutDir, { recursive: true, force: true });
  }
}

function cdkVersion(lockfile: string): string | undefined {
  return JSON.parse(lockfile).packages?.['node_modules/aws-cdk-lib']?.version;
}
