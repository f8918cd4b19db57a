/** Finds the IP address of a request's client behind trusted proxies. */

import type { IncomingMessage } from 'node:http';

/**
 * @param addressDepth the client's position in X-Forwarded-For, counted from the right. Entries further left are
 * client-supplied and untrusted. If the header is shorter, its first entry is used. With 0 there is no proxy, and the
 * socket address is used.
 */
export function clientIp(
  { headers, socket }: Pick<IncomingMessage, 'headers' | 'socket'>,
  addressDepth: number,
): string {
  const addresses = addressDepth === 0 ? [] : forwardedAddresses(headers['x-forwarded-for']);
  return addresses.at(-addressDepth) ?? addresses[0] ?? socket.remoteAddress ?? '';
}

/** Parses X-Forwarded-For, stripping the per-connection port that some proxies add. */
export function forwardedAddresses(header: unknown): readonly string[] {
  if (header === undefined) return [];
  const addresses: string[] = [];
  for (const entry of String(header).split(',')) {
    const address = entry.trim().replace(/^\[(.*)\](:\d+)?$|^([^:]+):\d+$/, '$1$3');
    if (address !== '') addresses.push(address);
  }
  return addresses;
}
