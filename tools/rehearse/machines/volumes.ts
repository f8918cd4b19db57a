/** The volumes of EC2 as devices of the machines that have them. */

import { type FileHandle, open } from 'node:fs/promises';
import type { World } from '../world.ts';
import { command, runInside } from './command.ts';
import { createVolumeFiles, type VolumeFiles } from './volume-files.ts';

const LOOP_MAJOR = 7;
const PLUG_SECONDS_MAX = 30;

export interface Volumes extends Pick<VolumeFiles, 'snapshot'> {
  /**
   * Shows a volume to a running machine, as EC2 does: a device, and its link by serial number.
   * @returns false while another machine has it still.
   */
  plug(volumeId: string, machine: Place): Promise<boolean>;
  /** Takes the device away from a running machine. */
  unplug(volumeId: string, machine: Place): Promise<void>;
  /** For a machine that has ended: its volumes are free. */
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
  /** Holds the loop device, which ends with the last who has it open: with this process, however that ends. */
  readonly handle: FileHandle;
}

/** @param folder keeps their files. */
export function createVolumes(world: Pick<World, 'moto'>, folder: string): Volumes {
  const plugged = new Map<string, Plugged>();
  const { fileOf, snapshot } = createVolumeFiles(world, folder);
  return {
    snapshot,
    plug: async (volumeId, { name, leader, region }) => {
      if (plugged.has(volumeId)) return plugged.get(volumeId)?.machineName === name;
      const loop = (await command('losetup', '--find', '--show', await fileOf(volumeId, region))).trim();
      const handle = await open(loop, 'r');
      // In use, it is only marked to end with its last user.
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
  if (code !== 0) throw new Error(`${shellCommand} ended with ${code}: ${stderr.trim()}`);
}
