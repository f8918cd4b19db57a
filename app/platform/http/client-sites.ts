/**
 * Groups client IP addresses into "sites" for rate limiting. A site is one IPv4 address or one IPv6 /48, because a
 * single subscriber often has many /64s.
 */

import { BlockList, isIP, isIPv6 } from 'node:net';
import { clientNetwork } from './addresses.ts';

const NETWORK_SUFFIX = '::/64';

/**
 * Maps a client's IP address or /64 network, as returned by {@link clientNetwork}, to its site.
 * @returns undefined if the client is exempt from rate limits
 */
export type SiteResolver = (clientAddress: string) => string | undefined;

/** @param exemptRanges the IP addresses and CIDR ranges that are exempt from rate limits */
export function createSiteResolver(exemptRanges: readonly string[]): SiteResolver {
  const exempt = new BlockList();
  for (const range of exemptRanges) {
    const [address = '', prefix = isIPv6(address) ? '128' : '32'] = range.split('/');
    // Public IPv6 clients are identified only by their /64, so a narrower range is widened to that /64.
    const prefixMax = clientNetwork(address).endsWith(NETWORK_SUFFIX) ? 64 : 128;
    exempt.addSubnet(address, Math.min(Number(prefix), prefixMax), familyOf(address));
  }
  return (clientAddress) => {
    const [address = ''] = clientAddress.split('/');
    if (isIP(address) !== 0 && exempt.check(address, familyOf(address))) return undefined;
    return clientAddress.endsWith(NETWORK_SUFFIX) ? `${address.split(':', 3).join(':')}::/48` : clientAddress;
  };
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIPv6(address) ? 'ipv6' : 'ipv4';
}
