/** Signs benchmark requests for the users of a storage node. */

import { hash } from 'node:crypto';
import { createTokenSigner } from '../../../app/domain/assignments/service-token.ts';
import { writeHawkHeader } from '../../../app/platform/hawk/header.ts';
import { hawkMac } from '../../../app/platform/hawk/mac.ts';
import type { PresignedRequest } from '../generator.ts';

/** The token lifetime, which is longer than any benchmark. */
const TOKEN_SECONDS = 86_400;
const SALT = 'a1b2c3';
const NONCE = 'j4h3g2';

/** Any server of the Sync storage protocol. */
export interface StorageEndpoint {
  readonly url: string;
  /** Signs a request. `path` is relative to the user's endpoint. */
  request(
    method: 'GET' | 'POST' | 'DELETE',
    uid: number,
    path: string,
    body?: string,
  ): PresignedRequest & { readonly path: string };
}

/** @param uidOffset is added to the uid of every request */
export function createEndpoint(url: string, secret: string, uidOffset = 0): StorageEndpoint {
  const address = new URL(url);
  const sign = createTokenSigner(secret);
  const ts = Math.floor(Date.now() / 1000);
  return {
    url,
    request: (method, user, path, body) => {
      const uid = user + uidOffset;
      const token = sign({ node: url, uid, expires: ts + TOKEN_SECONDS, sid: hash('sha256', String(uid)), salt: SALT });
      const resource = `/1.5/${uid}${path}`;
      const macInput = { ts, nonce: NONCE, method, resource, host: address.hostname, port: address.port };
      const mac = hawkMac(Buffer.from(token.key), macInput);
      const headers = `authorization: ${writeHawkHeader({ id: token.id, ts, nonce: NONCE, mac })}\r\n`;
      return { path: resource, headers, ...(body === undefined ? {} : { body }) };
    },
  };
}
