/** Tests attaching a node's network interface, against moto's EC2. */

import {
  AttachNetworkInterfaceCommand,
  CreateNetworkInterfaceCommand,
  DescribeNetworkInterfacesCommand,
  DescribeSubnetsCommand,
  DetachNetworkInterfaceCommand,
  type EC2Client,
} from '@aws-sdk/client-ec2';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { attachInterface } from '../../../../../app/cassandra/node/identity/interface.ts';
import type { Tag } from '../../../../../app/host/boot/attachable.ts';
import { systemClock } from '../../../../../app/platform/concurrency/waiting.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../../../tools/moto/moto.ts';
import { until } from '../../../../../tools/waiting.ts';
import { ec2Of, recordingLog, runInstance, ZONE } from '../../../host/boot/rig.ts';

const ENOUGH_MS = 60_000;
const POLL_INTERVAL_MS = 5;

let moto: Moto;
let ec2: EC2Client;
let tests = 0;
beforeAll(async () => {
  moto = await startMoto();
  ec2 = ec2Of(moto);
}, MOTO_START_TIMEOUT_MS);
afterAll(async () => {
  ec2?.destroy();
  await moto?.stop();
});

/** Returns a tag that is unique to one test. */
function newTag(): Tag {
  tests += 1;
  return { key: 'picl-idp:interface', value: `test/ring-${tests}` };
}

async function createInterface(tag: Tag, zone = ZONE): Promise<{ id: string; address: string; macAddress: string }> {
  const { Subnets } = await ec2.send(
    new DescribeSubnetsCommand({ Filters: [{ Name: 'availability-zone', Values: [zone] }] }),
  );
  const { NetworkInterface } = await ec2.send(
    new CreateNetworkInterfaceCommand({
      SubnetId: Subnets?.[0]?.SubnetId,
      TagSpecifications: [{ ResourceType: 'network-interface', Tags: [{ Key: tag.key, Value: tag.value }] }],
    }),
  );
  const { NetworkInterfaceId, PrivateIpAddress, MacAddress } = NetworkInterface ?? {};
  if (NetworkInterfaceId === undefined || PrivateIpAddress === undefined || MacAddress === undefined)
    throw new TypeError('moto answered without an interface');
  return { id: NetworkInterfaceId, address: PrivateIpAddress, macAddress: MacAddress };
}

function takeBy(
  instanceId: string,
  { tag, address }: { tag: Tag; address: string },
  { waitMs = ENOUGH_MS, client = ec2 } = {},
) {
  const { log, said } = recordingLog();
  const patience = { timeoutMs: waitMs, intervalMs: POLL_INTERVAL_MS, clock: systemClock };
  return { said, taken: attachInterface({ ec2: client, log }, { tag, zone: ZONE, instanceId, address }, patience) };
}

async function attachmentOf(id: string) {
  const { NetworkInterfaces } = await ec2.send(new DescribeNetworkInterfacesCommand({ NetworkInterfaceIds: [id] }));
  return NetworkInterfaces?.[0]?.Attachment;
}

async function holderOf(id: string): Promise<string | undefined> {
  return (await attachmentOf(id))?.InstanceId;
}

function hold(id: string, instanceId: string) {
  return ec2.send(
    new AttachNetworkInterfaceCommand({ NetworkInterfaceId: id, InstanceId: instanceId, DeviceIndex: 1 }),
  );
}

async function letGo(id: string): Promise<void> {
  const { AttachmentId } = (await attachmentOf(id)) ?? {};
  await ec2.send(new DetachNetworkInterfaceCommand({ AttachmentId }));
}

test('attaches the tagged interface as the second device, idempotently', async () => {
  const tag = newTag();
  const instanceId = await runInstance(ec2);
  const { id, address, macAddress } = await createInterface(tag);
  expect(await takeBy(instanceId, { tag, address }).taken).toMatchObject({ id, address, macAddress });
  expect(await attachmentOf(id)).toMatchObject({ InstanceId: instanceId, DeviceIndex: 1, DeleteOnTermination: false });
  const again = takeBy(instanceId, { tag, address });
  expect(await again.taken).toMatchObject({ id });
  expect(again.said).toEqual([]);
});

test('reports a missing interface', async () => {
  const tag = newTag();
  await expect(takeBy(await runInstance(ec2), { tag, address: '10.20.40.20' }).taken).rejects.toMatchObject({
    code: 'INTERFACE_NOT_FOUND',
    message: `expected one network interface with the tag picl-idp:interface=${tag.value} in zone us-east-1a, found none`,
  });
});

