/** The folder for the nightly backups of a production server whose operator has named none. */

import { lstat, mkdir, realpath, stat, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { ignoreMissing } from '../../../platform/files/file-errors.ts';
import { chownFromRoot, ownerOfFolder } from '../../../platform/files/file-owner.ts';
import type { Environment } from '../../../platform/settings/config.ts';
import { isMountPoint } from '../../data-folder/layout.ts';
import { isWithinFolder } from '../../options/config.ts';
import { assertUsable, describeFailure } from './inspect-folder.ts';

/** The image sets this variable to `/backups`. It has no `BOX_` prefix, because it also applies beside options. */
export const BACKUP_VOLUME_VARIABLE = 'PICL_IDP_BACKUP_VOLUME';

export interface DefaultFolder {
  readonly path: string;
  /** Creates the folder if necessary. @throws if backups must not be written to it */
  check(): Promise<void>;
}

export function defaultBackupFolder(dataFolder: string, environment: Environment): DefaultFolder {
  const volume = environment[BACKUP_VOLUME_VARIABLE];
  if (volume) return { path: volume, check: () => checkDefault(volume, assertMounted) };
  const path = `${resolve(dataFolder)}-backups`;
  return { path, check: () => checkDefault(path, () => provideSibling(path, dataFolder)) };
}

async function checkDefault(path: string, provide: (path: string) => Promise<void>): Promise<void> {
  try {
    await provide(path);
    await assertUsable(path);
  } catch (error) {
    // No `cause`, which `describeFailure` would repeat.
    throw new Error(`${describeFailure(error)}. To use another folder, set --backups (BOX_BACKUPS)`);
  }
}

async function assertMounted(volume: string): Promise<void> {
  if (!isMountPoint(await realpath(volume)))
    throw new Error(`${volume} is not mounted, so its backups would be lost with the container; mount a volume there`);
}

async function provideSibling(path: string, dataFolder: string): Promise<void> {
  if ((await lstat(path).catch(ignoreMissing)) === undefined) {
    // The usual advice for this error would be to change the owner of the parent, which may be /var/lib.
    await mkdir(path, { mode: 0o700 }).catch(({ code }: NodeJS.ErrnoException) => {
      throw new Error(`${path} cannot be created (${code}); create it for uid ${process.geteuid?.()}`);
    });
    // The folder may lie in a Git repository, and its archives hold the server's keys.
    await writeFile(join(path, '.gitignore'), '*\n');
    // Under sudo, a later start as the data folder's owner must be able to write to it.
    chownFromRoot(path, ownerOfFolder(dataFolder));
  }
  if (isWithinFolder(await realpath(path), await realpath(dataFolder)))
    throw new Error(`${path} leads into the data folder`);
  // In a shared parent such as /tmp, another user could have created the folder, in order to get the server's keys.
  const trustedUids = [0, process.geteuid?.(), ownerOfFolder(dataFolder)?.uid];
  for (const { uid } of [await lstat(path), await stat(path)])
    if (!trustedUids.includes(uid)) throw new Error(`${path} belongs to another user (uid ${uid})`);
}
