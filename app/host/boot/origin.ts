/**
 * Records the snapshot that an EBS volume was restored from. The volume's contents do not reveal the snapshot, so its
 * id is stored in a file next to the mount point.
 */

import { existsSync } from 'node:fs';
import { chmod, readFile, writeFile } from 'node:fs/promises';
import * as z from 'zod';

const originSchema = z.object({ volumeId: z.string(), snapshotId: z.string() });
type Origin = z.infer<typeof originSchema>;

const originFile = (mountPoint: string) => `${mountPoint}.origin`;

export async function writeOrigin(mountPoint: string, origin: Origin): Promise<void> {
  await writeFile(originFile(mountPoint), JSON.stringify(origin), { flush: true });
  // Root writes the file, and the service's user must be able to read it.
  await chmod(originFile(mountPoint), 0o644);
}

/** @returns undefined if the volume was not created from a snapshot. */
export async function readOrigin(mountPoint: string): Promise<Origin | undefined> {
  const file = originFile(mountPoint);
  return existsSync(file) ? originSchema.parse(JSON.parse(await readFile(file, 'utf8'))) : undefined;
}
