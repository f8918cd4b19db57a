/** Sends a Hawk-signed request to a storage node on behalf of a user, with a token issued from the node's secret. */

import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { Agent, request } from 'undici';
import { createTokenSigner } from '../../domain/assignments/service-token.ts';
import { SERVICE_PATTERNS } from '../../domain/assignments/services.ts';
import { endpointOf, OPERATOR_VALID_AT, type TokenUser, tokenPayload } from '../../domain/assignments/token-payload.ts';
import { writeHawkHeader } from '../../platform/hawk/header.ts';
import { hawkMac, portOf } from '../../platform/hawk/mac.ts';
import type { LocalStorage } from './local-storage.ts';

const TOKEN_TTL_SECONDS = 300;

export interface NodeRequest {
  readonly method: 'GET' | 'DELETE';
  /** The path relative to the user's endpoint. */
  readonly path: string;
  readonly service: string;
  readonly user: Omit<TokenUser, 'deviceId'>;
  /** The node's secret. */
  readonly secret: string;
  readonly metricsKey: string;
  readonly timeoutMs: number;
  /** If this is the user's node, the request bypasses its public URL. */
  readonly local?: LocalStorage | undefined;
}

/**
 * @returns the response status, and whether the response came from a storage node.
 * @throws Error on a connection failure or timeout
 */
export async function requestStorageNode({
  method,
  path,
  service,
  user,
  secret,
  metricsKey,
  timeoutMs,
  local,
}: NodeRequest): Promise<{ readonly status: number; readonly isStorage: boolean }> {
  const ts = Math.floor(Date.now() / 1000);
  const payload = tokenPayload(
    { ...user, deviceId: undefined },
    { metricsKey, expiresAt: ts + TOKEN_TTL_SECONDS, salt: randomBytes(3).toString('hex'), validAt: OPERATOR_VALID_AT },
  );
  const token = createTokenSigner(secret)(payload);
  const url = new URL(endpointOf(SERVICE_PATTERNS[service] ?? '', { ...user, service }) + path);
  const isLocal = local?.node === user.node;
  const ca = isLocal && local.authorityFile !== undefined ? await readFile(local.authorityFile) : undefined;
  // The default dispatcher may use an outbound proxy.
  const localOptions = isLocal ? { dispatcher: new Agent({ connect: { ca } }) } : {};
  const { statusCode, headers, body } = await request(isLocal ? local.origin + url.pathname + url.search : url, {
    ...localOptions,
    // The local dispatcher is used once. And a repeated probe must not stay with the node that its name had failed over to.
    reset: isLocal || method === 'GET',
    method,
    headers: { authorization: storageAuthorization(token, method, url) },
    signal: AbortSignal.timeout(timeoutMs),
  });
  await body.dump();
  // Every storage node response has this header. The status is not enough, because a proxy whose backend is missing
  // may return 404 or 200 for any request.
  return { status: statusCode, isStorage: headers['x-weave-timestamp'] !== undefined };
}

/** Returns the Hawk header of a request that uses a storage token. */
export function storageAuthorization({ id, key }: Record<'id' | 'key', string>, method: string, url: URL): string {
  const hawkFields = { ts: Math.floor(Date.now() / 1000), nonce: randomBytes(6).toString('hex') };
  const mac = hawkMac(Buffer.from(key), {
    ...hawkFields,
    method,
    resource: url.pathname + url.search,
    host: url.hostname,
    port: portOf(url),
  });
  return writeHawkHeader({ id, ...hawkFields, mac });
}
