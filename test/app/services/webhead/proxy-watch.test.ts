/** Tests client address extraction behind proxies, and the warning about a wrong proxy count. */

import { expect, test } from '@jest/globals';
import type { FastifyRequest } from 'fastify';
import type { Log } from '../../../../app/platform/log/log.ts';
import { createProxyWatch } from '../../../../app/services/webhead/proxy-watch.ts';
import { clientAddress } from '../../../../app/services/webhead/request-context.ts';

const addressOf = (forwardedFor: string | undefined, proxies: number) =>
  clientAddress(
    {
      headers: { 'x-forwarded-for': forwardedFor },
      socket: { remoteAddress: '127.0.0.1' },
    } as unknown as FastifyRequest,
    proxies,
  );

test.each([
  ['203.0.113.1', 1, '203.0.113.1'],
  ['9.9.9.9, 203.0.113.1', 1, '203.0.113.1'],
  ['9.9.9.9, 203.0.113.1, 198.51.100.7', 2, '203.0.113.1'],
  // Written by a proxy, since there are no more entries than proxies.
  ['203.0.113.1', 2, '203.0.113.1'],
  ['203.0.113.1:4711', 1, '203.0.113.1'],
  // One household controls a whole /64.
  ['[2001:db8::1]:4711', 1, '2001:db8:0:0::/64'],
  ['2001:DB8:0:0:ffff::2', 1, '2001:db8:0:0::/64'],
  ['2001:db8:0:1::1', 1, '2001:db8:0:1::/64'],
  ['1:2:3:4:5:6:7:8', 1, '1:2:3:4::/64'],
  // Link-local, private and NAT64 prefixes are shared by many clients, so the full address is used.
  ['fe80::1%eth0', 1, 'fe80::1'],
  ['FD00::1:2', 1, 'fd00::1:2'],
  ['64:ff9b::203.0.113.1', 1, '64:ff9b::cb00:7101'],
  ['::ffff:203.0.113.1', 1, '203.0.113.1'],
  ['::ffff:cb00:7101', 1, '203.0.113.1'],
  ['203.0.113.1', 0, '127.0.0.1'],
  [undefined, 1, '127.0.0.1'],
  [' ', 1, '127.0.0.1'],
] as const)('for "%s" behind %i proxies, the client is %s', (forwardedFor, proxies, client) => {
  expect(addressOf(forwardedFor, proxies)).toBe(client);
});

/** Returns the warnings logged for a sequence of headers. */
function warningsFor(proxies: number, headers: readonly (string | undefined)[], clock = { now: 0 }) {
  const warnings: object[] = [];
  const log = { warn: (line: object) => warnings.push(line) } as unknown as Log;
  const check = createProxyWatch({ proxies, log, now: () => clock.now });
  for (const header of headers) check(header);
  return warnings;
}
const visitors = (count: number, behind: string) =>
  Array.from({ length: count }, (_, index) => `203.0.113.${index}${behind}`);

test.each([
  ['a CDN before the proxy', 1, ', 198.51.100.7', 2],
  ['a container’s gateway behind it', 1, ', 172.18.0.1', 2],
  ['a proxy where none is expected', 0, '', 1],
  ['one proxy where two are expected', 2, '', 1],
])('warns once an hour about %s', (_what, proxies, behind, seen) => {
  expect(warningsFor(proxies, visitors(200, behind))).toEqual([{ proxies, proxiesSeen: seen }]);
});

test('warns about a proxy that does not append the address', () => {
  expect(warningsFor(1, Array(10).fill(undefined))).toEqual([{ proxies: 1, proxiesSeen: 0 }]);
});

test.each([
  ['the right number', 1, visitors(200, '')],
  ['clients without a proxy', 0, Array(200).fill(undefined)],
  ['occasional forged headers', 1, [...visitors(9, ', 198.51.100.7'), '203.0.113.1', ...visitors(9, ', 198.51.100.7')]],
  ['proxies of the clients’ own networks', 1, Array(200).fill('10.1.2.3, 198.51.100.7')],
])('does not warn about %s', (_what, proxies, headers) => {
  expect(warningsFor(proxies, headers)).toEqual([]);
});
