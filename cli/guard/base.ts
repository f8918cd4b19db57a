/**
 * Finds the base commit that `picl-idp guard` and `picl-idp review` compare with, and reads its CloudFormation template
 * snapshots.
 */

import { defaultBranch, git, readFilesAt, tryGit } from '../project/git.ts';
import { SNAPSHOTS } from '../project/paths.ts';
import { parseSnapshots, type Snapshots } from './snapshot.ts';

/** Each comparison takes up to a few seconds. */
const UNPUSHED_BASES_MAX = 20;
const UNSHALLOW_HINT = 'Run `git fetch --unshallow`; in GitHub Actions, give actions/checkout `fetch-depth: 0`.';

/** The exit code of `guard` and `review` if the comparison could not run. */
export const EXIT_NOT_COMPARED = 2;

/** There is no usable base commit. The message explains the fix. */
export class BaseRefused extends Error {
  override readonly name = 'BaseRefused';
}

/**
 * Resolves the base commit.
 * @param revision any git revision. Defaults to the newest commit shared with main or origin/main. On main itself, the
 * default is HEAD if there are uncommitted changes, and otherwise its parent.
 * @returns the commit hash.
 * @throws BaseRefused if the base cannot be determined.
 */
export function findBase(revision: string | undefined, folder: string): string {
  const head = requireHead(folder);
  const isShallow = tryGit(folder, 'rev-parse', '--is-shallow-repository') === 'true';
  if (revision !== undefined) {
    const commit = resolveCommit(revision, folder);
    if (commit !== undefined) return commit;
    const hint = isShallow ? `. This clone is shallow. ${UNSHALLOW_HINT}` : '';
    throw new BaseRefused(`--base: got ${revision}, allowed: a commit of this repository${hint}`);
  }
  if (isShallow) throw new BaseRefused(`this clone is shallow, so the base commit is unknown. ${UNSHALLOW_HINT}`);
  const mergeBase = newestMergeBase(folder);
  if (mergeBase === undefined) {
    const [remote, local] = mainBranches(folder);
    throw new BaseRefused(
      `HEAD shares no history with ${remote} or ${local}. Run \`git fetch origin ${local}:refs/remotes/${remote}\`. If the main branch has another name, pass the base commit: \`git merge-base HEAD origin/BRANCH\` prints it.`,
    );
  }
  if (mergeBase !== head || tryGit(folder, 'status', '--porcelain', '--untracked-files=no') !== '') return mergeBase;
  const parent = resolveCommit('HEAD^', folder);
  if (parent !== undefined) return parent;
  throw new BaseRefused(
    'HEAD is the first commit and nothing has changed since, so there is no base. Commit a change.',
  );
}

function newestMergeBase(folder: string): string | undefined {
  const tips = mainBranches(folder).flatMap((branch) => resolveCommit(branch, folder) ?? []);
  return tryGit(folder, 'merge-base', 'HEAD', ...tips);
}

/** Either may be ahead of the other, and either may have been deployed. */
function mainBranches(folder: string): readonly [remote: string, local: string] {
  const branch = defaultBranch(folder, 'main') ?? 'main';
  return [`origin/${branch}`, branch];
}

/**
 * Lists the commits before the default base that may be the deployed one, newest first: the unpushed commits of main
 * that changed the snapshots, and the last pushed commit. Commits with the same snapshots as a newer one are omitted.
 */
export function findEarlierBases(base: string, folder: string): readonly string[] {
  const newest = newestMergeBase(folder) ?? base;
  const pushed = tryGit(folder, 'merge-base', 'HEAD', mainBranches(folder)[0]) ?? newest;
  const unpushed = git(
    folder,
    'rev-list',
    '--first-parent',
    `-${UNPUSHED_BASES_MAX}`,
    `${pushed}..${newest}`,
    '--',
    SNAPSHOTS,
  );
  const commits = [base, ...unpushed.split('\n').filter(Boolean), pushed];
  const trees = commits.map((commit) => snapshotTree(commit, folder));
  return commits.filter((_, index) => index > 0 && trees[index] !== undefined && trees.indexOf(trees[index]) === index);
}

/** @throws BaseRefused if main has infrastructure changes that HEAD lacks, which a deploy of HEAD would revert. */
export function requireUpToDate(folder: string): void {
  for (const branch of mainBranches(folder)) {
    const mergeBase = tryGit(folder, 'merge-base', 'HEAD', branch);
    if (mergeBase === undefined || snapshotTree(mergeBase, folder) === snapshotTree(branch, folder)) continue;
    throw new BaseRefused(
      `the base is outdated: ${branch} has template changes that HEAD lacks. Run \`git merge ${branch}\`, or pass the deployed commit with --base.`,
    );
  }
}

function snapshotTree(revision: string, folder: string): string | undefined {
  return tryGit(folder, 'rev-parse', '--verify', '--quiet', `${revision}:./${SNAPSHOTS}`);
}

function requireHead(folder: string): string {
  const head = resolveCommit('HEAD', folder);
  if (head !== undefined) return head;
  if (tryGit(folder, '--version') === undefined)
    throw new BaseRefused('git is needed to read the base commit, and is not on the PATH. Install it.');
  throw new BaseRefused(
    `git finds no commit in ${folder}. Run this in a git clone; \`git log\` there shows the cause.`,
  );
}

function resolveCommit(name: string, folder: string): string | undefined {
  return tryGit(folder, 'rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`);
}

/** @throws BaseRefused if the commit's snapshots are missing or corrupt. */
export function readBaseSnapshots(commit: string, folder: string): Snapshots {
  const remedy = 'Pass another base commit, or run `npx picl-idp snapshots` and commit the result as the next base.';
  let snapshots: Snapshots;
  try {
    const files = [...readFilesAt(folder, commit, [SNAPSHOTS])];
    snapshots = parseSnapshots(new Map(files.map(([path, text]) => [path.slice(SNAPSHOTS.length + 1), String(text)])));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new BaseRefused(`the snapshots of ${commit.slice(0, 12)} cannot be read: ${reason}. ${remedy}`, { cause });
  }
  if (snapshots.templates.size > 0) return snapshots;
  throw new BaseRefused(`${commit.slice(0, 12)} has no snapshots in ${SNAPSHOTS} to compare with. ${remedy}`);
}
