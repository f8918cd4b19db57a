/** Backups of a test ring's nodes: copies of their folders, in place of snapshots of volumes. */

import { randomUUID } from 'node:crypto';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { markSeen, type VolumeConfig } from '../../../app/cassandra-node/configuration/volume.ts';
import { writeOrigin } from '../../../app/machine/origin.ts';
import type { RingDescription } from './plan.ts';

/** Cassandra compares the times of files with what its log of compactions says. */
const WHOLE = { recursive: true, preserveTimestamps: true };

/** Of a node that stands still meanwhile. */
export async function takeBackup(volume: VolumeConfig, { backupsFolder }: RingDescription): Promise<void> {
  // On a server, the program beside Cassandra does it each minute.
  await markSeen(volume.RING_NODE_DATA_FOLDER, Date.now());
  await cp(volume.RING_NODE_DATA_FOLDER, join(backupsFolder, volume.RING_NODE_NAME, String(Date.now())), WHOLE);
}

/** Does what EC2 and a machine's boot do with a snapshot. */
export async function copyBack(
  backup: string,
  volume: VolumeConfig,
  { backupsFolder }: RingDescription,
): Promise<void> {
  await cp(join(backupsFolder, volume.RING_NODE_NAME, backup), volume.RING_NODE_DATA_FOLDER, WHOLE);
  await writeOrigin(volume.RING_NODE_DATA_FOLDER, { volumeId: randomUUID(), snapshotId: backup });
}
