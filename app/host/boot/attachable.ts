/** Pure functions that select an instance's volume or network interface and decide the next step to attach it. */

import { AttachError, type AttachErrorCode } from './attach-error.ts';

export interface Tag {
  readonly key: string;
  readonly value: string;
}

/** An EBS volume or a network interface. */
export interface Attachable {
  readonly id: string;
  readonly zone: string | undefined;
  /** The EC2 state: `available` if the resource is not attached. */
  readonly state: string | undefined;
  readonly attachments: readonly Attachment[];
}

export interface Attachment {
  /** The ID of the attached instance, or another owner that EC2 reports. */
  readonly holder: string | undefined;
  readonly state: string | undefined;
}

/** The names and error codes for one resource type. */
export interface AttachableKind {
  readonly name: string;
  /** The log field for the resource ID. */
  readonly idName: 'interfaceId' | 'volumeId';
  /** The EC2 API action that attaches the resource. */
  readonly attachAction: string;
  readonly notFound: AttachErrorCode;
  readonly ambiguous: AttachErrorCode;
  readonly notAttached: AttachErrorCode;
}

type AttachStep =
  { readonly step: 'use' } | { readonly step: 'attach' } | { readonly step: 'wait'; readonly why: string };

/**
 * Returns the only tagged resource in the instance's zone.
 * @throws AttachError if there is none, or if there are several: an operator must decide which one holds the data.
 */
export function findAttachableInZone<Resource extends Attachable>(
  tagged: readonly Resource[],
  { kind, tag, zone }: { kind: AttachableKind; tag: Tag; zone: string },
): Resource {
  const active = tagged.filter(({ state }) => state !== 'deleting' && state !== 'deleted');
  const inZone = active.filter((resource) => resource.zone === zone);
  const [match, ...others] = inZone;
  const expectation = `expected one ${kind.name} with the tag ${tag.key}=${tag.value} in zone ${zone}`;
  if (match === undefined) {
    const elsewhere = active.map((resource) => `${resource.id} in ${resource.zone}`).join(', ');
    throw new AttachError(
      kind.notFound,
      `${expectation}, found none${elsewhere === '' ? '' : `; other zones have ${elsewhere}`}`,
    );
  }
  if (others.length > 0) {
    const ids = inZone.map(({ id }) => id).join(', ');
    throw new AttachError(kind.ambiguous, `${expectation}, found ${inZone.length}: ${ids}`);
  }
  return match;
}

/**
 * Decides whether to use, attach or wait for a resource. It never force-detaches, because the other instance may still
 * be writing.
 */
export function nextAttachStep(
  { state, attachments }: Pick<Attachable, 'state' | 'attachments'>,
  instanceId: string,
): AttachStep {
  const active = attachments.filter((attachment) => attachment.state !== 'detached');
  const foreign = active.find(({ holder }) => holder !== instanceId);
  if (foreign !== undefined)
    return { step: 'wait', why: `in use by ${foreign.holder ?? 'an unknown owner'} (${foreign.state})` };
  const [ownAttachment] = active;
  if (ownAttachment?.state === 'attached') return { step: 'use' };
  if (ownAttachment !== undefined)
    return { step: 'wait', why: `the attachment to this instance is ${ownAttachment.state}` };
  return state === 'available' ? { step: 'attach' } : { step: 'wait', why: `the state is ${state}` };
}