test('rejects and names an interface in another zone', async () => {
  const tag = newTag();
  const { id, address } = await createInterface(tag, 'us-east-1b');
  await expect(takeBy(await runInstance(ec2), { tag, address }).taken).rejects.toMatchObject({
    code: 'INTERFACE_NOT_FOUND',
    message:
      `expected one network interface with the tag picl-idp:interface=${tag.value} in zone us-east-1a, found none; ` +
      `other zones have ${id} in us-east-1b`,
  });
  expect(await holderOf(id)).toBeUndefined();
});

test('rejects a tag that matches two interfaces', async () => {
  const tag = newTag();
  const first = await createInterface(tag);
  const second = await createInterface(tag);
  await expect(takeBy(await runInstance(ec2), { tag, address: first.address }).taken).rejects.toMatchObject({
    code: 'INTERFACE_AMBIGUOUS',
    message:
      `expected one network interface with the tag picl-idp:interface=${tag.value} in zone us-east-1a, ` +
      `found 2: ${first.id}, ${second.id}`,
  });
  expect([await holderOf(first.id), await holderOf(second.id)]).toEqual([undefined, undefined]);
});

test('rejects an interface with the wrong address', async () => {
  const tag = newTag();
  const { id, address } = await createInterface(tag);
  await expect(takeBy(await runInstance(ec2), { tag, address: '10.20.40.20' }).taken).rejects.toMatchObject({
    code: 'INTERFACE_NOT_OURS',
    message: `${id} has the address ${address}, expected 10.20.40.20`,
  });
  expect(await holderOf(id)).toBeUndefined();
});

test('waits for the previous instance to release the interface', async () => {
  const tag = newTag();
  const before = await runInstance(ec2);
  const after = await runInstance(ec2);
  const { id, address } = await createInterface(tag);
  await hold(id, before);
  const { taken, said } = takeBy(after, { tag, address });
  await until('a log line about waiting', () => said.length > 0);
  expect(said).toEqual([
    { interfaceId: id, reason: `in use by ${before} (attached)`, msg: 'waiting for the network interface' },
  ]);
  await letGo(id);
  expect(await taken).toMatchObject({ id });
  expect(await holderOf(id)).toBe(after);
});

test('times out and names the instance that holds the interface', async () => {
  const tag = newTag();
  const holder = await runInstance(ec2);
  const other = await runInstance(ec2);
  const { id, address } = await createInterface(tag);
  await hold(id, holder);
  await expect(takeBy(other, { tag, address }, { waitMs: 50 }).taken).rejects.toMatchObject({
    code: 'INTERFACE_NOT_ATTACHED',
    message: `${id} could not be attached in time: in use by ${holder} (attached)`,
  });
  expect(await holderOf(id)).toBe(holder);
});

test('when two instances race, one attaches and the other waits for it to terminate', async () => {
  const tag = newTag();
  const machines = [await runInstance(ec2), await runInstance(ec2)];
  const { id, address } = await createInterface(tag);
  const client = asEc2AttachesInterfaces();
  const ends: string[] = [];
  const races = machines.map(async (instanceId) => {
    await takeBy(instanceId, { tag, address }, { client }).taken;
    ends.push(instanceId);
  });
  await Promise.race(races);
  const [winner] = ends;
  expect(await holderOf(id)).toBe(winner);
  await letGo(id);
  await Promise.all(races);
  client.destroy();
  expect([...ends].sort()).toEqual([...machines].sort());
  expect(await holderOf(id)).toBe(ends[1]);
});

/** Rejects a second attachment as EC2 does. Moto would accept both racing requests. */
function asEc2AttachesInterfaces(): EC2Client {
  const client = ec2Of(moto);
  let seenFree = 0;
  let turn: Promise<unknown> = Promise.resolve();
  const bothSeen = Promise.withResolvers<void>();
  client.middlewareStack.add(
    (next, { commandName }) =>
      async (input) => {
        if (commandName !== 'AttachNetworkInterfaceCommand') return next(input);
        seenFree += 1;
        if (seenFree === 2) bothSeen.resolve();
        await bothSeen.promise;
        const attached = turn.then(async () => {
          const { NetworkInterfaceId = '' } = input.input as { NetworkInterfaceId?: string };
          if ((await holderOf(NetworkInterfaceId)) === undefined) return next(input);
          throw Object.assign(new Error(`Interface: [${NetworkInterfaceId}] in use.`), {
            name: 'InvalidNetworkInterface.InUse',
          });
        });
        turn = attached.catch(() => undefined);
        return attached;
      },
    { step: 'initialize' },
  );
  return client;
}
