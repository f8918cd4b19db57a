/** Resolves untrusted host names without using the libuv thread pool. */

import { Resolver } from 'node:dns/promises';
import type { LookupFunction } from 'node:net';

const QUERY_TIMEOUT_MS = 2000;
const TRIES_MAX = 2;

/**
 * A replacement for `dns.lookup` that only queries DNS and ignores `/etc/hosts`. `dns.lookup` runs on two threads that
 * the whole process shares, so two names with unresponsive servers would delay every new connection.
 */
export function createDnsLookup(
  resolver: { resolve4(name: string): Promise<string[]>; resolve6(name: string): Promise<string[]> } = new Resolver({
    timeout: QUERY_TIMEOUT_MS,
    tries: TRIES_MAX,
  }),
): LookupFunction {
  return (hostname, { all = false }, callback) => {
    void Promise.allSettled([resolver.resolve4(hostname), resolver.resolve6(hostname)]).then((results) => {
      const addresses = results.flatMap((result, index) =>
        result.status === 'fulfilled' ? result.value.map((address) => ({ address, family: index === 0 ? 4 : 6 })) : [],
      );
      const [first] = addresses;
      if (first === undefined) {
        const failure = results.find((result) => result.status === 'rejected');
        callback(failure?.reason ?? new Error('the name has no address'), []);
      } else if (all) callback(null, addresses);
      else callback(null, first.address, first.family);
    });
  };
}
