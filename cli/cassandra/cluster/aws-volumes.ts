/**
 * Creates and assigns replacement EBS volumes for Cassandra nodes. Tags track a volume's lifecycle: it is created with
 * NEXT_TAG, gets VOLUME_TAG when it is assigned to its node, and gets FORMER_TAG when it is replaced. At boot, an
 * instance attaches the volume whose VOLUME_TAG names its node.
 */

import type { EC2Client, Tag, Volume } from '@aws-sdk/client-ec2';
import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import { timeoutOptions, withClient, wrapAwsError } from '../../../app/platform/aws/aws.ts';
import { waitForCondition } from '../../../app/platform/concurrency/wait-for-condition.ts';
import type { Clock } from '../../../app/platform/concurrency/waiting.ts';
import { BACKUP_TAG, backupTagValue, NODE_TAG, ringKeyAlias, VOLUME_TAG } from '../../../lib/model/names.ts';
import { ringNodeSize, zoneOf } from '../../../lib/model/ring-plan.ts';
import { servingRegions } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';

/** Marks a replaced volume. The value names its former node. */
const FORMER_TAG = 'picl-idp:former-volume';
/**
 * Marks a volume that was created for a node but is not assigned to it yet. No instance attaches such a volume, and it
 * is not backed up.
 */
const NEXT_TAG = 'picl-idp:next-volume';
/** How long a new volume may stay unattached while the next instance boots. */
const MAX_UNATTACHED_MS = 300_000;
/** Timeout for creating a volume. EC2 usually takes seconds, even from a snapshot. */
const CREATE_TIMEOUT_MS = 600_000;
/**
 * How long a change may take to appear in EC2's eventually consistent listings. A volume that is missing for longer
 * does not exist.
 */
const CONSISTENCY_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 1000;

interface VolumeRequest {
  readonly environment: Environment;
  readonly node: PlannedNode;
  /** Undefined for an empty volume. */
  readonly snapshotId: string | undefined;
  readonly clock: Clock;
}

/**
 * Creates the node's next volume, or reuses the one that an earlier call created, and waits until it is available. The node keeps its current volume.
 * @returns the id of the next volume.
 */
export async function prepareNextVolume(request: VolumeRequest): Promise<string> {
  const { node, snapshotId } = request;
  const { default: sdk } = await import('@aws-sdk/client-ec2');
  return withClient(new sdk.EC2Client({ region: node.dataCentre }), async (client) => {
    try {
      const { own: assigned, prepared } = await listVolumes(client, request);
      const reusable = [...assigned.filter(isAwaitingAttachment), ...prepared].find(
        (volume) => (volume.SnapshotId || undefined) === snapshotId && (volume.Size ?? 0) >= largestSize(assigned),
      );
      const volumeId = reusable?.VolumeId ?? (await createVolume(client, request));
      await waitUntilCreated(client, volumeId, request);
      return volumeId;
    } catch (cause) {
      throw wrapAwsError(`cannot create a volume for ${node.name} in ${node.dataCentre}`, cause);
    }
  });
}

/** Assigns the next volume to the node once it is available. The previous volume is no longer attached or backed up, and is not deleted. */
export async function switchToNextVolume(request: VolumeRequest): Promise<void> {
  const { environment, node, clock } = request;
  const volumeId = await prepareNextVolume(request);
  const { default: sdk } = await import('@aws-sdk/client-ec2');
  await withClient(new sdk.EC2Client({ region: node.dataCentre }), async (client) => {
    await retag(client, volumeId, { add: assignmentTags(environment, node), remove: [NEXT_TAG] }).catch(
      (cause: unknown) => {
        throw wrapAwsError(
          `${volumeId} cannot be tagged as the volume of ${node.name}, which may now have two: run this command again before its instance restarts`,
          cause,
        );
      },
    );
    // Tags are eventually consistent, and the next instance must not find the previous volume.
    const what = `${volumeId} as the only volume of ${node.name}`;
    await waitForCondition({ what, timeoutMs: CONSISTENCY_TIMEOUT_MS, clock, onWaiting: () => undefined }, async () => {
      const { own: assigned } = await listVolumes(client, request);
      const previous = assigned.filter(({ VolumeId: id }) => id !== volumeId);
      for (const volume of previous) await retireVolume(client, volume);
      return assigned.length === 1 && previous.length === 0 ? undefined : 'EC2 does not list the new tags yet';
    });
  });
}

