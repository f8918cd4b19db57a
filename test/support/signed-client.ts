/** An accounts API test client that signs requests with @hapi/hawk, independently of our Hawk code. */

import { randomBytes } from 'node:crypto';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { deriveToken, type TokenKind } from '../../app/domain/accounts/tokens.ts';
import type { AccountsService } from './accounts-service.ts';
import { PUBLIC_URL } from './store-fixture.ts';

const hapiHawk = createRequire(join(process.cwd(), 'package.json'))('@hapi/hawk') as {
  client: {
    header(url: string, method: string, options: object): { header: string };
  };
};

export const authPW = 'ab'.repeat(32);
export const address = () => `Some.${randomBytes(6).toString('hex')}@Example.org`;

export type Signing = { kind: TokenKind; token: string; changes?: object; payload?: string; contentType?: string };
export const bySession = (token: string): Signing => ({ kind: 'sessionToken', token });

/** Takes a getter, so that a test file can create the client before `beforeAll` has started the service. */
export function signedClient(accounts: () => AccountsService) {
  const authorization = (
    url: string,
    method: string,
    { kind, token, changes = {}, payload, contentType = 'application/json' }: Signing,
  ) => {
    const { tokenId, hawkKey } = deriveToken(kind, Buffer.from(token, 'hex'));
    // The library accepts the key as raw bytes.
    const credentials = { id: tokenId.toString('hex'), key: hawkKey, algorithm: 'sha256' };
    const timestamp = Math.floor(accounts().fixture.clock.now / 1000);
    return hapiHawk.client.header(PUBLIC_URL + url, method, {
      credentials,
      timestamp,
      ...(payload === undefined ? {} : { payload, contentType }),
      ...changes,
    }).header;
  };

  const call = async (
    method: 'GET' | 'POST',
    url: string,
    { body, signed, headers = {} }: { body?: unknown; signed?: Signing; headers?: Record<string, string> } = {},
  ) => {
    const payload = typeof body === 'string' ? body : body === undefined ? undefined : JSON.stringify(body);
    const response = await accounts().app.inject({
      method,
      url,
      headers: {
        ...(payload === undefined ? {} : { 'content-type': 'application/json' }),
        ...(signed === undefined ? {} : { authorization: authorization(url, method, signed) }),
        ...headers,
      },
      ...(payload === undefined ? {} : { payload }),
    });
    return { status: response.statusCode, headers: response.headers, body: response.json() };
  };

  const create = async (changes: object = {}, query = '') => {
    const email = address();
    const { body } = await call('POST', `/v1/account/create${query}`, {
      body: { email, authPW, preVerified: true, ...changes },
    });
    const { tokenId } = deriveToken('sessionToken', Buffer.from(body.sessionToken, 'hex'));
    return { email, uid: body.uid, token: body.sessionToken, tokenId: tokenId.toString('hex'), body };
  };
  return { authorization, call, create };
}
