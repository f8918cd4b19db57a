/**
 * Implements `npm run rehearse -- backup`, which emulates a nightly AWS Backup run. It creates snapshots in moto (the
 * AWS API mock) and copies the files that back the Cassandra volumes.
 */

import * as z from 'zod';
import type { EmulatedAccount } from '../types.ts';
import { runOnHost } from './command.ts';
import { whileFrozen } from './container.ts';
import type { Fleet } from './fleet.ts';
import type { Volumes } from './volumes.ts';

const tagsSchema = z.object({ Tags: z.array(z.object({ Key: z.string(), Value: z.string() })) });

export async function backUp(
  { members }: Fleet,
  { moto, volumes }: Pick<EmulatedAccount, 'moto'> & { readonly volumes: Volumes },
): Promise<void> {
  for (const { name, instance, container } of [...members.values()]) {
    const { region, tags } = instance;
    const initPid = container?.initPid;
    const volumeId = container?.volumeIds[0];
    if (tags['picl-idp:role'] !== 'ring-node' || initPid === undefined || volumeId === undefined) continue;
    const callEc2 = (operation: string, parameters: object) =>
      moto.call({ service: 'ec2', region, operation, parameters });
    const { Tags: volumeTags } = tagsSchema.parse(
      await callEc2('DescribeTags', { Filters: [{ Name: 'resource-id', Values: [volumeId] }] }),
    );
    const TagSpecifications = [
      { ResourceType: 'snapshot', Tags: volumeTags.filter(({ Key }) => !Key.startsWith('aws:')) },
    ];
    // Pause the container's processes, so that the volume does not change during the slow file copy.
    await whileFrozen(name, async () => {
      // `fsfreeze` is used only to flush the file system. Unfreeze immediately: if the container were killed, a frozen
      // file system would stay frozen, even after the rehearsal exits.
      const mountPoint = `/proc/${initPid}/root/var/lib/cassandra`;
      await runOnHost('sh', '-c', 'fsfreeze --freeze "$0" && fsfreeze --unfreeze "$0"', mountPoint);
      const snapshot = await callEc2('CreateSnapshot', { VolumeId: volumeId, TagSpecifications });
      await volumes.snapshot(z.object({ SnapshotId: z.string() }).parse(snapshot).SnapshotId, { volumeId, region });
    });
  }
}
