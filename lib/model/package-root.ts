/** Locates this package's own files, wherever it is installed and whatever the working directory is. */

import { readFileSync } from 'node:fs';
import { findPackageJSON } from 'node:module';
import { dirname, join } from 'node:path';

/** This file also runs as part of the CommonJS bundles in `.build` and `package-dist`. */
export const PACKAGE_ROOT: string = dirname(String(findPackageJSON('./', import.meta.filename ?? __filename)));

/** What the `prepare` script writes, relative to the root. A clone does not need it. */
export const BUILT_FOLDER = 'package-dist';
/** It holds the release's hash, and that of the log schema. */
export const BUILD_FILE = `${BUILT_FOLDER}/build.json`;

/** Returns the release that `prepare` bundled from the locked dependencies. */
export function packagedRelease(): { readonly folder: string; readonly contentHash: string } {
  const { contentHash } = JSON.parse(readFileSync(join(PACKAGE_ROOT, BUILD_FILE), 'utf8'));
  return { folder: join(PACKAGE_ROOT, BUILT_FOLDER, 'release'), contentHash };
}
