/** A volume that was made of a backup: its node knows nothing of what came after, and waits until an operator's command says how it joins. */

import { globSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readOrigin } from '../../machine/origin.ts';
import { readIfThere, writeConfiguration } from './files.ts';
import { type RestoreMode, writeJoinMode } from './joining.ts';

/** Has the id of the volume that was admitted. A copy of that one has the file too, and another id. */
const ADMITTED_FILE = 'admitted-volume';

/** Whether a volume was made of a backup, and nobody has admitted it yet. */
export async function awaitsRestore(dataFolder: string): Promise<boolean> {
  const origin = await readOrigin(dataFolder);
  return origin !== undefined && origin.volumeId !== (await readIfThere(join(dataFolder, ADMITTED_FILE)));
}

/** Lets the node start on such a volume. Stopped at any point, the volume still waits. */
export async function admitRestored(dataFolder: string, mode: RestoreMode): Promise<void> {
  // Writes that waited for others then were delivered long ago, or a repair brings them.
  const gone = ['hints/*'];
  // A ring in which no service has a right is closed to them from its first moment: it has sessions and passwords that were ended since.
  if (mode === 'restore-ring') gone.push('data/system_auth/role_permissions-*');
  for (const path of globSync(gone, { cwd: dataFolder })) await rm(join(dataFolder, path), { recursive: true });
  await writeJoinMode(dataFolder, mode);
  const text = (await readOrigin(dataFolder))?.volumeId ?? '';
  await writeConfiguration(dataFolder, [{ name: ADMITTED_FILE, text }]);
}
