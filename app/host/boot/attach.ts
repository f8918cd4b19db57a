/** Attaches an instance's persistent EBS volume and Elastic IP at boot, before its service starts. */

import type { AttachConfig } from './config.ts';
import { associateAddress, attachVolume, type Ec2Deps } from './ec2.ts';
import { ensureFileSystem, ensureMounted, waitForDevice } from './file-system.ts';
import type { InstanceIdentity } from './metadata.ts';
import { writeOrigin } from './origin.ts';

const POLL_INTERVAL_MS = 2000;

interface AttachDeps extends Ec2Deps {
  readonly machine: InstanceIdentity;
  /** The directory that lists block devices by serial number. */
  readonly devicesFolder: string;
  readonly now: () => number;
  /** @default 2,000, because EC2 throttles API calls per account */
  readonly pollEveryMs?: number;
}

/**
 * Attaches and mounts the volume, then associates the Elastic IP, so that the data is available before traffic arrives.
 * It is idempotent and can run at every boot or after a failure.
 * @throws AttachError
 */
export async function attach(deps: AttachDeps, config: AttachConfig): Promise<void> {
  const { ec2, log, devicesFolder, now, pollEveryMs = POLL_INTERVAL_MS } = deps;
  const { instanceId, zone } = deps.machine;
  const pollOptions = { endsAt: now() + config.ATTACH_WAIT_MS_MAX, pollEveryMs, now };

  const target = { tag: config.ATTACH_VOLUME_TAG, zone, instanceId };
  const { id: volumeId, snapshotId } = await attachVolume({ ec2, log }, target, pollOptions);
  log.info({ volumeId }, 'volume attached');
  const device = await waitForDevice(volumeId, devicesFolder, pollOptions);
  log.info({ volumeId, device }, 'device found');
  const wasFormatted = await ensureFileSystem(device);
  log.info({ device, made: wasFormatted }, 'file system ready');
  const mountPoint = config.ATTACH_MOUNT_POINT;
  // Record the snapshot before mounting, so that no process mistakes restored data for current data.
  if (snapshotId !== undefined) await writeOrigin(mountPoint, { volumeId, snapshotId });
  const mounted = await ensureMounted(device, mountPoint);
  log.info({ device, mountPoint, mounted }, 'file system mounted');
  if (config.ATTACH_ADDRESS_ALLOCATION_TAG === undefined) return;
  const address = await associateAddress({ ec2 }, { tag: config.ATTACH_ADDRESS_ALLOCATION_TAG, instanceId });
  log.info({ address }, 'address associated');
}