async function createVolume(client: EC2Client, request: VolumeRequest): Promise<string> {
  const { environment, node, snapshotId } = request;
  const { default: sdk } = await import('@aws-sdk/client-ec2');
  const { all, own: assigned } = await listVolumes(client, request);
  const like = assigned[0] ?? all.find((volume) => tagOf(volume, VOLUME_TAG)?.startsWith(`${environment.name}/`));
  const planned = plannedVolumeSettings(environment, node);
  const describeSnapshot = new sdk.DescribeSnapshotsCommand({ SnapshotIds: [snapshotId ?? ''] });
  const { Snapshots: snapshots = [] } =
    snapshotId === undefined ? {} : await client.send(describeSnapshot, timeoutOptions());
  const create = new sdk.CreateVolumeCommand({
    ...planned,
    // The current volume may have been resized manually.
    Size: Math.max(planned.Size, largestSize(assigned), ...snapshots.map(({ VolumeSize: size = 0 }) => size)),
    SnapshotId: snapshotId,
    TagSpecifications: [{ ResourceType: 'volume', Tags: initialTags(environment, { node, like }) }],
  });
  const { VolumeId: volumeId = '' } = await client.send(create, timeoutOptions());
  return volumeId;
}

/** EC2 checks the KMS key after CreateVolume has succeeded. If the check fails, the volume disappears or enters the state `error`. */
async function waitUntilCreated(client: EC2Client, volumeId: string, request: VolumeRequest): Promise<void> {
  const { environment, clock } = request;
  const startedAt = clock.now();
  for (let lastListedAt = startedAt; ; await clock.sleep(POLL_INTERVAL_MS)) {
    const state = (await listVolumes(client, request)).all.find(({ VolumeId: id }) => id === volumeId)?.State;
    if (state === 'available' || state === 'in-use') return;
    if (state !== undefined) lastListedAt = clock.now();
    const hasFailed = state === undefined ? clock.now() - lastListedAt >= CONSISTENCY_TIMEOUT_MS : state !== 'creating';
    if (hasFailed) {
      const outcome = state === undefined ? 'does not exist' : `is in the state "${state}"`;
      throw new Error(
        `EC2 accepted the request, but ${volumeId} ${outcome}. Check that the KMS key ${ringKeyAlias(environment)} is enabled and that you may use it (docs/operations/ring-operation.md#operator-permissions). The node keeps its current volume`,
      );
    }
    if (clock.now() - startedAt >= CREATE_TIMEOUT_MS)
      throw new Error(`${volumeId} is still being created after ${CREATE_TIMEOUT_MS / 1000} s: run this command again`);
  }
}

/** Untags a removed node's volume, so that it is no longer attached or backed up. The volume is not deleted. */
export async function retireNodeVolumes(environment: Environment, node: PlannedNode): Promise<void> {
  const { default: sdk } = await import('@aws-sdk/client-ec2');
  await withClient(new sdk.EC2Client({ region: node.dataCentre }), async (client) => {
    for (const volume of (await listVolumes(client, { environment, node })).own) await retireVolume(client, volume);
  });
}

/**
 * Lists the region's Cassandra volumes.
 * - `all`: the volumes of all nodes.
 * - `own`: the volumes assigned to this node, which its instance would attach.
 * - `prepared`: the volumes that were created for this node and never used.
 */
async function listVolumes(client: EC2Client, { environment, node }: { environment: Environment; node: PlannedNode }) {
  const { DescribeVolumesCommand } = (await import('@aws-sdk/client-ec2')).default;
  const describe = new DescribeVolumesCommand({ Filters: [{ Name: 'tag-key', Values: [NODE_TAG] }] });
  const { Volumes: all = [] } = await client.send(describe, timeoutOptions()).catch((cause: unknown) => {
    throw wrapAwsError(`cannot list the Cassandra volumes in ${node.dataCentre}`, cause);
  });
  const tagged = (key: string) => all.filter((volume) => tagOf(volume, key) === `${environment.name}/${node.name}`);
  // An interrupted switch can leave NEXT_TAG on a volume that was used afterwards.
  const isUnused = (volume: Volume) =>
    (tagOf(volume, VOLUME_TAG) ?? tagOf(volume, FORMER_TAG)) === undefined &&
    (volume.State === 'creating' || volume.State === 'available');
  return { all, own: tagged(VOLUME_TAG), prepared: tagged(NEXT_TAG).filter(isUnused) };
}

