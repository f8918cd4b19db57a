/** On a running box, a sign-out ends the Sync of every kind of credential, and of no other client. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { createAssertionKey, signClaims } from '../../../app/domain/browserid/assertion-maker.ts';
import { DESKTOP_ID, SYNC_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { bySession } from '../../support/signed-in-clients.ts';
import { callStorageNode } from '../../support/storage-node.ts';

const GRANT = { clientId: DESKTOP_ID, scope: SYNC_SCOPE };
const WORKS = { storage: 200, tokenServer: 200 };
const REFUSED = { storage: 401, tokenServer: 401 };

let box: TestBox;

async function post(path: string, body: object, headers = {}) {
  const request = { method: 'POST', headers: { 'content-type': 'application/json', ...headers } };
  const response = await fetch(box.accountsUrl + path, { ...request, body: JSON.stringify(body) });
  expect(response.status).toBe(200);
  return (await response.json()) as Record<'access_token' | 'refresh_token', string>;
}

/** Creates an account. Each of its devices has a storage token for a certificate, a session and a refresh token. */
async function signUp(email: string) {
  const client = createAccountsClient({ url: box.accountsUrl });
  const credentials = { email, password: 'a long password' };
  const { sessionToken: owner } = await client.createAccount({ ...credentials, preVerified: true });
  const keysChangedAt = (await client.scopedKeyData(owner, GRANT))[SYNC_SCOPE]?.keyRotationTimestamp;

  const startSyncing = async (authorization: string) => {
    const headers = { authorization, 'x-keyid': `${keysChangedAt}-AQ`, 'x-client-state': '01' };
    const requestToken = () => fetch(box.tokensUrl, { headers });
    const token = (await (await requestToken()).json()) as Parameters<typeof callStorageNode>[0];
    return async () => ({ storage: (await callStorageNode(token)).status, tokenServer: (await requestToken()).status });
  };
  const signIn = async () => {
    const { sessionToken } = await client.login(credentials);
    const key = createAssertionKey();
    const publicKey = key.publicKey as never;
    const certificate = await client.signCertificate(sessionToken, { publicKey, durationMs: 3_600_000 });
    const assertion = signClaims({ aud: new URL(box.tokensUrl).origin, exp: Date.now() + 3_600_000 }, key);
    const offline = await post(
      '/v1/oauth/token',
      { grant_type: 'fxa-credentials', client_id: DESKTOP_ID, scope: SYNC_SCOPE, access_type: 'offline' },
      { authorization: bySession(sessionToken) },
    );
    const checks = [
      await startSyncing(`BrowserID ${certificate}~${assertion}`),
      await startSyncing(`Bearer ${(await client.accessToken(sessionToken, GRANT)).access_token}`),
      await startSyncing(`Bearer ${offline.access_token}`),
    ];
    return {
      sessionToken,
      refreshToken: offline.refresh_token,
      deviceId: (await client.putDevice(sessionToken, { name: 'A device', type: 'desktop' })).id,
      statuses: () => Promise.all(checks.map((check) => check())),
    };
  };
  return { client, lost: await signIn(), kept: await signIn() };
}

type User = Awaited<ReturnType<typeof signUp>>;

const CASES: [string, (user: User) => Promise<unknown>, object[]][] = [
  [
    'removing a device ends all its Sync',
    ({ client, lost, kept }) => client.destroyDevice(kept.sessionToken, lost.deviceId),
    [REFUSED, REFUSED, REFUSED],
  ],
  [
    "signing out everywhere else ends all the other device's Sync",
    ({ client, kept }) => client.endOtherClients(kept.sessionToken),
    [REFUSED, REFUSED, REFUSED],
  ],
  [
    "a session that revokes itself leaves its refresh token's Sync working",
    ({ client, lost }) => client.destroySession(lost.sessionToken),
    [REFUSED, REFUSED, WORKS],
  ],
  [
    "a revoked refresh token leaves its session's Sync working",
    ({ lost }) => post('/v1/oauth/destroy', { token: lost.refreshToken }),
    [WORKS, WORKS, REFUSED],
  ],
];

describe.each(['sqlite', 'mysql'])('with accounts in %s', (store) => {
  beforeAll(async () => {
    box = await startBox({ parameters: ['--store', store], isInMemory: true, readyTimeoutMs: 180_000 });
  }, 200_000);
  afterAll(() => box.stop());

  test.each(CASES)('%s', async (name, signOut, expected) => {
    const user = await signUp(`${name.replace(/\W/g, '').slice(0, 30)}@example.org`);
    expect(await user.lost.statuses()).toEqual([WORKS, WORKS, WORKS]);
    await signOut(user);
    await until('the refusals', async () =>
      (await user.lost.statuses()).every(({ storage, tokenServer }) => storage === tokenServer),
    );
    expect(await user.lost.statuses()).toEqual(expected);
    expect(await user.kept.statuses()).toEqual([WORKS, WORKS, WORKS]);
  });
});
