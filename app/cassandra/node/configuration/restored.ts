/**
 * Handles Cassandra volumes created from a snapshot. Their data is stale, so the node must not start until
 * `picl-idp ring restore` admits (approves) the volume.
 */

import { globSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readOrigin } from '../../../host/boot/origin.ts';
import { readFileIfExists, writeConfiguration } from './files.ts';
import { type RestoreMode, writeJoinMode } from './joining.ts';

/**
 * Holds the ID of the admitted volume. A copy inherits the file but has a different ID, so it needs a new admission.
 */
const ADMITTED_FILE = 'admitted-volume';

/** Whether the volume was created from a snapshot and has not been admitted yet. */
export async function awaitsRestore(dataFolder: string): Promise<boolean> {
  const origin = await readOrigin(dataFolder);
  return origin !== undefined && origin.volumeId !== (await readFileIfExists(join(dataFolder, ADMITTED_FILE)));
}

/** Allows the node to start on a restored volume. If this is interrupted, the volume stays unadmitted. */
export async function admitRestored(dataFolder: string, mode: RestoreMode): Promise<void> {
  // The snapshot's hints were delivered long ago, or a repair will cover them.
  const toDelete = ['hints/*'];
  // The snapshot has sessions and passwords that were revoked later. Deleting the Cassandra role permissions prevents
  // services from reading them before the restore is complete.
  if (mode === 'restore-ring') toDelete.push('data/system_auth/role_permissions-*');
  for (const path of globSync(toDelete, { cwd: dataFolder })) await rm(join(dataFolder, path), { recursive: true });
  await writeJoinMode(dataFolder, mode);
  const text = (await readOrigin(dataFolder))?.volumeId ?? '';
  await writeConfiguration(dataFolder, [{ name: ADMITTED_FILE, text }]);
}
