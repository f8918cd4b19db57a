/** Finds a volume's block device, formats it if it is blank, and mounts and grows its file system. */

import { existsSync } from 'node:fs';
import { mkdir, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { type PollOptions, poll } from '../../platform/concurrency/waiting.ts';
import { AttachError } from './attach-error.ts';
import { findWrittenBlock, readRange } from './blank-device.ts';
import { command } from './command.ts';

/** udev links block devices here by serial number. */
export const DEVICES_FOLDER = '/dev/disk/by-id';

// XFS suits all volumes better than ext4: its allocation groups let Cassandra write large files in parallel, and it
// allocates inodes dynamically, so neither Cassandra nor a log queue can run out of them.
const FILE_SYSTEM = 'xfs';
/** Disables setuid programs, device files and access time updates. */
const MOUNT_OPTIONS = 'nosuid,nodev,noatime';
/** `sb_inprogress` of the XFS superblock: mkfs sets it with its first write and clears it with its last. */
const XFS_IN_PROGRESS = { offset: 126, length: 1 };
/** `blkid` found nothing. */
const EXIT_NOTHING_FOUND = 2;
/** `findmnt` found nothing. */
const EXIT_NOT_MOUNTED = 1;
/** Exists if the system was booted with systemd. @see sd_booted(3) */
const SYSTEMD_FOLDER = '/run/systemd/system';
const SYSTEMD_RUN_OPTIONS = ['--quiet', '--collect', '--pipe', '--wait'];

/** The `blkid` fields of a device, such as TYPE and PTTYPE. Empty if the device has no signature. */
type Signatures = Readonly<Record<string, string>>;

/**
 * Waits for the volume's block device to appear.
 * @returns the device path, for example /dev/nvme1n1.
 * @throws AttachError DEVICE_MISSING.
 */
export async function waitForDevice(
  volumeId: string,
  devicesFolder: string,
  pollOptions: PollOptions,
): Promise<string> {
  // An EBS volume's serial number is its id without the hyphen.
  const link = join(devicesFolder, `nvme-Amazon_Elastic_Block_Store_${volumeId.replace('-', '')}`);
  const device = await poll(pollOptions, () => realpath(link).catch(() => undefined));
  if (device === undefined) throw new AttachError('DEVICE_MISSING', `${link} did not appear in time`);
  return device;
}

/**
 * Creates a file system on a device that has none. It formats only if `blkid` finds no signature and every sampled block looks unwritten.
 * @returns whether the file system was created by this call.
 * @throws AttachError DEVICE_NOT_BLANK, DEVICE_UNREADABLE or FILE_SYSTEM_INCOMPLETE, with nothing written; COMMAND_FAILED.
 */
export async function ensureFileSystem(device: string): Promise<boolean> {
  const { DEVNAME: _, ...signatures } = await readSignatures(device);
  if (signatures['TYPE'] === FILE_SYSTEM) {
    await checkComplete(device);
    return false;
  }
  const signatureList = Object.entries(signatures).map(([name, value]) => `${name}=${value}`);
  // An Atari partition table has no magic number, so `blkid` sometimes reports one in random bytes. Ignore that
  // signature: block sampling still detects a real table.
  const isAtari = signatureList.join() === 'PTTYPE=atari';
  if (signatureList.length > 0 && !isAtari) throw notBlankError(device, `blkid found ${signatureList.join(' ')}`);
  const writtenOffset = await findWrittenBlock(device);
  if (writtenOffset !== undefined)
    throw notBlankError(device, `the block at byte ${writtenOffset} is neither zeros nor random`);
  // -K: do not discard blocks. -f: skip the signature check of mkfs, which would report the same false Atari table.
  await command(`mkfs.${FILE_SYSTEM}`, ['-q', '-K', ...(isAtari ? ['-f'] : []), device]);
  return true;
}

function notBlankError(device: string, reason: string): AttachError {
  return new AttachError(
    'DEVICE_NOT_BLANK',
    `${device} has no XFS file system and is not formatted, because it may hold data: ${reason}. ` +
      `Take a snapshot, then repair it (xfs_repair ${device}) or replace the volume`,
  );
}

/**
 * Throws if the superblock is marked as unfinished. That usually means an interrupted mkfs, but reformatting would be
 * unsafe. Backup superblocks keep the flag permanently, so a file system with data also has the flag if its primary
 * superblock was restored from a backup.
 */
async function checkComplete(device: string): Promise<void> {
  const [inProgress] = await readRange(device, XFS_IN_PROGRESS);
  if (inProgress === 0) return;
  throw new AttachError(
    'FILE_SYSTEM_INCOMPLETE',
    `the XFS superblock of ${device} is marked as unfinished: mkfs was interrupted, or the superblock is damaged. ` +
      `If the volume has never held data, run "mkfs.xfs -f ${device}"; otherwise take a snapshot and run "xfs_repair ${device}"`,
  );
}

/**
 * Mounts a device unless it is already mounted, and grows the file system to the size of the volume.
 * @returns whether this call mounted the device.
 * @throws AttachError MOUNT_POINT_TAKEN, COMMAND_FAILED.
 */
export async function ensureMounted(device: string, mountPoint: string): Promise<boolean> {
  const mountedDevice = await findMountedDevice(mountPoint);
  if (mountedDevice !== undefined && mountedDevice !== device)
    throw new AttachError('MOUNT_POINT_TAKEN', `${mountedDevice} is mounted on ${mountPoint} instead of ${device}`);
  if (mountedDevice === undefined) {
    await mkdir(mountPoint, { recursive: true });
    await mount(device, mountPoint);
  }
  await command('xfs_growfs', ['-d', mountPoint]);
  return mountedDevice === undefined;
}

/**
 * Mounts through `systemd-run` if systemd is running, because a mount inside a sandboxed unit is invisible to other
 * units. `systemd-mount` is unsuitable: it waits for udev, which containers do not have.
 */
async function mount(device: string, mountPoint: string): Promise<void> {
  const parameters = ['--types', FILE_SYSTEM, '--options', MOUNT_OPTIONS, device, mountPoint];
  if (existsSync(SYSTEMD_FOLDER)) await command('systemd-run', [...SYSTEMD_RUN_OPTIONS, 'mount', ...parameters]);
  else await command('mount', parameters);
}

async function readSignatures(device: string): Promise<Signatures> {
  const output = await command('blkid', ['--probe', '--output', 'export', device], EXIT_NOTHING_FOUND);
  const lines = output.split('\n').filter((line) => line.includes('='));
  return Object.fromEntries(lines.map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]));
}

/** Returns the device that is mounted at the path, or the topmost one if there are several. */
async function findMountedDevice(mountPoint: string): Promise<string | undefined> {
  const output = await command(
    'findmnt',
    ['--noheadings', '--raw', '--output', 'SOURCE', '--mountpoint', mountPoint],
    EXIT_NOT_MOUNTED,
  );
  return output.trim().split('\n').filter(Boolean).at(-1);
}
