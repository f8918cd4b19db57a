/** Tests which requests go through an outbound proxy. All servers are on loopback. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { request } from 'undici';
import { createOutboundAgent } from '../../../app/platform/http/outbound-proxy.ts';

const tunnels: string[] = [];
const proxy = createServer((_request, response) => response.end('direct')).on('connect', ({ url = '' }, socket) => {
  tunnels.push(url);
  socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
});
let port: number;
beforeAll(async () => {
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  ({ port } = proxy.address() as AddressInfo);
});
afterAll(() => void proxy.close());

async function usesProxy(url: string, environment: Record<string, string>): Promise<boolean> {
  const dispatcher = createOutboundAgent(environment, {});
  tunnels.length = 0;
  await request(url, { dispatcher }).catch(() => undefined);
  await dispatcher.destroy();
  return tunnels.length > 0;
}

test.each([
  ['HTTPS_PROXY', 'http://127.0.0.1:PORT'],
  ['https_proxy', ' 127.0.0.1:PORT\n'],
])('%s=%j is used, except for this host and NO_PROXY', async (name, value) => {
  const variables = { [name]: value.replace('PORT', String(port)) };
  expect(await usesProxy(`https://127.0.0.2:${port}`, variables)).toBe(true);
  expect(await usesProxy(`https://127.0.0.1:${port}`, variables)).toBe(false);
  for (const exceptions of ['a.example, 127.0.0.2', '*'])
    expect(await usesProxy(`https://127.0.0.2:${port}`, { ...variables, no_proxy: exceptions })).toBe(false);
});

test('an invalid proxy is named without its value', () => {
  expect(() => createOutboundAgent({ HTTPS_PROXY: 'ftp://ana:secret@127.0.0.1' }, {})).toThrow(
    'HTTPS_PROXY: got a value that is not shown, allowed: HOST:PORT, or an http, https or socks5 URL',
  );
});
