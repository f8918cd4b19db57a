/** Helpers for parsing and classifying IP addresses and host names. */

import { BlockList, isIP, isIPv6, SocketAddress } from 'node:net';

const LOOPBACK = /^(127(\.\d{1,3}){3}|::1|localhost)$/;

const PRIVATE_RANGES = new BlockList();
for (const [address, prefix] of [
  ['10.0.0.0', 8],
  ['100.64.0.0', 10],
  ['127.0.0.0', 8],
  ['169.254.0.0', 16],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['::1', 128],
  ['fc00::', 7],
  ['fe80::', 10],
] as const)
  PRIVATE_RANGES.addSubnet(address, prefix, address.includes(':') ? 'ipv6' : 'ipv4');

/** Strips the brackets that surround an IPv6 address in a URL. */
export function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1');
}

/** Whether the text is an IP address or a host name. Underscores are allowed, because container names may have them. */
export function isHostName(text: string): boolean {
  const isMistypedAddress = /^\d+(\.\d+){3}$/.test(text);
  return isIP(text) !== 0 || (/^\w([\w.-]{0,252}\w)?$/.test(text) && !isMistypedAddress);
}

/** Whether an address belongs to a private network. */
export function isPrivateAddress(address: string): boolean {
  return isIP(address) !== 0 && PRIVATE_RANGES.check(address, isIPv6(address) ? 'ipv6' : 'ipv4');
}

/** The well-known NAT64 prefix. @see RFC 6052 */
const NAT64 = new BlockList();
NAT64.addSubnet('64:ff9b::', 96, 'ipv6');

/**
 * Returns the rate limit key for a client address. An IPv4 address is used as is. An IPv6 address is reduced to its /64
 * prefix, because one household controls the whole prefix. Private and NAT64 addresses are not reduced, because each is
 * a separate host. Any other text, such as an earlier result, is returned unchanged.
 */
export function clientNetwork(address: string): string {
  // Fast path: most addresses are IPv4, and `isIPv6` runs a large regular expression.
  if (!address.includes(':') || !isIPv6(address)) return address;
  // Canonicalize. An IPv4-mapped address comes out in dotted notation.
  const canonical = new SocketAddress({ address: address.replace(/%.*$/, ''), family: 'ipv6' }).address;
  if (canonical.startsWith('::ffff:') && canonical.includes('.')) return canonical.slice('::ffff:'.length);
  if (isPrivateAddress(canonical) || NAT64.check(canonical, 'ipv6')) return canonical;
  const [leadingGroups = [], trailingGroups = []] = canonical
    .split('::')
    .map((groups) => groups.split(':').filter(Boolean));
  const zeros = Array<string>(8 - leadingGroups.length - trailingGroups.length).fill('0');
  return `${[...leadingGroups, ...zeros, ...trailingGroups].slice(0, 4).join(':')}::/64`;
}

/**
 * Whether two devices are on one network, judging by their addresses.
 * @returns undefined if those do not tell. Two devices with the same private address are behind a proxy that hides them.
 */
export function isSameNetwork(first: string, second: string): boolean | undefined {
  const left = clientNetwork(first);
  const right = clientNetwork(second);
  if (!isPrivateAddress(left) && !isPrivateAddress(right))
    return left.includes(':') === right.includes(':') ? left === right : undefined;
  const subnetOf = (address: string) => address.replace(/\.\d+$/, '');
  return left !== right && subnetOf(left) === subnetOf(right) ? true : undefined;
}

/** Whether a listen address accepts only local connections. */
export function isLoopback(listenHost: string): boolean {
  return LOOPBACK.test(listenHost);
}

/** Whether only this host can reach the URL. */
export function isLoopbackUrl(url: string): boolean {
  const { hostname } = new URL(url);
  return isLoopback(withoutBrackets(hostname)) || hostname.endsWith('.localhost');
}

/** Returns the URL host for connecting locally to a server with this listen address, which may be a wildcard. */
export function localUrlHost(listenHost: string): string {
  const host = new URL(`http://${isIPv6(listenHost) ? `[${listenHost}]` : listenHost}`).hostname;
  // A server that listens on all IPv6 addresses can also be reached by IPv4.
  return host === '0.0.0.0' || host === '[::]' ? '127.0.0.1' : host;
}

/**
 * Whether a URL or host name has quotes or punctuation from the text that it was copied from. The URL parser would
 * encode them as part of the name.
 */
export function hasPastedPunctuation(text: string): boolean {
  return /["`<>\p{Pi}\p{Pf}„‚…–—，；、「」（）]|[',;)!。]$/u.test(text);
}

/**
 * Whether a URL's scheme is doubled, or is not followed by exactly two slashes. The URL parser accepts both, and takes
 * a second `https` for the host.
 */
export function hasMistypedScheme(url: string): boolean {
  return /^https?:(?!\/\/[^/\\])|^https?:\/\/(?:[a-z]+:\/\/|https?[:/]\/)/i.test(url);
}
