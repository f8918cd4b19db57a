/** New volumes for ring nodes on AWS, as templates make them: a machine takes the one with its node's tag. */

import type { EC2Client, Tag, Volume } from '@aws-sdk/client-ec2';
import { bounded, failed, using } from '../../app/operator/aws.ts';
import type { PlannedNode } from '../../app/operator/cluster/ring-plan.ts';
import { ringNodeSize, zoneOf } from '../../lib/cassandra/ring-plan.ts';
import { BACKUP_TAG, backupTagValue, ringKeyAlias, VOLUME_TAG } from '../../lib/names.ts';
import { servingRegions } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';

/** On the volume of each ring node, beside the tag that its machine looks for. */
const NODE_TAG = 'picl-idp:ring-node';
/** On a volume that another one has replaced: what it was. */
const FORMER_TAG = 'picl-idp:former-volume';
/** Until the next machine has booted. */
const WAITING_MS_MAX = 300_000;

/**
 * Makes the node's next volume, unless a run before has just made it. A volume of before is no longer found or backed up, and stays until somebody
 * deletes it.
 * @param snapshotId what it is made of; undefined: it is empty.
 */
export async function makeNextVolume(
  environment: Environment,
  node: PlannedNode,
  snapshotId: string | undefined,
): Promise<void> {
  const { dataCentre: region, name } = node;
  const { default: sdk } = await import('@aws-sdk/client-ec2');
  await using(new sdk.EC2Client({ region }), async (client) => {
    const { all, own } = await volumesOf(client, { environment, node });
    const next = own.find((volume) => isWaiting(volume) && (volume.SnapshotId || undefined) === snapshotId);
    // Made first: where EC2 refuses it, the node keeps the volume that it has.
    if (next === undefined) {
      const like = own[0] ?? all.find((volume) => tagOf(volume, VOLUME_TAG)?.startsWith(`${environment.name}/`));
      const planned = planOf(environment, node);
      const make = async () => {
        const backup = new sdk.DescribeSnapshotsCommand({ SnapshotIds: [snapshotId ?? ''] });
        const { Snapshots: snapshots = [] } = snapshotId === undefined ? {} : await client.send(backup, bounded());
        // It may have been grown by hand.
        const sizes = [...own.map(({ Size: size = 0 }) => size), ...snapshots.map(({ VolumeSize: size = 0 }) => size)];
        const create = new sdk.CreateVolumeCommand({
          ...planned,
          Size: Math.max(planned.Size, ...sizes),
          SnapshotId: snapshotId,
          TagSpecifications: [{ ResourceType: 'volume', Tags: tagsOf(environment, { node, like }) }],
        });
        await client.send(create, bounded());
      };
      await make().catch((cause: unknown) => {
        throw failed(`no new volume of ${name} can be made in ${region}`, cause);
      });
    }
    for (const volume of own) if (volume !== next) await setAside(client, volume);
  });
}

/** The volume of a node that has left is no longer found or backed up, and stays until somebody deletes it. */
export async function setVolumeAside(environment: Environment, node: PlannedNode): Promise<void> {
  const { default: sdk } = await import('@aws-sdk/client-ec2');
  await using(new sdk.EC2Client({ region: node.dataCentre }), async (client) => {
    for (const volume of (await volumesOf(client, { environment, node })).own) await setAside(client, volume);
  });
}

/** Those of all ring nodes of its region, and those that the node's machine would take. */
async function volumesOf(client: EC2Client, { environment, node }: { environment: Environment; node: PlannedNode }) {
  const { DescribeVolumesCommand } = (await import('@aws-sdk/client-ec2')).default;
  const describe = new DescribeVolumesCommand({ Filters: [{ Name: 'tag-key', Values: [NODE_TAG] }] });
  const { Volumes: all = [] } = await client.send(describe, bounded()).catch((cause: unknown) => {
    throw failed(`volumes of ring nodes in ${node.dataCentre} cannot be listed`, cause);
  });
  return { all, own: all.filter((volume) => tagOf(volume, VOLUME_TAG) === `${environment.name}/${node.name}`) };
}

async function setAside(client: EC2Client, volume: Volume): Promise<void> {
  const { CreateTagsCommand, DeleteTagsCommand } = (await import('@aws-sdk/client-ec2')).default;
  const [Resources, Value] = [[volume.VolumeId ?? ''], tagOf(volume, VOLUME_TAG)];
  const former = new CreateTagsCommand({ Resources, Tags: [{ Key: FORMER_TAG, Value }] });
  const unnamed = new DeleteTagsCommand({ Resources, Tags: [{ Key: VOLUME_TAG }, { Key: BACKUP_TAG }] });
  await client
    .send(former, bounded())
    .then(() => client.send(unnamed, bounded()))
    .catch((cause: unknown) => {
      throw failed(`${volume.VolumeId} cannot be marked as a former volume of ${Value}`, cause);
    });
}

/** An old volume may be without a machine, too. */
function isWaiting({ State: state, CreateTime: madeAt }: Volume): boolean {
  return state === 'creating' || (state === 'available' && Date.now() - Number(madeAt) < WAITING_MS_MAX);
}

/** Size, type, zone and key, as the template has them. */
function planOf(environment: Environment, { name, dataCentre }: PlannedNode) {
  const region = environment.regions.find((one) => one.name === dataCentre);
  const planned = region?.ringNodes.find((one) => one.name === name);
  if (region === undefined || planned === undefined) throw new RangeError(`${environment.name} plans no ${name}`);
  return {
    AvailabilityZone: zoneOf(region, planned).name,
    Size: ringNodeSize(environment, region).volumeGiB,
    VolumeType: 'gp3',
    Encrypted: true,
    KmsKeyId: ringKeyAlias(environment),
  } as const;
}

/** @param like a volume of the region whose other tags it gets. */
function tagsOf(
  environment: Environment,
  { node: { name, dataCentre }, like }: { readonly node: PlannedNode; readonly like: Volume | undefined },
): Tag[] {
  const isBackedUp = environment.keepsData && servingRegions(environment).some((region) => region.name === dataCentre);
  const own = {
    ...(isBackedUp ? { [BACKUP_TAG]: backupTagValue(environment) } : {}),
    Name: `${environment.name} ${name}`,
    [VOLUME_TAG]: `${environment.name}/${name}`,
    [NODE_TAG]: name,
  };
  const others = (like?.Tags ?? []).filter(
    ({ Key: key = '' }) => !(key in own) && key !== FORMER_TAG && !key.startsWith('aws:'),
  );
  return [...Object.entries(own).map(([Key, Value]) => ({ Key, Value })), ...others];
}

function tagOf({ Tags: tags = [] }: Volume, wanted: string): string | undefined {
  return tags.find(({ Key: key }) => key === wanted)?.Value;
}
