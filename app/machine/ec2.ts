/** EC2 calls of a machine for itself: attach its volume or interface, and associate its address. */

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
/** EC2 requires a name, but Nitro names the device differently: the machine finds it by the volume's id. */
const DEVICE_NAME = '/dev/sdf';
/** Error codes of EC2 that mean "try again": another machine was faster, or EC2 does not list this instance as running yet. */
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

/** Which volume or interface is wanted, and for which machine. */
export interface AttachTarget {
  readonly tag: Tag;
  readonly zone: string;
  readonly instanceId: string;
}

/** How EC2 is asked about a kind of thing. */
interface AttachMethods<One extends Attachable> {
  readonly kind: AttachableKind;
  /** Returns those with the tag. */
  readonly describe: () => Promise<readonly One[]>;
  /** Throws when the one that was found must not be attached. @default - any may be */
  readonly check?: (one: One) => void;
  readonly attach: (one: One, limits: CallLimits) => Promise<unknown>;
}

interface AttachableVolume extends Attachable {
  /** Of the snapshot that it was made of. */
  readonly snapshotId: string | undefined;
}

interface CallLimits {
  readonly abortSignal: AbortSignal;
}

/**
 * Attaches the machine's volume, once no other machine has it; a volume that is attached already stays as it is.
 * @throws AttachError VOLUME_NOT_FOUND, VOLUME_AMBIGUOUS, EC2_REFUSED, or VOLUME_NOT_ATTACHED with who holds it.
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
 * Attaches the machine's volume or interface, once no other machine has it; leaves it as it is when it is attached already.
 * Of any number of machines that race for it EC2 gives it to one; the others wait until that machine ends.
 * @returns what is attached.
 * @throws AttachError of the kind, or EC2_REFUSED.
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

/** @returns what to wait for now. */
async function tryToAttach(
  { attachAction }: AttachableKind,
  attach: (limits: CallLimits) => Promise<unknown>,
): Promise<string> {
  try {
    await ask(attachAction, attach);
    return 'it was asked for';
  } catch (error) {
    const cause = error instanceof AttachError ? error.cause : undefined;
    if (cause instanceof Error && NOT_YET.includes(cause.name)) return `${cause.name}: ${cause.message}`;
    throw error;
  }
}

/**
 * Gives the machine its elastic address, even if another machine has it. Only the machine with the volume calls this, so
 * the machine that had the volume before is gone.
 * @returns the address.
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
  const wanted = `one elastic address must have the tag ${tag.key}=${tag.value}`;
  if (address === undefined) throw new AttachError('ADDRESS_NOT_FOUND', `${wanted}, none has`);
  if (others.length > 0) {
    const ids = tagged.map(({ AllocationId }) => AllocationId).join(', ');
    throw new AttachError('ADDRESS_AMBIGUOUS', `${wanted}, ${tagged.length} have: ${ids}`);
  }
  return address;
}

/** A filter by tag, for EC2's describe calls. */
export function tagFilter({ key, value }: Tag) {
  return { Name: `tag:${key}`, Values: [value] };
}

/** One call to EC2, in bounded time. @throws AttachError EC2_REFUSED. */
export async function ask<Answer>(what: string, send: (limits: CallLimits) => Promise<Answer>): Promise<Answer> {
  try {
    return await send({ abortSignal: AbortSignal.timeout(CALL_MS_MAX) });
  } catch (cause) {
    const why = cause instanceof Error ? `${cause.name}: ${cause.message}` : String(cause);
    throw new AttachError('EC2_REFUSED', `EC2 did not do ${what}: ${why}`, { cause });
  }
}
