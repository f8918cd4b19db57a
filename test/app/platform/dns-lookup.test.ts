/** The name lookup of the guarded agent. */

import { expect, test } from '@jest/globals';
import { createDnsLookup } from '../../../app/platform/http/dns-lookup.ts';

const NOT_FOUND = Object.assign(new Error('not found'), { code: 'ENOTFOUND' });

function lookUp({ v4, v6 }: { v4?: string[]; v6?: string[] }, all: boolean) {
  const lookup = createDnsLookup({
    resolve4: async () => v4 ?? Promise.reject(NOT_FOUND),
    resolve6: async () => v6 ?? Promise.reject(NOT_FOUND),
  });
  return new Promise((resolve) => lookup('push.example', { all }, (...results) => resolve(results)));
}

test('returns the addresses of both families', async () => {
  expect(await lookUp({ v4: ['192.0.2.1'], v6: ['2001:db8::1'] }, true)).toEqual([
    null,
    [
      { address: '192.0.2.1', family: 4 },
      { address: '2001:db8::1', family: 6 },
    ],
  ]);
});

test('one family is enough', async () => {
  expect(await lookUp({ v6: ['2001:db8::1'] }, false)).toEqual([null, '2001:db8::1', 6]);
});

test("a name without addresses fails with the resolver's error", async () => {
  expect(await lookUp({}, true)).toEqual([NOT_FOUND, []]);
});
