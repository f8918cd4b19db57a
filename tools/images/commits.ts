/** Uses git to find the commit that an image is built from, and how far the sources have moved since. */

import { tryGit } from '../git.ts';
import { SHAPING_TOOLS } from '../release-inputs.ts';

/** Paths that affect image contents. The rest of `lib/image` only affects how images are baked. */
const IN_IMAGES = [
  'app',
  ...['steps', 'component-document.ts', 'machine-image.ts', 'pins.ts'].map((name) => `lib/image/${name}`),
  'package-lock.json',
  ...SHAPING_TOOLS,
];

/** Returns HEAD, or undefined if the image sources have uncommitted changes or are not in a git repository. */
export function committedSources(root: string): string | undefined {
  return tryGit(root, 'status', '--porcelain', '--', ...IN_IMAGES) === ''
    ? tryGit(root, 'rev-parse', 'HEAD')
    : undefined;
}

/** Counts the later commits that affect images. Returns undefined if the commit is unknown, as in a shallow clone. */
export function commitsSince(root: string, commit: string): number | undefined {
  const count = tryGit(root, 'rev-list', '--count', `${commit}..HEAD`, '--', ...IN_IMAGES);
  return count === undefined ? undefined : Number(count);
}
