/** Detects a base commit whose snapshots are older than its sources. A comparison with them could miss a loss. */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type AssembledStack, readAssembly } from '../assembly.ts';
import { git, readFilesAt, tryGit } from '../git.ts';
import { BaseRefused } from './base.ts';
import { parseSnapshots, SNAPSHOTS, type Snapshots, snapshotsOf } from './snapshot.ts';

/** A change of these usually changes templates. */
const TOPOLOGY = ['regions', 'lib', 'cdk.json'];
const LOCKFILE = 'package-lock.json';
/** Older commits have the code of `cli/` in `operator/` and `tools/`. */
const SYNTHESIS_INPUTS = [...TOPOLOGY, 'app', 'cli', 'operator', 'tools', 'package.json', LOCKFILE];
/** Synthesis takes seconds. */
const SYNTHESIS_TIMEOUT_MS = 300_000;

/**
 * Synthesizes the commit only if its topology changed after its snapshots last did.
 * @throws BaseRefused when the snapshots are stale.
 */
export function requireFreshSnapshots(commit: string, snapshots: Snapshots, folder: string): void {
  const written = git(folder, 'rev-list', '-1', commit, '--', SNAPSHOTS);
  if (git(folder, 'diff', '--name-only', written, commit, '--', ...TOPOLOGY) === '') return;
  const stacks = synthesizeCommit(commit, folder);
  if (stacks === undefined) {
    console.error(
      `warning: the snapshots of ${commit.slice(0, 12)} are used unchecked: its sources do not synthesize with the installed packages`,
    );
    return;
  }
  const stale = staleStacks(snapshots, parseSnapshots(snapshotsOf(stacks)));
  if (stale.length === 0) return;
  throw new BaseRefused(
    `the snapshots of ${commit.slice(0, 12)} are stale: its sources synthesize ${stale.join(', ')} differently. Pass ${written.slice(0, 12)} as the base commit, which last updated them. Always commit the result of \`npm run snapshots\` with a change.`,
  );
}

function staleStacks(recorded: Snapshots, actual: Snapshots): readonly string[] {
  return [...new Set([...recorded.templates.keys(), ...actual.templates.keys()])].filter((name) => {
    const settings = recorded.stackSettings.get(name);
    if (settings !== undefined && !isDeepStrictEqual(settings, actual.stackSettings.get(name))) return true;
    return !isDeepStrictEqual(recorded.templates.get(name), actual.templates.get(name));
  });
}

/** @returns undefined if the commit needs another version of the CDK, which may write other templates, or does not synthesize. */
function synthesizeCommit(commit: string, folder: string): readonly AssembledStack[] | undefined {
  const lockfile = tryGit(folder, 'show', `${commit}:./${LOCKFILE}`) ?? '{}';
  if (cdkVersion(lockfile) !== cdkVersion(readFileSync(join(folder, LOCKFILE), 'utf8'))) return undefined;
  // Inside the project, so that Node finds its node_modules.
  mkdirSync(join(folder, '.build'), { recursive: true });
  const root = mkdtempSync(join(folder, '.build', 'base-'));
  try {
    for (const [path, content] of readFilesAt(folder, commit, SYNTHESIS_INPUTS)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), content);
    }
    const program = `${existsSync(join(root, 'cli')) ? 'cli' : 'tools'}/topology/synthesize-command.ts`;
    const { status } = spawnSync(process.execPath, [program, 'assembly'], {
      cwd: root,
      stdio: 'ignore',
      timeout: SYNTHESIS_TIMEOUT_MS,
    });
    return status === 0 ? readAssembly(join(root, 'assembly')) : undefined;
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

function cdkVersion(lockfile: string): string | undefined {
  return JSON.parse(lockfile).packages?.['node_modules/aws-cdk-lib']?.version;
}
