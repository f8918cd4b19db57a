/**
 * Stores the EBS volumes and snapshots of a rehearsal (the local emulation of AWS) as sparse files. A volume's file
 * outlives its instance, and a later rehearsal can reuse it.
 */

import { createCipheriv } from 'node:crypto';
import { closeSync, existsSync, ftruncateSync, openSync, rmSync, writeSync } from 'node:fs';
import { mkdir, rename, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { sampledRanges } from '../../../app/host/boot/blank-device.ts';
import { VOLUME_TAG } from '../../../lib/model/names.ts';
import type { EmulatedAccount } from '../types.ts';
import { runOnHost } from './command.ts';

const BYTES_PER_GIB = 2 ** 30;

const describeVolumesSchema = z.object({
  Volumes: z.tuple([
    z.object({
      Size: z.number(),
      SnapshotId: z.string().default(''),
      Tags: z.array(z.object({ Key: z.string(), Value: z.string() })).default([]),
    }),
  ]),
});

export interface VolumeFiles {
  /** Returns a volume's file, creating it if necessary. The volume need not belong to a stack. */
  ensureFile(volumeId: string, region: string): Promise<string>;
  /** Copies the volume's current content. The caller must prevent concurrent writes. */
  snapshot(snapshotId: string, source: { readonly volumeId: string; readonly region: string }): Promise<void>;
}

/**
 * @param folder holds one file per volume. Files are named by tag, because moto (the AWS API mock) assigns new volume
 * IDs on every start.
 */
export function createVolumeFiles({ moto }: Pick<EmulatedAccount, 'moto'>, folder: string): VolumeFiles {
  const volumeIdByFile = new Map<string, string>();
  const snapshotDirectory = join(folder, 'snapshots');
  rmSync(snapshotDirectory, { recursive: true, force: true });

  const ensureFile: VolumeFiles['ensureFile'] = async (volumeId, region) => {
    const response = await moto.call({
      service: 'ec2',
      region,
      operation: 'DescribeVolumes',
      parameters: { VolumeIds: [volumeId] },
    });
    const [{ Size, SnapshotId, Tags }] = describeVolumesSchema.parse(response).Volumes;
    const name = Tags.find(({ Key }) => Key === VOLUME_TAG)?.Value.replaceAll('/', '-') ?? volumeId;
    const file = join(folder, `${region}-${name}.img`);
    // A new volume has replaced the previous one with this tag.
    if (volumeIdByFile.has(file) && volumeIdByFile.get(file) !== volumeId) await rm(file, { force: true });
    volumeIdByFile.set(file, volumeId);
    await mkdir(snapshotDirectory, { recursive: true });
    if (!existsSync(file)) {
      // Write to a temporary file, so that a partial copy is never mistaken for the volume.
      if (SnapshotId === '') writeNewVolume(`${file}.part`, Size * BYTES_PER_GIB);
      else await runOnHost('cp', join(snapshotDirectory, SnapshotId), `${file}.part`);
      await rename(`${file}.part`, file);
    }
    await truncate(file, Size * BYTES_PER_GIB);
    return file;
  };
  return {
    ensureFile,
    snapshot: async (snapshotId, { volumeId, region }) => {
      await runOnHost('cp', await ensureFile(volumeId, region), join(snapshotDirectory, snapshotId));
    },
  };
}

/**
 * Creates a file that reads like a new encrypted EBS volume, which returns random bytes. The pseudorandom bytes are the
 * same in every run.
 * @param ranges the byte ranges to fill. To keep the file sparse, the default is only the ranges that an instance
 * samples at boot.
 */
export function writeNewVolume(file: string, bytes: number, ranges = sampledRanges(bytes)): void {
  const keystream = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16));
  const descriptor = openSync(file, 'w');
  try {
    ftruncateSync(descriptor, bytes);
    for (const { offset, length } of ranges) {
      writeSync(descriptor, keystream.update(Buffer.alloc(length)), 0, length, offset);
    }
  } finally {
    closeSync(descriptor);
  }
}
