/** Attaches emulated EBS volumes to containers as loop devices. */

import { type FileHandle, open } from 'node:fs/promises';
import type { World } from '../world.ts';
import { command, runInside } from './command.ts';
import { createVolumeFiles, type VolumeFiles } from './volume-files.ts';

const LOOP_MAJOR = 7;
const PLUG_SECONDS_MAX = 30;

export interface Volumes extends Pick<VolumeFiles, 'snapshot'> {
  /**
   * Creates the device node and its by-id symlink in a running container, as on EC2.
   * @returns false if the volume is still attached to another instance.
   */
  plug(volumeId: string, machine: Place): Promise<boolean>;
  /** Removes the device from a running container. */
  unplug(volumeId: string, machine: Place): Promise<void>;
  /** Releases all volumes of a stopped instance. */
  release(machineName: string): Promise<void>;
}

interface Place {
  readonly name: string;
  readonly leader: number;
  readonly region: string;
}

interface Plugged {
  readonly machineName: string;
  readonly device: string;
  /** Keeps the loop device alive. The kernel frees it on last close, even if this process crashes. */
  readonly handle: FileHandle;
}

/** @param folder the directory for the volume files. */
export function createVolumes(world: Pick<World, 'moto'>, folder: string): Volumes {
  const plugged = new Map<string, Plugged>();
  const { fileOf, snapshot } = createVolumeFiles(world, folder);
  return {
    snapshot,
    plug: async (volumeId, { name, leader, region }) => {
      if (plugged.has(volumeId)) return plugged.get(volumeId)?.machineName === name;
      const loop = (await command('losetup', '--find', '--show', await fileOf(volumeId, region))).trim();
      const handle = await open(loop, 'r');
      // Detaching an open loop device only marks it for removal on last close.
      await command('losetup', '--detach', loop);
      const taken = [...plugged.values()].filter((one) => one.machineName === name).map(({ device }) => device);
      const device = [1, 2, 3, 4, 5, 6, 7, 8]
        .map((number) => `/dev/nvme${number}n1`)
        .find((one) => !taken.includes(one));
      plugged.set(volumeId, { machineName: name, device: device ?? '', handle });
      await inside(
        leader,
        `mknod -m 660 ${device} b ${LOOP_MAJOR} ${loop.replace(/\D/g, '')} && mkdir -p /dev/disk/by-id && ln -sfn ${device} ${linkOf(volumeId)}`,
      );
      return true;
    },
    unplug: async (volumeId, { name, leader }) => {
      const one = plugged.get(volumeId);
      if (one?.machineName !== name) return;
      await inside(leader, `rm -f ${linkOf(volumeId)} ${one.device}`);
      plugged.delete(volumeId);
      await one.handle.close();
    },
    release: async (machineName) => {
      for (const [volumeId, one] of plugged) {
        if (one.machineName !== machineName) continue;
        plugged.delete(volumeId);
        await one.handle.close();
      }
    },
  };
}

/** An EBS volume's serial number is its id without the hyphen. */
function linkOf(volumeId: string): string {
  return `/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_${volumeId.replace('-', '')}`;
}

async function inside(leader: number, shellCommand: string): Promise<void> {
  const { code, stderr } = await runInside(leader, shellCommand, PLUG_SECONDS_MAX);
  if (code !== 0) throw new Error(`${shellCommand} exited with ${code}: ${stderr.trim()}`);
}
