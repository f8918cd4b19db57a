/** A night of AWS Backup in a rehearsal: moto learns of the snapshots, and their files are copied. */

import * as z from 'zod';
import type { World } from '../world.ts';
import { runInside } from './command.ts';
import type { Fleet } from './fleet.ts';
import type { Volumes } from './volumes.ts';

const FREEZE_SECONDS_MAX = 60;
const tagsSchema = z.object({ Tags: z.array(z.object({ Key: z.string(), Value: z.string() })) });

export async function backUp(
  { members }: Fleet,
  { moto, volumes }: Pick<World, 'moto'> & { readonly volumes: Volumes },
): Promise<void> {
  for (const { name, instance, local } of [...members.values()]) {
    const { region, tags } = instance;
    const [leader, volumeId] = [local?.leader, local?.volumeIds[0]];
    if (tags['picl-idp:role'] !== 'ring-node' || leader === undefined || volumeId === undefined) continue;
    const ask = (operation: string, parameters: object) => moto.call({ service: 'ec2', region, operation, parameters });
    const freeze = (option: string) => runInside(leader, `fsfreeze ${option} /var/lib/cassandra`, FREEZE_SECONDS_MAX);
    const { Tags: all } = tagsSchema.parse(
      await ask('DescribeTags', { Filters: [{ Name: 'resource-id', Values: [volumeId] }] }),
    );
    const TagSpecifications = [{ ResourceType: 'snapshot', Tags: all.filter(({ Key }) => !Key.startsWith('aws:')) }];
    // A snapshot is of one moment, and a copy takes its time.
    const { code, stderr } = await freeze('--freeze');
    if (code !== 0) throw new Error(`the volume of ${name} does not stand still: ${stderr.trim()}`);
    try {
      const made = await ask('CreateSnapshot', { VolumeId: volumeId, TagSpecifications });
      await volumes.snapshot(z.object({ SnapshotId: z.string() }).parse(made).SnapshotId, { volumeId, region });
    } finally {
      await freeze('--unfreeze');
    }
  }
}
