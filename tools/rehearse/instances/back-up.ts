/**
 * Implements `npm run rehearse -- backup`, which emulates a nightly AWS Backup run. It creates snapshots in moto (the
 * AWS API mock) and copies the files that back the Cassandra volumes.
 */

import * as z from 'zod';
import type { EmulatedAccount } from '../world.ts';
import { command } from './command.ts';
import { whileFrozen } from './container.ts';
import type { Fleet } from './fleet.ts';
import type { Volumes } from './volumes.ts';

const tagsSchema = z.object({ Tags: z.array(z.object({ Key: z.string(), Value: z.string() })) });

export async function backUp(
  { members }: Fleet,
  { moto, volumes }: Pick<EmulatedAccount, 'moto'> & { readonly volumes: Volumes },
): Promise<void> {
  for (const { name, instance, local } of [...members.values()]) {
    const { region, tags } = instance;
    const [leader, volumeId] = [local?.leader, local?.volumeIds[0]];
    if (tags['picl-idp:role'] !== 'ring-node' || leader === undefined || volumeId === undefined) continue;
    const callEc2 = (operation: string, parameters: object) =>
      moto.call({ service: 'ec2', region, operation, parameters });
    const { Tags: all } = tagsSchema.parse(
      await callEc2('DescribeTags', { Filters: [{ Name: 'resource-id', Values: [volumeId] }] }),
    );
    const TagSpecifications = [{ ResourceType: 'snapshot', Tags: all.filter(({ Key }) => !Key.startsWith('aws:')) }];
    // Freeze the container, so that the slow file copy is a point-in-time snapshot.
    await whileFrozen(name, async () => {
      // Freezing the file system flushes it. Unfreeze it immediately, because a frozen file system would outlive a
      // killed container and the rehearsal.
      const mounted = `/proc/${leader}/root/var/lib/cassandra`;
      await command('sh', '-c', 'fsfreeze --freeze "$0" && fsfreeze --unfreeze "$0"', mounted);
      const snapshot = await callEc2('CreateSnapshot', { VolumeId: volumeId, TagSpecifications });
      await volumes.snapshot(z.object({ SnapshotId: z.string() }).parse(snapshot).SnapshotId, { volumeId, region });
    });
  }
}
