/**
 * Attaches EBS volumes in a rehearsal (the local emulation of AWS). Each volume is a file, which an instance's
 * container sees as a loop device.
 */

import { type FileHandle, open } from 'node:fs/promises';
import type { EmulatedAccount } from '../world.ts';
import { command, runInContainer } from './command.ts';
import { createVolumeFiles, type VolumeFiles } from './volume-files.ts';

const LOOP_MAJOR = 7;
const PLUG_SECONDS_MAX = 30;

export interface Volumes extends Pick<VolumeFiles, 'snapshot'> {
  /**
   * Creates the device node and its by-id symlink in a running container, as on EC2.
   * @returns false if the volume is still attached to another instance.
   */
  attach(volumeId: string, machine: AttachTarget): Promise<boolean>;
  /** Removes the device from a running container. */
  detach(volumeId: string, machine: AttachTarget): Promise<void>;
  /** Releases all volumes of a stopped instance. */
  release(machineName: string): Promise<void>;
}

interface AttachTarget {
  readonly name: string;
  readonly leader: number;
  readonly region: string;
}

interface Attachment {
  readonly machineName: string;
  readonly device: string;
  /** Keeps the loop device alive. The kernel frees it on last close, even if this process crashes. */
  readonly handle: FileHandle;
}

/** @param folder the directory for the volume files. */
export function createVolumes(world: Pick<EmulatedAccount, 'moto'>, folder: string): Volumes {
  const attachments = new Map<string, Attachment>();
  const { fileOf, snapshot } = createVolumeFiles(world, folder);
  return {
    snapshot,
    attach: async (volumeId, { name, leader, region }) => {
      if (attachments.has(volumeId)) return attachments.get(volumeId)?.machineName === name;
      const loop = (await command('losetup', '--find', '--show', await fileOf(volumeId, region))).trim();
      const handle = await open(loop, 'r');
      // Detaching an open loop device only marks it for removal on last close.
      await command('losetup', '--detach', loop);
      const taken = [...attachments.values()].filter((one) => one.machineName === name).map(({ device }) => device);
      const device = [1, 2, 3, 4, 5, 6, 7, 8]
        .map((number) => `/dev/nvme${number}n1`)
        .find((one) => !taken.includes(one));
      attachments.set(volumeId, { machineName: name, device: device ?? '', handle });
      await runOrThrow(
        leader,
        `mknod -m 660 ${device} b ${LOOP_MAJOR} ${loop.replace(/\D/g, '')} && mkdir -p /dev/disk/by-id && ln -sfn ${device} ${deviceLinkOf(volumeId)}`,
      );
      return true;
    },
    detach: async (volumeId, { name, leader }) => {
      const one = attachments.get(volumeId);
      if (one?.machineName !== name) return;
      await runOrThrow(leader, `rm -f ${deviceLinkOf(volumeId)} ${one.device}`);
      attachments.delete(volumeId);
      await one.handle.close();
    },
    release: async (machineName) => {
      for (const [volumeId, one] of attachments) {
        if (one.machineName !== machineName) continue;
        attachments.delete(volumeId);
        await one.handle.close();
      }
    },
  };
}

/** Returns the path of a volume's by-id symlink. An EBS volume's serial number is its ID without the hyphen. */
function deviceLinkOf(volumeId: string): string {
  return `/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_${volumeId.replace('-', '')}`;
}

async function runOrThrow(leader: number, shellCommand: string): Promise<void> {
  const { code, stderr } = await runInContainer(leader, shellCommand, PLUG_SECONDS_MAX);
  if (code !== 0) throw new Error(`${shellCommand} exited with ${code}: ${stderr.trim()}`);
}