async function retireVolume(client: EC2Client, volume: Volume): Promise<void> {
  const Value = tagOf(volume, VOLUME_TAG);
  const tags = { add: [{ Key: FORMER_TAG, Value }], remove: [VOLUME_TAG, BACKUP_TAG] };
  await retag(client, volume.VolumeId ?? '', tags).catch((cause: unknown) => {
    throw wrapAwsError(`${volume.VolumeId} cannot be marked as a former volume of ${Value}`, cause);
  });
}

async function retag(
  client: EC2Client,
  volumeId: string,
  { add, remove }: { readonly add: readonly Tag[]; readonly remove: readonly string[] },
): Promise<void> {
  const { CreateTagsCommand, DeleteTagsCommand } = (await import('@aws-sdk/client-ec2')).default;
  const Resources = [volumeId];
  await client.send(new CreateTagsCommand({ Resources, Tags: [...add] }), timeoutOptions());
  await client.send(new DeleteTagsCommand({ Resources, Tags: remove.map((Key) => ({ Key })) }), timeoutOptions());
}

function largestSize(volumes: readonly Volume[]): number {
  return Math.max(0, ...volumes.map(({ Size: size = 0 }) => size));
}

/**
 * Whether the volume is new and waiting for an instance. The age matters, because an old volume can also be unattached.
 */
function isAwaitingAttachment({ State: state, CreateTime: createdAt }: Volume): boolean {
  return state === 'creating' || (state === 'available' && Date.now() - Number(createdAt) < MAX_UNATTACHED_MS);
}

/** Returns the size, type, zone and KMS key that the template specifies. */
function plannedVolumeSettings(environment: Environment, { name, dataCentre }: PlannedNode) {
  const region = environment.regions.find((candidate) => candidate.name === dataCentre);
  const planned = region?.ringNodes.find((candidate) => candidate.name === name);
  if (region === undefined || planned === undefined) throw new RangeError(`${environment.name} has no node ${name}`);
  return {
    AvailabilityZone: zoneOf(region, planned).name,
    Size: ringNodeSize(environment, region).volumeGiB,
    VolumeType: 'gp3',
    Encrypted: true,
    KmsKeyId: ringKeyAlias(environment),
  } as const;
}

/** The tags by which the node's instance and the backup plan find a volume. */
function assignmentTags(environment: Environment, { name, dataCentre }: PlannedNode): Tag[] {
  const isBackedUp = environment.keepsData && servingRegions(environment).some((region) => region.name === dataCentre);
  return [
    { Key: VOLUME_TAG, Value: `${environment.name}/${name}` },
    ...(isBackedUp ? [{ Key: BACKUP_TAG, Value: backupTagValue(environment) }] : []),
  ];
}

/**
 * Returns the tags of a new volume. Tags that are not specific to a node are copied from `like`, an existing volume in
 * the same region.
 */
function initialTags(
  environment: Environment,
  { node: { name }, like }: { readonly node: PlannedNode; readonly like: Volume | undefined },
): Tag[] {
  const nodeTags = { Name: `${environment.name} ${name}`, [NEXT_TAG]: `${environment.name}/${name}`, [NODE_TAG]: name };
  const notCopied = [...Object.keys(nodeTags), VOLUME_TAG, BACKUP_TAG, FORMER_TAG];
  const copiedTags = (like?.Tags ?? []).filter(
    ({ Key: key = '' }) => !notCopied.includes(key) && !key.startsWith('aws:'),
  );
  return [...Object.entries(nodeTags).map(([Key, Value]) => ({ Key, Value })), ...copiedTags];
}

function tagOf({ Tags: tags = [] }: Volume, tagKey: string): string | undefined {
  return tags.find(({ Key: key }) => key === tagKey)?.Value;
}
