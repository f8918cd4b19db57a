/**
 * Uses git to find the commit that an AMI is built from, and to count the later commits that change the AMI's sources.
 */

import { tryGit } from '../project/git.ts';
import { BUILD_SCRIPTS } from '../release/inputs.ts';

/** Paths that affect image contents. The rest of `lib/image` only affects how images are baked. */
const IMAGE_SOURCE_PATHS = [
  'app',
  ...['steps', 'component-document.ts', 'machine-image.ts', 'pins.ts'].map((name) => `lib/image/${name}`),
  'package-lock.json',
  ...BUILD_SCRIPTS,
];

/** Returns HEAD, or undefined if the image sources have uncommitted changes or are not in a git repository. */
export function cleanSourceCommit(root: string): string | undefined {
  return tryGit(root, 'status', '--porcelain', '--', ...IMAGE_SOURCE_PATHS) === ''
    ? tryGit(root, 'rev-parse', 'HEAD')
    : undefined;
}

/** Counts the later commits that affect images. Returns undefined if the commit is unknown, as in a shallow clone. */
export function commitsSince(root: string, commit: string): number | undefined {
  const count = tryGit(root, 'rev-list', '--count', `${commit}..HEAD`, '--', ...IMAGE_SOURCE_PATHS);
  return count === undefined ? undefined : Number(count);
}
