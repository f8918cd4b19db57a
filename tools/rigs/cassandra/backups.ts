/** Backs up and restores nodes of the local Cassandra test cluster. Directory copies simulate EBS snapshots. */

import { randomUUID } from 'node:crypto';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { recordLastSeenTime, type VolumeConfig } from '../../../app/cassandra/node/configuration/volume.ts';
import { writeOrigin } from '../../../app/host/boot/origin.ts';
import type { TestClusterDescription } from './plan.ts';

/** Timestamps are preserved, because Cassandra checks file times against its compaction log. */
const COPY_OPTIONS = { recursive: true, preserveTimestamps: true };

/** Copies a node's data directory. The caller must pause the node during the copy. */
export async function takeBackup(volume: VolumeConfig, { backupsFolder }: TestClusterDescription): Promise<void> {
  // Record on the volume when the node was last a cluster member. On AWS, the node's sidecar process updates this
  // timestamp every minute.
  await recordLastSeenTime(volume.RING_NODE_DATA_FOLDER, Date.now());
  await cp(volume.RING_NODE_DATA_FOLDER, join(backupsFolder, volume.RING_NODE_NAME, String(Date.now())), COPY_OPTIONS);
}

/** Restores a backup, as creating a volume from a snapshot and booting the instance would. */
export async function restoreBackup(
  backupId: string,
  volume: VolumeConfig,
  { backupsFolder }: TestClusterDescription,
): Promise<void> {
  await cp(join(backupsFolder, volume.RING_NODE_NAME, backupId), volume.RING_NODE_DATA_FOLDER, COPY_OPTIONS);
  await writeOrigin(volume.RING_NODE_DATA_FOLDER, { volumeId: randomUUID(), snapshotId: backupId });
}
