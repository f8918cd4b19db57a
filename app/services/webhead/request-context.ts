/** Extracts the client's IP address, User-Agent and Accept-Language from a request. */

import type { FastifyRequest } from 'fastify';
import type { RequestContext } from '../../dbwriter-protocol/values.ts';
import { trimAcceptLanguage } from '../../domain/accounts/accept-language.ts';
import { clientNetwork } from '../../platform/http/addresses.ts';
import { clientIp } from '../../platform/http/client-ip.ts';

const USER_AGENT_CHARACTERS_MAX = 255;
const ADDRESS_CHARACTERS_MAX = 64;

/**
 * Returns the client address used for rate limiting. IPv6 addresses are reduced to their network prefix.
 * @param addressDepth as with {@link clientIp}
 */
export function clientAddress(request: FastifyRequest, addressDepth: number): string {
  return clientNetwork(clientIp(request, addressDepth)).slice(0, ADDRESS_CHARACTERS_MAX);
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
