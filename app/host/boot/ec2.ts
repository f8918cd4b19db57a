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
import { type PollOptions, poll } from '../../platform/concurrency/waiting.ts';
import type { Log } from '../../platform/log/log.ts';
import type { LogFields } from '../../platform/log-fields.ts';
import { AttachError } from './attach-error.ts';
import { type Attachable, type AttachableKind, findAttachableInZone, nextAttachStep, type Tag } from './attachable.ts';

const CALL_TIMEOUT_MS = 15_000;
/** EC2 requires a device name, but Nitro instances ignore it. The device is located by volume ID instead. */
const DEVICE_NAME = '/dev/sdf';
/**
 * These errors mean that another instance attached the resource first, or that EC2 does not yet list this instance as
 * running.
 */
const RETRYABLE_ERRORS = ['VolumeInUse', 'InvalidNetworkInterface.InUse', 'IncorrectState', 'IncorrectInstanceState'];

const VOLUME: AttachableKind = {
  name: 'volume',
  idName: 'volumeId',
  attachAction: 'AttachVolume',
  notFound: 'VOLUME_NOT_FOUND',
  ambiguous: 'VOLUME_AMBIGUOUS',
  notAttached: 'VOLUME_NOT_ATTACHED',
};

export interface Ec2Deps {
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
interface AttachMethods<Resource extends Attachable> {
  readonly kind: AttachableKind;
  /** Lists the resources that have the tag. */
  readonly describe: () => Promise<readonly Resource[]>;
  /** Throws if the resource must not be attached. @default - no check */
  readonly check?: (resource: Resource) => void;
  readonly attach: (resource: Resource, callOptions: CallOptions) => Promise<unknown>;
}

interface AttachableVolume extends Attachable {
  /** The snapshot that the volume was created from, if any. */
  readonly snapshotId: string | undefined;
}

interface CallOptions {
  readonly abortSignal: AbortSignal;
}

/**
 * Attaches the instance's volume as soon as it is free. Does nothing if it is already attached to this instance.
 * @throws AttachError VOLUME_NOT_FOUND, VOLUME_AMBIGUOUS, EC2_REFUSED, or VOLUME_NOT_ATTACHED with the current owner.
 */
export async function attachVolume(
  deps: Ec2Deps,
  target: AttachTarget,
  pollOptions: PollOptions,
): Promise<AttachableVolume> {
  const { ec2 } = deps;
  const describe = async () => {
    const command = new DescribeVolumesCommand({ Filters: [tagFilter(target.tag)] });
    const { Volumes = [] } = await callEc2('DescribeVolumes', (callOptions) => ec2.send(command, callOptions));
    return Volumes.map(attachableVolume);
  };
  const attach = ({ id }: Attachable, callOptions: CallOptions) =>
    ec2.send(
      new AttachVolumeCommand({ VolumeId: id, InstanceId: target.instanceId, Device: DEVICE_NAME }),
      callOptions,
    );
  return attachWhenFree(deps, { kind: VOLUME, describe, attach }, target, pollOptions);
}

function attachableVolume({
  VolumeId = '',
  AvailabilityZone,
  State,
  Attachments = [],
  SnapshotId,
}: Volume): AttachableVolume {
  const attachments = Attachments.map((attachment) => ({ holder: attachment.InstanceId, state: attachment.State }));
  return { id: VolumeId, zone: AvailabilityZone, state: State, attachments, snapshotId: SnapshotId || undefined };
}

/**
 * Attaches a volume or network interface as soon as it is free. Does nothing if it is already attached to this
 * instance. If several instances race, EC2 lets one win, and the others wait for that instance to terminate.
 * @returns the attached resource.
 * @throws AttachError with one of the codes in `kind`, or EC2_REFUSED.
 */
export async function attachWhenFree<Resource extends Attachable>(
  { log }: Pick<Ec2Deps, 'log'>,
  { kind, describe, check, attach }: AttachMethods<Resource>,
  { tag, zone, instanceId }: AttachTarget,
  pollOptions: PollOptions,
): Promise<Resource> {
  let lastAttempt = { id: '', why: '' };
  const attached = await poll(pollOptions, async () => {
    const resource = findAttachableInZone(await describe(), { kind, tag, zone });
    check?.(resource);
    const next = nextAttachStep(resource, instanceId);
    if (next.step === 'use') return resource;
    const why =
      next.step === 'wait' ? next.why : await tryToAttach(kind, (callOptions) => attach(resource, callOptions));
    const id: LogFields = { [kind.idName]: resource.id };
    if (why !== lastAttempt.why) log.info({ ...id, reason: why }, `waiting for the ${kind.name}`);
    lastAttempt = { id: resource.id, why };
    return undefined;
  });
  if (attached !== undefined) return attached;
  throw new AttachError(kind.notAttached, `${lastAttempt.id} could not be attached in time: ${lastAttempt.why}`);
}

/** Requests the attachment and returns the reason to keep polling. */
async function tryToAttach(
  { attachAction }: AttachableKind,
  attach: (callOptions: CallOptions) => Promise<unknown>,
): Promise<string> {
  try {
    await callEc2(attachAction, attach);
    return 'attachment requested';
  } catch (error) {
    const cause = error instanceof AttachError ? error.cause : undefined;
    if (cause instanceof Error && RETRYABLE_ERRORS.includes(cause.name)) return `${cause.name}: ${cause.message}`;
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
  { ec2 }: Pick<Ec2Deps, 'ec2'>,
  { tag, instanceId }: { tag: Tag; instanceId: string },
): Promise<string> {
  const describe = new DescribeAddressesCommand({ Filters: [tagFilter(tag)] });
  const { Addresses = [] } = await callEc2('DescribeAddresses', (callOptions) => ec2.send(describe, callOptions));
  const { AllocationId, PublicIp, InstanceId } = expectSingleAddress(Addresses, tag);
  if (InstanceId !== instanceId) {
    const command = new AssociateAddressCommand({ AllocationId, InstanceId: instanceId, AllowReassociation: true });
    await callEc2('AssociateAddress', (callOptions) => ec2.send(command, callOptions));
  }
  return PublicIp ?? '';
}

function expectSingleAddress(tagged: readonly Address[], tag: Tag): Address {
  const [address, ...others] = tagged;
  const expectation = `expected one Elastic IP with the tag ${tag.key}=${tag.value}`;
  if (address === undefined) throw new AttachError('ADDRESS_NOT_FOUND', `${expectation}, found none`);
  if (others.length > 0) {
    const ids = tagged.map(({ AllocationId }) => AllocationId).join(', ');
    throw new AttachError('ADDRESS_AMBIGUOUS', `${expectation}, found ${tagged.length}: ${ids}`);
  }
  return address;
}

/** Builds a tag filter for EC2 Describe calls. */
export function tagFilter({ key, value }: Tag) {
  return { Name: `tag:${key}`, Values: [value] };
}

/** Calls EC2 with a timeout. @throws AttachError EC2_REFUSED. */
export async function callEc2<Result>(
  action: string,
  send: (callOptions: CallOptions) => Promise<Result>,
): Promise<Result> {
  try {
    return await send({ abortSignal: AbortSignal.timeout(CALL_TIMEOUT_MS) });
  } catch (cause) {
    const why = cause instanceof Error ? `${cause.name}: ${cause.message}` : String(cause);
    throw new AttachError('EC2_REFUSED', `EC2 call ${action} failed: ${why}`, { cause });
  }
}
