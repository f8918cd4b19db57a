/** Extracts the client's IP address, User-Agent and Accept-Language from a request. */

import type { FastifyRequest } from 'fastify';
import { trimAcceptLanguage } from '../../domain/accounts/accept-language.ts';
import { clientNetwork } from '../../platform/addresses.ts';
import type { RequestContext } from '../../storage/commands/values.ts';

const USER_AGENT_CHARACTERS_MAX = 255;
const ADDRESS_CHARACTERS_MAX = 64;

/**
 * Returns the client address used for rate limiting. IPv6 addresses are reduced to their network prefix.
 * @param addressDepth the client's position in X-Forwarded-For, counted from the right. Entries further left are
 * client-supplied and untrusted. If the header is shorter, its first entry is used. With 0 there is no proxy, and the
 * socket address is used.
 */
export function clientAddress(request: FastifyRequest, addressDepth: number): string {
  const addresses = addressDepth === 0 ? [] : forwardedAddresses(request.headers['x-forwarded-for']);
  return clientNetwork(addresses.at(-addressDepth) ?? addresses[0] ?? request.ip).slice(0, ADDRESS_CHARACTERS_MAX);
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

/** @param addressDepth as with {@link clientAddress} */
export function requestContext(request: FastifyRequest, addressDepth: number): RequestContext {
  const { headers } = request;
  const language = headers['accept-language'];
  return {
    clientAddress: clientAddress(request, addressDepth),
    userAgent: headers['user-agent']?.slice(0, USER_AGENT_CHARACTERS_MAX) ?? null,
    acceptLanguage: language === undefined ? null : trimAcceptLanguage(language),
  };
}
