/** EC2 API calls with which an instance attaches its volume, network interface and Elastic IP. */

import {
  type Address,
  AssociateAddressCommand,
  AttachVolumeCommand,
  DescribeAddressesCommand,
  DescribeVolumesCommand,
  type EC2Client,
  type Volume,
} from '@aws-sdk/client-ec2';
import type { Log } from '../platform/log.ts';
import type { LogFields } from '../platform/log-fields.ts';
import { AttachError } from './attach-error.ts';
import { type Attachable, type AttachableKind, attachableInZone, nextAttachStep } from './attachable.ts';
import { type PollOptions, pollUntil } from './poll.ts';

const CALL_MS_MAX = 15_000;
/** EC2 requires a device name, but Nitro instances ignore it. The device is located by volume ID instead. */
const DEVICE_NAME = '/dev/sdf';
/**
 * These errors mean that another instance attached the resource first, or that EC2 does not yet list this instance as
 * running.
 */
const NOT_YET = ['VolumeInUse', 'InvalidNetworkInterface.InUse', 'IncorrectState', 'IncorrectInstanceState'];

const VOLUME: AttachableKind = {
  name: 'volume',
  idName: 'volumeId',
  attachAction: 'AttachVolume',
  notFound: 'VOLUME_NOT_FOUND',
  ambiguous: 'VOLUME_AMBIGUOUS',
  notAttached: 'VOLUME_NOT_ATTACHED',
};

export interface Tag {
  readonly key: string;
  readonly value: string;
}

export interface Ec2Parts {
  readonly ec2: EC2Client;
  readonly log: Log;
}

/** Identifies the resource to attach and the instance to attach it to. */
export interface AttachTarget {
  readonly tag: Tag;
  readonly zone: string;
  readonly instanceId: string;
}

/** The EC2 operations for one resource type. */
interface AttachMethods<One extends Attachable> {
  readonly kind: AttachableKind;
  /** Lists the resources that have the tag. */
  readonly describe: () => Promise<readonly One[]>;
  /** Throws if the resource must not be attached. @default - no check */
  readonly check?: (one: One) => void;
  readonly attach: (one: One, limits: CallLimits) => Promise<unknown>;
}

interface AttachableVolume extends Attachable {
  /** The snapshot that the volume was created from, if any. */
  readonly snapshotId: string | undefined;
}

interface CallLimits {
  readonly abortSignal: AbortSignal;
}

/**
 * Attaches the instance's volume as soon as it is free. Does nothing if it is already attached to this instance.
 * @throws AttachError VOLUME_NOT_FOUND, VOLUME_AMBIGUOUS, EC2_REFUSED, or VOLUME_NOT_ATTACHED with the current owner.
 */
export async function attachVolume(
  parts: Ec2Parts,
  wanted: AttachTarget,
  pollOptions: PollOptions,
): Promise<AttachableVolume> {
  const { ec2 } = parts;
  const describe = async () => {
    const command = new DescribeVolumesCommand({ Filters: [tagFilter(wanted.tag)] });
    const { Volumes = [] } = await ask('DescribeVolumes', (limits) => ec2.send(command, limits));
    return Volumes.map(attachableVolume);
  };
  const attach = ({ id }: Attachable, limits: CallLimits) =>
    ec2.send(new AttachVolumeCommand({ VolumeId: id, InstanceId: wanted.instanceId, Device: DEVICE_NAME }), limits);
  return attachOwn(parts, { kind: VOLUME, describe, attach }, wanted, pollOptions);
}

function attachableVolume({
  VolumeId = '',
  AvailabilityZone,
  State,
  Attachments = [],
  SnapshotId,
}: Volume): AttachableVolume {
  const attachments = Attachments.map((one) => ({ holder: one.InstanceId, state: one.State }));
  return { id: VolumeId, zone: AvailabilityZone, state: State, attachments, snapshotId: SnapshotId || undefined };
}

/**
 * Attaches a volume or network interface as soon as it is free. Does nothing if it is already attached to this
 * instance. If several instances race, EC2 lets one win, and the others wait for that instance to terminate.
 * @returns the attached resource.
 * @throws AttachError with one of the codes in `kind`, or EC2_REFUSED.
 */
