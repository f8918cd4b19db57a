/** Names the client of an admin request in the log, so that the operator can tell their own actions from an attacker's. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { hmacSha256Text } from '../../platform/crypto/hmac.ts';
import { clientIp } from '../../platform/http/client-ip.ts';
import { hashOf } from './token-file.ts';

const CLIENT_HASH_CHARACTERS = 12;
const SESSION_HASH_CHARACTERS = 8;

declare module 'fastify' {
  interface FastifyRequest {
    /** A keyed hash of the client's IP address, because logs hold no addresses. Set only by the admin server. */
    adminClient?: string;
  }
}

export interface ClientIdOptions {
  /** The number of trusted reverse proxies. */
  readonly proxies: number;
  /** It must outlast a restart, so that an address keeps its hash. */
  readonly hashKey: Uint8Array;
}

export function assignClientIds(app: FastifyInstance, { proxies, hashKey }: ClientIdOptions): void {
  app.decorateRequest('adminClient', undefined);
  app.addHook('onRequest', async (request) => {
    const hash = hmacSha256Text(hashKey, clientIp(request.raw, proxies), 'hex');
    request.adminClient = hash.slice(0, CLIENT_HASH_CHARACTERS);
  });
}

export function sessionOf({ headers }: FastifyRequest): string {
  return /^Bearer (\w+)$/i.exec(headers.authorization ?? '')?.[1] ?? '';
}

/** The log fields of a signed-in client. `caller` names the session, which separates clients that share an address. */
export function clientFields(request: FastifyRequest, session = sessionOf(request)) {
  return { client: request.adminClient, caller: `admin-${hashOf(session).slice(0, SESSION_HASH_CHARACTERS)}` };
}
