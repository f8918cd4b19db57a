/** A stand-in for an external accounts service, on loopback. Its keys and tokens have the format of Mozilla's. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { exportJWK, generateKeyPair, type JWTPayload, SignJWT } from 'jose';

export type AccountsStandIn = Awaited<ReturnType<typeof startAccountsStandIn>>;

async function createKey() {
  const { publicKey, privateKey } = await generateKeyPair('RS256', { extractable: true });
  const kid = `20260101-${randomBytes(4).toString('hex')}`;
  const jwk = { ...(await exportJWK(publicKey)), kid, alg: 'RS256', use: 'sig', 'fxa-createdAt': 1_767_225_600 };
  return { privateKey, jwk };
}

export async function startAccountsStandIn() {
  let key = await createKey();
  const state = { requests: [] as string[], failure: undefined as { status: number; body: string } | undefined };
  const server = createServer(({ url = '' }, response) => {
    state.requests.push(url);
    const { status, body } = state.failure ?? { status: 200, body: JSON.stringify({ keys: [key.jwk] }) };
    response.writeHead(url === '/v1/jwks' ? status : 404).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url,
    state,
    /** Publishes a new key, and withdraws the old one. */
    rotate: async () => {
      key = await createKey();
    },
    sign: (uid: string, claims: JWTPayload = {}, kid = key.jwk.kid) =>
      new SignJWT({
        iss: url,
        sub: uid,
        aud: 'https://token.example.org',
        client_id: '5882386c6d801776',
        scope: 'https://identity.mozilla.com/apps/oldsync',
        jti: randomBytes(32).toString('hex'),
        exp: Math.floor(Date.now() / 1000) + 21_600,
        'fxa-generation': 1_700_000_000_000,
        'fxa-profileChangedAt': 1_700_000_000_123,
        ...claims,
      })
        .setProtectedHeader({ alg: 'RS256', typ: 'at+JWT', kid })
        .setIssuedAt()
        .sign(key.privateKey),
    stop: () => server.close().closeAllConnections(),
  };
}
