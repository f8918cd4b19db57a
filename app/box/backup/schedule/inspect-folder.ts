/** Reads the backup folder without changing it: whether it is usable, and which backups it still holds. */

import { access, constants, lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { describeFileError, ignoreMissing, isFileError } from '../../../platform/files/file-errors.ts';
import { explain } from '../../../platform/text/explain.ts';
import type { WrittenBackup } from './history.ts';

export interface FolderContents {
  /** All names in the folder, including files that this server did not write. */
  readonly fileNames: ReadonlySet<string>;
  /** This server's backups that are in the folder, by name. `intact` ones are regular files of the recorded size. */
  readonly found: ReadonlyMap<string, 'intact' | 'changed'>;
}

/**
 * A missing folder counts as empty.
 * @throws if the folder cannot be read, which says nothing about the backups in it
 */
export async function readContents(folder: string, backups: readonly WrittenBackup[]): Promise<FolderContents> {
  const fileNames = new Set(await readdir(folder).catch(ignoreMissing));
  const found = new Map<string, 'intact' | 'changed'>();
  for (const { name, bytes } of backups.filter((backup) => fileNames.has(backup.name))) {
    const stats = await lstat(join(folder, name)).catch(ignoreMissing);
    if (stats !== undefined) found.set(name, stats.isFile() && stats.size === bytes ? 'intact' : 'changed');
  }
  return { fileNames, found };
}

export async function assertUsable(folder: string): Promise<void> {
  // For a file in the folder's place, `access` alone would report a lack of permissions.
  await readdir(folder);
  await access(folder, constants.W_OK | constants.X_OK);
}

/** Explains to the operator why a refresh or a backup failed. */
export function describeFailure(error: unknown): string {
  return isFileError(error) ? `${error.path} cannot be used: ${describeFileError(error, error.path)}` : explain(error);
}
