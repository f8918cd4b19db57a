/** Tests the emulated instance metadata service on 127.0.0.1, with our own client and with raw requests. */

import '../../fixtures/mock-regions.ts';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { readInstanceIdentity, readSubnetOf } from '../../../app/host/boot/metadata.ts';
import { type MetadataServer, startMetadata } from '../../../tools/rehearse/aws/metadata.ts';
import { ACCOUNT, LINK, MACHINE, machinesWith, NETWORK, registryWith } from './support/aws-fixtures.ts';

let server: MetadataServer;
let url: string;

beforeAll(async () => {
  const world = { account: ACCOUNT, registry: registryWith(NETWORK) };
  server = await startMetadata(world, { machines: machinesWith(), host: '127.0.0.1', port: 0 });
  url = `http://127.0.0.1:${server.port}`;
});
afterAll(() => server.close());

async function tokenFor(seconds: string): Promise<Response> {
  const headers = { 'x-aws-ec2-metadata-token-ttl-seconds': seconds };
  return fetch(`${url}/latest/api/token`, { method: 'PUT', headers });
}

async function read(path: string, token?: string): Promise<{ status: number; text: string }> {
  const headers = { 'x-aws-ec2-metadata-token': token ?? (await (await tokenFor('60')).text()) };
  const response = await fetch(`${url}/latest/${path}`, { headers });
  return { status: response.status, text: await response.text() };
}

test('our client reads the instance identity and the subnet of an interface', async () => {
  const environment = { AWS_EC2_METADATA_SERVICE_ENDPOINT: url };
  expect(await readInstanceIdentity(environment)).toEqual({ instanceId: MACHINE.instanceId, zone: 'us-east-1a' });
  expect(await readSubnetOf(environment, LINK.macAddress)).toBe('10.40.8.0/24');
  expect(await readSubnetOf(environment, '02:00:00:00:00:01')).toBeUndefined();
});

test('directories list their entries', async () => {
  expect((await read('meta-data/placement/')).text).toBe('availability-zone\navailability-zone-id\nregion');
  expect((await read('meta-data/network')).text).toBe('interfaces/');
  expect((await read('meta-data/iam/security-credentials/')).text).toBe('ring-1-role');
  expect((await read('user-data')).text).toBe(MACHINE.userData);
  expect((await read('meta-data/spot')).status).toBe(404);
  expect((await read('/%/../')).status).toBe(404);
});

describe('rejects a request', () => {
  test('with a missing or invalid token', async () => {
    expect((await fetch(`${url}/latest/meta-data/instance-id`)).status).toBe(401);
    expect((await read('meta-data/instance-id', '99999999999999.AAAA')).status).toBe(401);
  });

  test('with an expired token', async () => {
    const token = await (await tokenFor('1')).text();
    expect((await read('meta-data/instance-id', token)).status).toBe(200);
    await new Promise((resolve) => setTimeout(resolve, 1100));
    expect((await read('meta-data/instance-id', token)).status).toBe(401);
  });

  test('for a token with an invalid TTL, or through a proxy', async () => {
    for (const seconds of ['0', '21601', 'x']) expect((await tokenFor(seconds)).status).toBe(400);
    const headers = { 'x-aws-ec2-metadata-token-ttl-seconds': '60', 'x-forwarded-for': '10.0.0.1' };
    expect((await fetch(`${url}/latest/api/token`, { method: 'PUT', headers })).status).toBe(403);
  });

  test('from an address that belongs to no instance', async () => {
    const world = { account: ACCOUNT, registry: registryWith(NETWORK) };
    const empty = { running: [] };
    const emptyServer = await startMetadata(world, { machines: empty, host: '127.0.0.1', port: 0 });
    const result = await fetch(`http://127.0.0.1:${emptyServer.port}/latest/meta-data/`);
    await emptyServer.close();
    expect(result.status).toBe(403);
  });
});
