/** Tests resource selection and attachment decisions for EC2 states, including those that moto does not model. */

import { describe, expect, test } from '@jest/globals';
import {
  type Attachable,
  type AttachableKind,
  type Attachment,
  findAttachableInZone,
  nextAttachStep,
} from '../../../../app/host/boot/attachable.ts';

const VOLUME: AttachableKind = {
  name: 'volume',
  idName: 'volumeId',
  attachAction: 'AttachVolume',
  notFound: 'VOLUME_NOT_FOUND',
  ambiguous: 'VOLUME_AMBIGUOUS',
  notAttached: 'VOLUME_NOT_ATTACHED',
};
const TARGET = { kind: VOLUME, tag: { key: 'picl-idp:volume', value: 'log-router-1' }, zone: 'us-east-1a' };
const LOCAL_VOLUME: Attachable = { id: 'vol-1', zone: 'us-east-1a', state: 'available', attachments: [] };

describe('volume selection', () => {
  test("picks the volume in the instance's zone", () =>
    expect(findAttachableInZone([{ ...LOCAL_VOLUME, id: 'vol-2', zone: 'us-east-1b' }, LOCAL_VOLUME], TARGET)).toBe(
      LOCAL_VOLUME,
    ));

  test('ignores a volume that is being deleted', () =>
    expect(findAttachableInZone([{ ...LOCAL_VOLUME, id: 'vol-0', state: 'deleting' }, LOCAL_VOLUME], TARGET)).toBe(
      LOCAL_VOLUME,
    ));

  test('fails if two volumes match', () =>
    expect(() => findAttachableInZone([LOCAL_VOLUME, { ...LOCAL_VOLUME, id: 'vol-2' }], TARGET)).toThrow(
      'expected one volume with the tag picl-idp:volume=log-router-1 in zone us-east-1a, found 2: vol-1, vol-2',
    ));
});

describe('an instance', () => {
  const step = (state: string, ...attachments: Attachment[]) => nextAttachStep({ state, attachments }, 'i-own');

  test('attaches an available volume', () => expect(step('available')).toEqual({ step: 'attach' }));

  test('attaches a volume that was detached from another instance', () =>
    expect(step('available', { holder: 'i-2', state: 'detached' })).toEqual({ step: 'attach' }));

  test('uses a volume that is already attached to it', () =>
    expect(step('in-use', { holder: 'i-own', state: 'attached' })).toEqual({ step: 'use' }));

  test.each([
    ['is being created', 'creating', [], 'the state is creating'],
    ['has failed', 'error', [], 'the state is error'],
    ['is attached to another instance', 'in-use', [{ holder: 'i-2', state: 'attached' }], 'in use by i-2 (attached)'],
    [
      'is detaching from another instance',
      'in-use',
      [{ holder: 'i-2', state: 'detaching' }],
      'in use by i-2 (detaching)',
    ],
    [
      'is still attaching',
      'in-use',
      [{ holder: 'i-own', state: 'attaching' }],
      'the attachment to this instance is attaching',
    ],
    [
      'is also attached to another instance',
      'in-use',
      [
        { holder: 'i-own', state: 'attached' },
        { holder: 'i-2', state: 'attached' },
      ],
      'in use by i-2 (attached)',
    ],
    [
      'is attached to an AWS service',
      'in-use',
      [{ holder: 'amazon-elb', state: 'attached' }],
      'in use by amazon-elb (attached)',
    ],
    [
      'has an unknown owner',
      'in-use',
      [{ holder: undefined, state: 'attached' }],
      'in use by an unknown owner (attached)',
    ],
  ])('waits for a resource that %s', (_, state, attachments, why) =>
    expect(step(state, ...attachments)).toEqual({ step: 'wait', why }),
  );
});
