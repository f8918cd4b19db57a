/** Lists the EBS snapshots of an environment's Cassandra nodes, whether taken by AWS Backup or manually. */

import type { Snapshot } from '@aws-sdk/client-ec2';
import * as z from 'zod';
import { type ClusterPlan, type PlannedNode, servingRegions } from '../../../app/cassandra/admin/cluster-plan.ts';
import { timeoutOptions, withClient, wrapAwsError } from '../../../app/platform/aws/aws.ts';
import { VOLUME_TAG } from '../../../lib/model/names.ts';
import type { Environment } from '../../../regions/schema.ts';
import { BACKUP_TIME_TAG, type Backup, type Backups } from './target.ts';

/** EC2 gives every copied snapshot this volume id. */
const COPY_VOLUME_ID = 'vol-ffffffff';

/**
 * Lists the snapshots by node name. Skips the witness (the tie-breaker node), because every region also stores its
 * data. If the environment has no scheduled backups (`keepsData` is false), also skips nodes that have no snapshots.
 */
export async function readBackups(environment: Environment, plan: ClusterPlan): Promise<Backups> {
  const servingNodes = plan.nodes.filter(({ dataCentre }) => servingRegions(plan).includes(dataCentre));
  const snapshotsByNode = await Promise.all(
    servingNodes.map(async (node) => [node.name, await listSnapshots(environment, node)] as const),
  );
  return new Map(snapshotsByNode.filter(([, nodeSnapshots]) => environment.keepsData || nodeSnapshots.length > 0));
}

/** Finds snapshots by the tag copied from their volume, because the volume itself may be gone. */
async function listSnapshots(
  environment: Environment,
  { name, dataCentre: region }: PlannedNode,
): Promise<readonly Backup[]> {
  const { DescribeSnapshotsCommand, EC2Client } = (await import('@aws-sdk/client-ec2')).default;
  return withClient(new EC2Client({ region }), async (client) => {
    const Filters = [
      { Name: `tag:${VOLUME_TAG}`, Values: [`${environment.name}/${name}`] },
      { Name: 'status', Values: ['completed'] },
    ];
    const describe = new DescribeSnapshotsCommand({ OwnerIds: [environment.account], Filters });
    const { Snapshots: snapshots = [] } = await client.send(describe, timeoutOptions()).catch((cause: unknown) => {
      throw wrapAwsError(`backups of ${name} cannot be listed`, cause);
    });
    return snapshots.flatMap((snapshot) => toBackup(snapshot, region) ?? []);
  });
}

/**
 * The StartTime of a copied snapshot is the time of copying. Operators can tag the copy with the time of the original,
 * which is then used instead.
 * @returns undefined for a copy without the tag, because a restore would skip the revocations before the copying.
 */
function toBackup(snapshot: Snapshot, region: string): Backup | undefined {
  const { SnapshotId: id = '', StartTime: startedAt, Tags: tags = [] } = snapshot;
  const taggedTime = tags.find(({ Key: key }) => key === BACKUP_TIME_TAG)?.Value;
  if (taggedTime === undefined && snapshot.VolumeId === COPY_VOLUME_ID) {
    console.error(
      `WARNING: ${id} in ${region} is ignored, because it is a copy without the tag ${BACKUP_TIME_TAG}: run npx picl-idp backups fetch again, or see docs/operations/ring-restore.md#copies-from-the-other-region`,
    );
    return undefined;
  }
  if (taggedTime === undefined) return { id, at: Number(startedAt) };
  const at = Date.parse(taggedTime);
  if (z.iso.datetime({ offset: true }).safeParse(taggedTime).success && at <= Number(startedAt)) return { id, at };
  throw new Error(
    `tag ${BACKUP_TIME_TAG} of ${id} in ${region}: got "${taggedTime}", allowed: a time such as 2026-12-24T09:12:07Z, no later than the snapshot's ${startedAt?.toISOString()}; correct or delete the tag`,
  );
}