export async function attachOwn<One extends Attachable>(
  { log }: Pick<Ec2Parts, 'log'>,
  { kind, describe, check, attach }: AttachMethods<One>,
  { tag, zone, instanceId }: AttachTarget,
  pollOptions: PollOptions,
): Promise<One> {
  let last = { id: '', why: '' };
  const attached = await pollUntil(pollOptions, async () => {
    const own = attachableInZone(await describe(), { kind, tag, zone });
    check?.(own);
    const next = nextAttachStep(own, instanceId);
    if (next.step === 'use') return own;
    const why = next.step === 'wait' ? next.why : await tryToAttach(kind, (limits) => attach(own, limits));
    const id: LogFields = { [kind.idName]: own.id };
    if (why !== last.why) log.info({ ...id, reason: why }, `waiting for the ${kind.name}`);
    last = { id: own.id, why };
    return undefined;
  });
  if (attached !== undefined) return attached;
  throw new AttachError(kind.notAttached, `${last.id} could not be attached in time: ${last.why}`);
}

/** Requests the attachment and returns the reason to keep polling. */
async function tryToAttach(
  { attachAction }: AttachableKind,
  attach: (limits: CallLimits) => Promise<unknown>,
): Promise<string> {
  try {
    await ask(attachAction, attach);
    return 'attachment requested';
  } catch (error) {
    const cause = error instanceof AttachError ? error.cause : undefined;
    if (cause instanceof Error && NOT_YET.includes(cause.name)) return `${cause.name}: ${cause.message}`;
    throw error;
  }
}

/**
 * Associates the Elastic IP with the instance, even if another instance has it. This is safe because the caller already
 * has the volume, so the previous instance is gone.
 * @returns the public IP address.
 * @throws AttachError ADDRESS_NOT_FOUND, ADDRESS_AMBIGUOUS, EC2_REFUSED.
 */
export async function associateAddress(
  { ec2 }: Pick<Ec2Parts, 'ec2'>,
  { tag, instanceId }: { tag: Tag; instanceId: string },
): Promise<string> {
  const describe = new DescribeAddressesCommand({ Filters: [tagFilter(tag)] });
  const { Addresses = [] } = await ask('DescribeAddresses', (limits) => ec2.send(describe, limits));
  const { AllocationId, PublicIp, InstanceId } = theAddress(Addresses, tag);
  if (InstanceId !== instanceId) {
    const command = new AssociateAddressCommand({ AllocationId, InstanceId: instanceId, AllowReassociation: true });
    await ask('AssociateAddress', (limits) => ec2.send(command, limits));
  }
  return PublicIp ?? '';
}

function theAddress(tagged: readonly Address[], tag: Tag): Address {
  const [address, ...others] = tagged;
  const wanted = `expected one Elastic IP with the tag ${tag.key}=${tag.value}`;
  if (address === undefined) throw new AttachError('ADDRESS_NOT_FOUND', `${wanted}, found none`);
  if (others.length > 0) {
    const ids = tagged.map(({ AllocationId }) => AllocationId).join(', ');
    throw new AttachError('ADDRESS_AMBIGUOUS', `${wanted}, found ${tagged.length}: ${ids}`);
  }
  return address;
}

/** Builds a tag filter for EC2 Describe calls. */
export function tagFilter({ key, value }: Tag) {
  return { Name: `tag:${key}`, Values: [value] };
}

/** Calls EC2 with a timeout. @throws AttachError EC2_REFUSED. */
export async function ask<Answer>(what: string, send: (limits: CallLimits) => Promise<Answer>): Promise<Answer> {
  try {
    return await send({ abortSignal: AbortSignal.timeout(CALL_MS_MAX) });
  } catch (cause) {
    const why = cause instanceof Error ? `${cause.name}: ${cause.message}` : String(cause);
    throw new AttachError('EC2_REFUSED', `EC2 call ${what} failed: ${why}`, { cause });
  }
}
