/** Attaches an instance's persistent EBS volume and Elastic IP at boot, before its service starts. */

import { EC2Client } from '@aws-sdk/client-ec2';
import { systemClock } from '../../platform/concurrency/waiting.ts';
import type { Log } from '../../platform/log/log.ts';
import { type AttachConfig, readAttachConfig } from './config.ts';
import { associateAddress, attachVolume, type Ec2Deps } from './ec2.ts';
import { DEVICES_FOLDER, ensureFileSystem, ensureMounted, waitForDevice } from './file-system.ts';
import { type InstanceIdentity, readInstanceIdentity } from './metadata.ts';
import { writeOrigin } from './origin.ts';

const POLL_INTERVAL_MS = 2000;
const ATTEMPTS_MAX = 4;

interface AttachDeps extends Ec2Deps {
  readonly machine: InstanceIdentity;
  /** The directory that lists block devices by serial number. */
  readonly devicesFolder: string;
  readonly now: () => number;
  /** @default 2,000, because EC2 throttles API calls per account */
  readonly intervalMs?: number;
}

/** Runs {@link attach} with the settings in the environment. @throws ConfigError or AttachError */
export async function attachToThisInstance(log: Log): Promise<void> {
  const config = readAttachConfig(process.env);
  const instance = await readInstanceIdentity(process.env);
  log.info({ ...instance }, 'instance identified');
  const ec2 = new EC2Client({ region: config.ATTACH_REGION, maxAttempts: ATTEMPTS_MAX });
  try {
    await attach({ ec2, log, machine: instance, devicesFolder: DEVICES_FOLDER, now: Date.now }, config);
  } finally {
    ec2.destroy();
  }
}

/**
 * Attaches and mounts the volume, then associates the Elastic IP, so that the data is available before traffic arrives.
 * It is idempotent and can run at every boot or after a failure.
 * @throws AttachError
 */
export async function attach(deps: AttachDeps, config: AttachConfig): Promise<void> {
  const { ec2, log, devicesFolder, now, intervalMs = POLL_INTERVAL_MS } = deps;
  const { instanceId, zone } = deps.machine;
  const pollOptions = {
    startedAt: now(),
    timeoutMs: config.ATTACH_WAIT_MS_MAX,
    intervalMs,
    clock: { ...systemClock, now },
  };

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
