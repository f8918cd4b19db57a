/** Reads the version of the running release. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface ReleaseVersion {
  readonly version: string;
  /** The source commit from the release's `commit` file, or `unknown` if that is missing. */
  readonly commit: string;
  readonly source: string;
  /** The release's content hash, which is also part of its image name. */
  readonly release: string;
}

// Defined by the bundler. Undefined when running from source.
declare const RELEASE_CONTENT: Omit<ReleaseVersion, 'commit'> | undefined;

/** Returns the running release's version, or `development` when running from source. */
export function readReleaseVersion(): ReleaseVersion {
  if (typeof RELEASE_CONTENT === 'undefined')
    return { version: 'development', commit: 'development', source: 'picl-idp', release: 'development' };
  // The commit is stored outside the bundle, because many commits produce an identical bundle.
  return { ...RELEASE_CONTENT, commit: readCommitFile(join(import.meta.dirname, 'commit')) };
}

/** Returns the semantic version, from the release or else from `package.json`. */
export function readVersion(): string {
  if (typeof RELEASE_CONTENT !== 'undefined') return RELEASE_CONTENT.version;
  return JSON.parse(readFileSync(join(import.meta.dirname, '../../package.json'), 'utf8')).version;
}

/** Formats the `/__version__` response body. */
export function versionText({ version, commit, source, release }: ReleaseVersion): string {
  return `${JSON.stringify({ version, commit, source, release }, null, 2)}\n`;
}

function readCommitFile(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return 'unknown';
  }
}
