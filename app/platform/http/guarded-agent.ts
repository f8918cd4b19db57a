/** An HTTP agent for untrusted URLs. It blocks private addresses to prevent SSRF, and limits response size and time. */

import { lookup as systemLookup } from 'node:dns';
import { BlockList, isIP, type LookupFunction } from 'node:net';
import { Agent, buildConnector, type Dispatcher } from 'undici';
import { withoutBrackets } from './addresses.ts';
import { createDnsLookup } from './dns-lookup.ts';

/** The address is not on the public internet, or the URL is not https. */
export class AddressRefused extends Error {
  override readonly name = 'AddressRefused';
}

/** The non-public ranges from IANA's IPv4 and IPv6 special-purpose address registries. */
const BLOCKED_RANGES = [
  ['0.0.0.0', 8],
  ['10.0.0.0', 8],
  ['100.64.0.0', 10],
  ['127.0.0.0', 8],
  ['169.254.0.0', 16],
  ['172.16.0.0', 12],
  ['192.0.0.0', 24],
  ['192.0.2.0', 24],
  ['192.88.99.0', 24],
  ['192.168.0.0', 16],
  ['198.18.0.0', 15],
  ['198.51.100.0', 24],
  ['203.0.113.0', 24],
  ['224.0.0.0', 4],
  ['240.0.0.0', 4],
  // IPv6: block everything outside global unicast (2000::/3), and the tunnel, translation and documentation ranges
  // inside it.
  ['::', 3],
  ['4000::', 2],
  ['8000::', 1],
  ['2001::', 23],
  ['2001:db8::', 32],
  ['2002::', 16],
  ['3fff::', 20],
] as const satisfies readonly (readonly [string, number])[];

// Use one list per family, because a combined list would also match IPv4 addresses against the IPv6 ranges in mapped
// form.
const blocked = { ipv4: new BlockList(), ipv6: new BlockList() };
for (const [address, prefix] of BLOCKED_RANGES) {
  const family = address.includes(':') ? 'ipv6' : 'ipv4';
  blocked[family].addSubnet(address, prefix, family);
}

/** Whether an address is on the public internet. IPv4-mapped and NAT64 addresses never count as public. */
export function isPublicAddress(address: string): boolean {
  const family = isIP(address);
  if (family === 0) return false;
  const familyName = family === 4 ? 'ipv4' : 'ipv6';
  return !blocked[familyName].check(address, familyName);
}

interface GuardedAgentOptions {
  readonly connectionsMax: number;
  readonly timeoutMs: number;
  readonly responseBytesMax: number;
  /** Development only: allows plain http and private addresses. */
  readonly allowPrivate: boolean;
  readonly lookup?: LookupFunction;
}

/**
 * Creates an undici dispatcher that checks the address at connect time, which prevents DNS rebinding. It does not
 * follow redirects. Blocked requests reject with AddressRefused. The timeout applies to each phase, so callers must set
 * an overall deadline.
 */
export function createGuardedAgent(options: GuardedAgentOptions): Dispatcher {
  const { connectionsMax, timeoutMs, responseBytesMax, allowPrivate } = options;
  const { lookup = allowPrivate ? (systemLookup as LookupFunction) : createDnsLookup() } = options;
  const connect = buildConnector({ timeout: timeoutMs, lookup: allowPrivate ? lookup : guardedLookup(lookup) });
  return new Agent({
    connections: connectionsMax,
    headersTimeout: timeoutMs,
    bodyTimeout: timeoutMs,
    maxResponseSize: responseBytesMax,
    keepAliveTimeout: 1000,
    keepAliveMaxTimeout: 1000,
    connect: (target, callback) => {
      const hostname = withoutBrackets(target.hostname);
      if (!allowPrivate && target.protocol !== 'https:') {
        callback(new AddressRefused('only https is allowed'), null);
      } else if (!allowPrivate && isIP(hostname) !== 0 && !isPublicAddress(hostname)) {
        // An IP literal bypasses the DNS lookup, so check it here.
        callback(new AddressRefused('the address is not public'), null);
      } else {
        connect(target, callback);
      }
    },
  });
}

function guardedLookup(lookup: LookupFunction): LookupFunction {
  return (hostname, options, callback) => {
    lookup(hostname, options, (error, address, family) => {
      const addresses = typeof address === 'string' ? [address] : (address ?? []).map((entry) => entry.address);
      if (error === null && !addresses.every(isPublicAddress)) {
        callback(new AddressRefused('the host name resolves to an address that is not public'), []);
        return;
      }
      callback(error, address, family);
    });
  };
}
