/** Tests volume attachment and Elastic IP association against moto. */

import {
  AssociateAddressCommand,
  AttachVolumeCommand,
  DescribeAddressesCommand,
  DescribeVolumesCommand,
  DetachVolumeCommand,
  type EC2Client,
} from '@aws-sdk/client-ec2';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Tag } from '../../../../app/host/boot/attachable.ts';
import { associateAddress, attachVolume } from '../../../../app/host/boot/ec2.ts';
import { systemClock } from '../../../../app/platform/concurrency/waiting.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../../tools/moto/moto.ts';
import { until } from '../../../../tools/waiting.ts';
import { allocateAddress, createVolume, ec2Of, recordingLog, runInstance, ZONE } from './rig.ts';

const DEFAULT_WAIT_MS = 60_000;
const POLL_INTERVAL_MS = 5;

let moto: Moto;
let ec2: EC2Client;
let tags = 0;
beforeAll(async () => {
  moto = await startMoto();
  ec2 = ec2Of(moto);
}, MOTO_START_TIMEOUT_MS);
afterAll(async () => {
  ec2?.destroy();
  await moto?.stop();
});

/** Returns a tag that is unique to one test. */
function newTag(key = 'picl-idp:volume'): Tag {
  tags += 1;
  return { key, value: `test/${tags}` };
}

function attachTo(instanceId: string, tag: Tag, { waitMs = DEFAULT_WAIT_MS, client = ec2 } = {}) {
  const { log, said } = recordingLog();
  const pollOptions = { timeoutMs: waitMs, intervalMs: POLL_INTERVAL_MS, clock: systemClock };
  return { said, attached: attachVolume({ ec2: client, log }, { tag, zone: ZONE, instanceId }, pollOptions) };
}

async function holdersOf(volumeId: string): Promise<(string | undefined)[]> {
  const { Volumes } = await ec2.send(new DescribeVolumesCommand({ VolumeIds: [volumeId] }));
  return (Volumes?.[0]?.Attachments ?? []).map(({ InstanceId }) => InstanceId);
}

function hold(volumeId: string, instanceId: string) {
  return ec2.send(new AttachVolumeCommand({ VolumeId: volumeId, InstanceId: instanceId, Device: '/dev/sdf' }));
}

describe('a volume', () => {
  test('is attached by its tag, and a second call changes nothing', async () => {
    const tag = newTag();
    const [instanceId, volumeId] = await Promise.all([runInstance(ec2), createVolume(ec2, tag)]);
    expect(await attachTo(instanceId, tag).attached).toMatchObject({ id: volumeId });
    expect(await holdersOf(volumeId)).toEqual([instanceId]);
    const again = attachTo(instanceId, tag);
    expect(await again.attached).toMatchObject({ id: volumeId });
    expect(again.said).toEqual([]);
  });

  test('that does not exist is reported as not found', async () => {
    const tag = newTag();
    await expect(attachTo(await runInstance(ec2), tag).attached).rejects.toMatchObject({
      code: 'VOLUME_NOT_FOUND',
      message: `expected one volume with the tag picl-idp:volume=${tag.value} in zone us-east-1a, found none`,
    });
  });

  test('in another zone is not attached, and is listed in the error', async () => {
    const tag = newTag();
    const [instanceId, volumeId] = await Promise.all([runInstance(ec2), createVolume(ec2, tag, 'us-east-1b')]);
    await expect(attachTo(instanceId, tag).attached).rejects.toMatchObject({
      code: 'VOLUME_NOT_FOUND',
      message:
        `expected one volume with the tag picl-idp:volume=${tag.value} in zone us-east-1a, found none; ` +
        `other zones have ${volumeId} in us-east-1b`,
    });
    expect(await holdersOf(volumeId)).toEqual([]);
  });

  test('is not attached if another volume has the same tag', async () => {
    const tag = newTag();
    const instanceId = await runInstance(ec2);
    const volumeIds = [await createVolume(ec2, tag), await createVolume(ec2, tag)];
    await expect(attachTo(instanceId, tag).attached).rejects.toMatchObject({ code: 'VOLUME_AMBIGUOUS' });
    expect(await Promise.all(volumeIds.map(holdersOf))).toEqual([[], []]);
  });

  test('is attached once the previous instance releases it', async () => {
    const tag = newTag();
    const [before, after] = await Promise.all([runInstance(ec2), runInstance(ec2)]);
    const volumeId = await createVolume(ec2, tag);
    await hold(volumeId, before);
    const { attached, said } = attachTo(after, tag);
    await until('a log line about waiting', () => said.length > 0);
    expect(said).toEqual([{ volumeId, reason: `in use by ${before} (attached)`, msg: 'waiting for the volume' }]);
    await ec2.send(new DetachVolumeCommand({ VolumeId: volumeId, InstanceId: before }));
    expect(await attached).toMatchObject({ id: volumeId });
    expect(await holdersOf(volumeId)).toEqual([after]);
  });

  test('that stays attached elsewhere causes a timeout that names the other instance', async () => {
    const tag = newTag();
    const [holder, other] = await Promise.all([runInstance(ec2), runInstance(ec2)]);
    const volumeId = await createVolume(ec2, tag);
    await hold(volumeId, holder);
    await expect(attachTo(other, tag, { waitMs: 50 }).attached).rejects.toMatchObject({
      code: 'VOLUME_NOT_ATTACHED',
      message: `${volumeId} could not be attached in time: in use by ${holder} (attached)`,
    });
    expect(await holdersOf(volumeId)).toEqual([holder]);
  });

  // Moto accepts every attachment, but EC2 rejects the loser of a race, so the error is injected.
  test.each(['VolumeInUse', 'IncorrectState'])('is requested again after the error %s', async (code) => {
    const tag = newTag();
    const [instanceId, volumeId] = await Promise.all([runInstance(ec2), createVolume(ec2, tag)]);
    const { attached, said } = attachTo(instanceId, tag, { client: refusingOnce(code) });
    expect(await attached).toMatchObject({ id: volumeId });
    expect(said.map(({ reason }) => reason)).toEqual([`${code}: not now`, 'attachment requested']);
  });

  test('is not requested again after an authorization error', async () => {
    const tag = newTag();
    const [instanceId] = await Promise.all([runInstance(ec2), createVolume(ec2, tag)]);
    const client = refusingOnce('UnauthorizedOperation');
    await expect(attachTo(instanceId, tag, { client }).attached).rejects.toMatchObject({
      code: 'EC2_REFUSED',
      message: 'EC2 call AttachVolume failed: UnauthorizedOperation: not now',
    });
  });
});

