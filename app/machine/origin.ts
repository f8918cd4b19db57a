/** That a volume was made of a snapshot. Nothing on the volume can say so, so a file beside its mount point does. */

import { existsSync } from 'node:fs';
import { chmod, readFile, writeFile } from 'node:fs/promises';
import * as z from 'zod';

const originSchema = z.object({ volumeId: z.string(), snapshotId: z.string() });
type Origin = z.infer<typeof originSchema>;

const fileOf = (mountPoint: string) => `${mountPoint}.origin`;

export async function writeOrigin(mountPoint: string, origin: Origin): Promise<void> {
  await writeFile(fileOf(mountPoint), JSON.stringify(origin), { flush: true });
  // Root writes it, and the user of the role reads it.
  await chmod(fileOf(mountPoint), 0o644);
}

/** @returns undefined for a volume that began empty. */
export async function readOrigin(mountPoint: string): Promise<Origin | undefined> {
  const file = fileOf(mountPoint);
  return existsSync(file) ? originSchema.parse(JSON.parse(await readFile(file, 'utf8'))) : undefined;
}
