/** Keeps a backup from filling its disk, which may also be the disk of the data folder. */

import { realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { ignoreMissing } from '../../../platform/files/file-errors.ts';
import { DATABASES } from '../../data-folder/layout.ts';
import { measureFreeSpace } from '../archive/disk.ts';

const MIB = 2 ** 20;
/**
 * What a backup leaves free for the services. It applies to every disk, because device numbers do not show whether two
 * volumes share their space.
 */
const RESERVE_BYTES = 128 * MIB;
/** A running backup is cancelled below this, well before the health check `disk` fails. */
const CANCEL_BELOW_BYTES = 64 * MIB;
const POLL_INTERVAL_MS = 250;

/** @throws Error unless the folder has room for an archive, an unpacked copy and the reserve */
export async function assertRoomForBackup(folder: string, dataFolder: string): Promise<void> {
  const neededBytes = 2 * (await measureDatabases(dataFolder)) + RESERVE_BYTES;
  const freeBytes = await measureFreeSpace(folder);
  if (freeBytes < neededBytes)
    throw new Error(
      `the disk of ${folder} has ${Math.floor(freeBytes / MIB)} MiB free, and a backup needs ${Math.ceil(neededBytes / MIB)} MiB: free some space, or delete old backups`,
    );
}

/** Aborts the controller if other writers use up the space. Resolves once the controller is aborted for any reason. */
export async function cancelOnLowSpace(folder: string, controller: AbortController): Promise<void> {
  const { signal } = controller;
  try {
    while ((await measureFreeSpace(folder)) >= CANCEL_BELOW_BYTES) await wait(POLL_INTERVAL_MS, undefined, { signal });
    throw new Error(`the disk of ${folder} was nearly full, so the backup was cancelled: free some space`);
  } catch (error) {
    controller.abort(error);
  }
}

async function measureDatabases(dataFolder: string): Promise<number> {
  let bytes = 0;
  for (const name of DATABASES) {
    // SQLite keeps the write-ahead log next to a link's target.
    const file = await realpath(join(dataFolder, name)).catch(ignoreMissing);
    if (file === undefined) continue;
    for (const path of [file, `${file}-wal`]) bytes += (await stat(path).catch(ignoreMissing))?.size ?? 0;
  }
  return bytes;
}