describe('an Elastic IP', () => {
  const ADDRESS_KEY = 'picl-idp:elastic-address';

  async function associatedInstance(allocationId: string): Promise<string | undefined> {
    const { Addresses } = await ec2.send(new DescribeAddressesCommand({ AllocationIds: [allocationId] }));
    return Addresses?.[0]?.InstanceId || undefined; // moto returns '' where EC2 omits the field
  }

  test('is associated by its tag, and a second call changes nothing', async () => {
    const tag = newTag(ADDRESS_KEY);
    const [instanceId, { allocationId, address }] = await Promise.all([runInstance(ec2), allocateAddress(ec2, tag)]);
    for (let times = 0; times < 2; times += 1)
      expect(await associateAddress({ ec2 }, { tag, instanceId })).toBe(address);
    expect(await associatedInstance(allocationId)).toBe(instanceId);
  });

  test('is moved from the previous instance', async () => {
    const tag = newTag(ADDRESS_KEY);
    const [before, after] = await Promise.all([runInstance(ec2), runInstance(ec2)]);
    const { allocationId } = await allocateAddress(ec2, tag);
    await ec2.send(new AssociateAddressCommand({ AllocationId: allocationId, InstanceId: before }));
    await associateAddress({ ec2 }, { tag, instanceId: after });
    expect(await associatedInstance(allocationId)).toBe(after);
  });

  test('is not associated if it is missing or ambiguous', async () => {
    const tag = newTag(ADDRESS_KEY);
    const instanceId = await runInstance(ec2);
    await expect(associateAddress({ ec2 }, { tag, instanceId })).rejects.toMatchObject({
      code: 'ADDRESS_NOT_FOUND',
      message: `expected one Elastic IP with the tag picl-idp:elastic-address=${tag.value}, found none`,
    });
    const first = await allocateAddress(ec2, tag);
    await allocateAddress(ec2, tag);
    await expect(associateAddress({ ec2 }, { tag, instanceId })).rejects.toMatchObject({ code: 'ADDRESS_AMBIGUOUS' });
    expect(await associatedInstance(first.allocationId)).toBeUndefined();
  });
});

/** Returns a client whose first AttachVolume call fails with `code`. */
function refusingOnce(code: string): EC2Client {
  const client = ec2Of(moto);
  let refused = false;
  client.middlewareStack.add(
    (next, { commandName }) =>
      async (input) => {
        if (commandName !== 'AttachVolumeCommand' || refused) return next(input);
        refused = true;
        throw Object.assign(new Error('not now'), { name: code });
      },
    { step: 'initialize' },
  );
  return client;
}
