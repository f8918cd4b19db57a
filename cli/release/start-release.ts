/** Builds the release for `npm start` in the first folder that this user can write: a checkout may be read-only. */

import { lstatSync, mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeFileError, isFileError } from '../../app/platform/file-errors.ts';
import { ownerOfFolder } from '../../app/platform/file-owner.ts';
import { cacheFolder, isInstalled, releasesFolder, userCacheFolder } from '../user-folders.ts';
import { buildRelease } from './build.ts';

class NoWritableFolder extends Error {
  override readonly name = 'NoWritableFolder';
}

interface StartRelease {
  /** The release. */
  readonly folder: string;
  /** A folder for further caches. */
  readonly cache: string;
}

/** @throws NoWritableFolder that says why each folder failed */
export function buildForStart(root: string): StartRelease {
  const buildBelow = (cache: string, releases = join(cache, 'releases')) => ({
    folder: buildRelease({ root, releases }).folder,
    cache,
  });
  // Under sudo, root's files in another user's checkout would block that user's next build.
  const usesCheckout = !isInstalled(root) && ownerOfFolder(root) === undefined;
  const attempts = [
    ...(usesCheckout ? [() => buildBelow(cacheFolder(root), releasesFolder(root))] : []),
    () => buildBelow(join(userCacheFolder(), 'picl-idp')),
    // A system user or a container may have no home folder.
    () => buildBelow(privateFolder(join(tmpdir(), `picl-idp-${process.geteuid?.()}`))),
  ];
  const reasons: string[] = [];
  for (const attempt of attempts) {
    try {
      return attempt();
    } catch (error) {
      if (error instanceof NoWritableFolder) reasons.push(error.message);
      else if (isFileError(error)) reasons.push(`${error.path}: ${describeFileError(error, error.path)}`);
      else throw error;
    }
  }
  const lines = reasons.map((reason) => `\n  ${reason}`).join('');
  throw new NoWritableFolder(`the release cannot be built; set XDG_CACHE_HOME to a writable folder. Tried:${lines}`);
}

/** The temporary folder is shared, and code that another user has put there must never run. */
function privateFolder(folder: string): string {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const stats = lstatSync(folder);
  if (!stats.isDirectory() || stats.uid !== process.geteuid?.() || (stats.mode & 0o077) !== 0)
    throw new NoWritableFolder(`${folder}: it is not a private folder of this user; delete it`);
  return folder;
}
