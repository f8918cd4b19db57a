/** Attaches a machine's volume, then its address, at boot before its role starts. Both outlive the machine. */

import type { AttachConfig } from './config.ts';
import { associateAddress, attachVolume, type Ec2Parts } from './ec2.ts';
import { deviceOf, ensureFileSystem, ensureMounted } from './file-system.ts';
import type { MachineIdentity } from './metadata.ts';
import { writeOrigin } from './origin.ts';

const POLL_EVERY_MS = 2000;

interface AttachParts extends Ec2Parts {
  readonly machine: MachineIdentity;
  /** The folder that lists devices by serial number. */
  readonly devicesFolder: string;
  readonly now: () => number;
  /** @default 2,000: EC2 counts the calls of all machines of an account together */
  readonly pollEveryMs?: number;
}

/**
 * Attaches and mounts the volume, and associates the address. Skips what is done, so it can run at every boot and after a failure.
 * The address comes last: traffic follows it, and must find the data.
 * @throws AttachError
 */
export async function attach(parts: AttachParts, config: AttachConfig): Promise<void> {
  const { ec2, log, devicesFolder, now, pollEveryMs = POLL_EVERY_MS } = parts;
  const { instanceId, zone } = parts.machine;
  const pollOptions = { endsAt: now() + config.ATTACH_WAIT_MS_MAX, pollEveryMs, now };

  const asked = { tag: config.ATTACH_VOLUME_TAG, zone, instanceId };
  const { id: volumeId, snapshotId } = await attachVolume({ ec2, log }, asked, pollOptions);
  log.info({ volumeId }, 'volume attached');
  const device = await deviceOf(volumeId, devicesFolder, pollOptions);
  log.info({ volumeId, device }, 'device found');
  const made = await ensureFileSystem(device);
  log.info({ device, made }, 'file system there');
  const mountPoint = config.ATTACH_MOUNT_POINT;
  // Before the mount: whoever finds the rows knows where they are from.
  if (snapshotId !== undefined) await writeOrigin(mountPoint, { volumeId, snapshotId });
  const mounted = await ensureMounted(device, mountPoint);
  log.info({ device, mountPoint, mounted }, 'file system mounted');
  if (config.ATTACH_ADDRESS_ALLOCATION_TAG === undefined) return;
  const address = await associateAddress({ ec2 }, { tag: config.ATTACH_ADDRESS_ALLOCATION_TAG, instanceId });
  log.info({ address }, 'address associated');
}
