/** Tests that the guarded agent blocks private addresses, however they are written or resolved. */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { request } from 'undici';
import { AddressRefused, createGuardedAgent, isPublicAddress } from '../../../app/platform/http/guarded-agent.ts';

const LIMITS = { connectionsMax: 1, timeoutMs: 30_000, responseBytesMax: 1000 };

test.each([
  '0.0.0.0',
  '10.1.2.3',
  '100.64.0.1',
  '127.0.0.1',
  '127.255.255.255',
  '169.254.169.254',
  '172.16.0.1',
  '172.31.255.255',
  '192.0.0.1',
  '192.168.1.1',
  '198.18.0.1',
  '224.0.0.1',
  '255.255.255.255',
  '::',
  '::1',
  '::ffff:127.0.0.1',
  '::ffff:8.8.8.8',
  '64:ff9b::7f00:1',
  'fc00::1',
  'fd00:ec2::254',
  'fe80::1',
  'ff02::1',
  '2002:7f00:1::',
  '2001:db8::1',
  '2001::1',
  'localhost',
  '',
  '1.2.3',
])('%j is not public', (address) => expect(isPublicAddress(address)).toBe(false));

test.each(['8.8.8.8', '1.1.1.1', '172.32.0.1', '2606:4700::1111', '2a00:1450::1'])('%s is public', (address) =>
  expect(isPublicAddress(address)).toBe(true),
);

describe('the agent', () => {
  const errorOf = async (url: string, lookup?: Parameters<typeof createGuardedAgent>[0]['lookup']) => {
    const dispatcher = createGuardedAgent({
      ...LIMITS,
      allowPrivate: false,
      ...(lookup === undefined ? {} : { lookup }),
    });
    const error = await request(url, { method: 'POST', dispatcher }).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    await dispatcher.destroy();
    return error;
  };

  // Every blocked URL points to this server, so a broken guard reaches nothing else.
  const own = createServer();
  let connections = 0;
  own.on('connection', (socket) => {
    connections += 1;
    socket.destroy();
  });
  const port = () => (own.address() as AddressInfo).port;
  beforeAll(() => new Promise<void>((resolve) => own.listen(0, '127.0.0.1', resolve)));
  afterAll(() => void own.close());

  test.each(['127.0.0.1', '[::ffff:7f00:1]', '0x7f000001', '2130706433'])('blocks %s', async (host) => {
    expect(await errorOf(`https://${host}:${port()}/`)).toBeInstanceOf(AddressRefused);
    expect(connections).toBe(0);
  });

  test('blocks plain HTTP', async () =>
    expect(await errorOf(`http://127.0.0.1:${port()}/`)).toMatchObject({ message: 'only https is allowed' }));

  test('blocks a host name if any of its addresses is private', async () => {
    const error = await errorOf(`https://push.example:${port()}/`, (_name, _options, callback) =>
      callback(null, [
        { address: '127.0.0.1', family: 4 },
        { address: '8.8.8.8', family: 4 },
      ]),
    );
    expect(error).toBeInstanceOf(AddressRefused);
    expect(connections).toBe(0);
  });

  test('with allowPrivate, connects to loopback but still limits response size and ignores redirects', async () => {
    const server = createServer((incoming, response) => {
      if (incoming.url === '/away') response.writeHead(302, { location: '/' }).end();
      else response.end('x'.repeat(5000));
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const dispatcher = createGuardedAgent({ ...LIMITS, allowPrivate: true });
    expect((await request(`${url}/away`, { dispatcher })).statusCode).toBe(302);
    await expect(request(url, { dispatcher }).then(({ body }) => body.text())).rejects.toThrow('exceeded max size');
    await dispatcher.destroy();
    server.close();
  });
});
