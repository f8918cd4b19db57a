/** Tests the advice for a public URL at which a proxy responds instead of the server. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, jest, test } from '@jest/globals';
import { pino } from 'pino';
import { watchPublicUrls } from '../../../../app/box/health/public-urls.ts';

test.each([
  [302, 'if the proxy requires a login'],
  [303, 'if the proxy requires a login'],
  [307, 'if the proxy requires a login'],
  [401, 'if the proxy requires a login'],
  [403, 'if the proxy requires a login'],
  [404, 'forward every path'],
])('for status %d, the advice begins with "%s"', async (status, advice) => {
  await using proxy = createServer((_request, response) => response.writeHead(status).end()).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const write = jest.fn();
  const probe = { url, service: 'token server', isFromService: () => false };
  await watchPublicUrls([probe], { ca: undefined, log: pino({}, { write }) })();
  expect(write.mock.calls).toEqual([[expect.stringContaining(`is not from the token server; ${advice}`)]]);
});
