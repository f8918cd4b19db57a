/** A stand-in for an external accounts service, on loopback. Its keys and tokens have the format of Mozilla's. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { exportJWK, generateKeyPair, type JWTPayload, SignJWT } from 'jose';

export type AccountsStandIn = Awaited<ReturnType<typeof startAccountsStandIn>>;

const CLIENT_ID = '5882386c6d801776';
const SYNC_SCOPE = 'https://identity.mozilla.com/apps/oldsync';

async function createKey() {
  const { publicKey, privateKey } = await generateKeyPair('RS256', { extractable: true });
  const kid = `20260101-${randomBytes(4).toString('hex')}`;
  const jwk = { ...(await exportJWK(publicKey)), kid, alg: 'RS256', use: 'sig', 'fxa-createdAt': 1_767_225_600 };
  return { privateKey, jwk };
}

export async function startAccountsStandIn(port = 0) {
  let key = await createKey();
  const grants = new Map<string, object>();
  const state = { requests: [] as string[], failure: undefined as { status: number; body: string } | undefined };
  const respond = (path: string, body: string): [number, object] => {
    if (path === '/v1/jwks') return [200, { keys: [key.jwk] }];
    if (path !== '/v1/verify') return [404, {}];
    const grant = grants.get(JSON.parse(body).token);
    return grant === undefined ? [400, { code: 400, errno: 108 }] : [200, grant];
  };
  const server = createServer(async (request, response) => {
    const { url: path = '' } = request;
    state.requests.push(path);
    const [status, body] = respond(path, await text(request).catch(() => '{}'));
    response.writeHead(state.failure?.status ?? status).end(state.failure?.body ?? JSON.stringify(body));
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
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
        client_id: CLIENT_ID,
        scope: SYNC_SCOPE,
        jti: randomBytes(32).toString('hex'),
        exp: Math.floor(Date.now() / 1000) + 21_600,
        'fxa-generation': 1_700_000_000_000,
        'fxa-profileChangedAt': 1_700_000_000_123,
        ...claims,
      })
        .setProtectedHeader({ alg: 'RS256', typ: 'at+JWT', kid })
        .setIssuedAt()
        .sign(key.privateKey),
    /** Issues a token of 64 hex digits. Like Mozilla's, it has no generation. */
    issueOpaque: (uid: string, scope = SYNC_SCOPE) => {
      const token = randomBytes(32).toString('hex');
      grants.set(token, { user: uid, client_id: CLIENT_ID, scope: [scope] });
      return token;
    },
    stop: () => server.close().closeAllConnections(),
  };
}
