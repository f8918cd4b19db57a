/** Lists source files, ignoring temporary files from editors, file managers and merges. */

import { readdirSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';

/**
 * Matches hidden files, editor backups, merge leftovers and file manager metadata. Vim creates `4913` to test whether a
 * directory is writable.
 */
const IGNORED_NAME =
  /^[.#]|[~#]$|\.(bak|orig|rej|sw[a-p]|tmp)$|^(Thumbs\.db|desktop\.ini|4913)$|___jb_\w+___$|\.(BACKUP|BASE|LOCAL|REMOTE)\.\d+\./;

/** Whether a file or directory name can belong to a source file. */
export function isSourceName(path: string): boolean {
  return !IGNORED_NAME.test(basename(path));
}

/**
 * Lists a directory's source files recursively, including untracked ones.
 * @param root the base of the returned paths.
 * @returns `/`-separated paths in no particular order.
 */
export function sourceFilesBelow(root: string, folder: string): readonly string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => isSourceName(name))
    .flatMap((entry) => {
      const path = `${folder}/${entry.name}`;
      if (entry.isDirectory()) return sourceFilesBelow(root, path);
      // Follow symlinks to files. Skip dangling ones, which some programs use as markers.
      const isFile = entry.isFile() || statSync(join(root, path), { throwIfNoEntry: false })?.isFile() === true;
      return isFile ? [path] : [];
    });
}
