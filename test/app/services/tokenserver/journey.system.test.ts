/**
 * End-to-end Sync flow with fxa-js-client: sign-up, certificate, assertion, token, storage and revocation. Slow because
 * it uses real scrypt.
 */

import { createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { signingSecretSchema } from '../../../../app/domain/assignments/signing-secret.ts';
import { createAssertionKey, signClaims } from '../../../../app/domain/browserid/assertion-maker.ts';
import { SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { HOUR_MS } from '../../../../app/platform/durations.ts';
import { readJsonSecret } from '../../../../app/platform/settings/secrets.ts';
import { startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { callStorageNode, type StorageNode, startStorageNode } from '../../../support/storage-node.ts';

interface Session {
  readonly uid: string;
  readonly sessionToken: string;
  readonly keyFetchToken: string;
  readonly unwrapBKey: string;
}
interface JsClient {
  signUp(email: string, password: string, options: object): Promise<Session>;
  signIn(email: string, password: string, options: object): Promise<Session>;
  accountKeys(keyFetchToken: string, unwrapBKey: string): Promise<{ kB: string }>;
  certificateSign(sessionToken: string, publicKey: object, durationMs: number): Promise<{ cert: string }>;
  passwordChange(email: string, oldPassword: string, newPassword: string, options: object): Promise<unknown>;
  accountDestroy(email: string, password: string): Promise<unknown>;
}
const load = createRequire(join(process.cwd(), 'package.json'));
const Client = load('fxa-js-client-1.0.25') as new (url: string) => JsClient;

const EMAIL = 'sync@example.org';
const PASSWORD = 'the first password';
const NEW_PASSWORD = 'the second password';
const FIREFOX = '5882386c6d801776';
const STEP_MS = 60_000;

let node: StorageNode;
let box: TestBox;
let client: JsClient;
beforeAll(async () => {
  node = await startStorageNode();
  box = await startBox({ parameters: ['--storage-node', node.url] });
  client = new Client(`${box.accountsUrl}/v1`);
  const { nodeSecrets } = await readJsonSecret(
    `file:${box.dataFolder}/secrets/token-signing.json`,
    signingSecretSchema,
  );
  if (nodeSecrets.kind === 'listed')
    node.secrets.push(...(nodeSecrets.nodes[node.url] ?? []).map(({ secret }) => secret));
}, STEP_MS);
afterAll(async () => {
  await box?.stop();
  await node?.stop();
}, STEP_MS);

/** Returns a browser's key, certificate and client state. */
async function credentialsOf(session: Session) {
  const key = createAssertionKey();
  const { cert } = await client.certificateSign(session.sessionToken, key.publicKey, HOUR_MS);
  const { kB } = await client.accountKeys(session.keyFetchToken, session.unwrapBKey);
  const clientState = createHash('sha256').update(Buffer.from(kB, 'hex')).digest('hex').slice(0, 32);
  return { key, cert, clientState };
}
async function requestToken({ key, cert, clientState }: Awaited<ReturnType<typeof credentialsOf>>) {
  const audience = new URL(box.tokensUrl).origin;
  const assertion = `${cert}~${signClaims({ aud: audience, exp: Date.now() + 120_000 }, key)}`;
  const headers = { authorization: `BrowserID ${assertion}`, 'x-client-state': clientState };
  const response = await fetch(box.tokensUrl, { headers });
  return { status: response.status, body: (await response.json()) as Record<string, never> };
}

let first: Awaited<ReturnType<typeof credentialsOf>>;

test(
  'a new user gets a token that the storage node accepts',
  async () => {
    first = await credentialsOf(await client.signUp(EMAIL, PASSWORD, { preVerified: true, keys: true }));
    const { status, body } = await requestToken(first);
    expect(status).toBe(200);
    expect(body).toMatchObject({ hashalg: 'sha256', duration: 3600, api_endpoint: `${node.url}/1.5/${body['uid']}` });
    const answer = await callStorageNode(body as never);
    expect(answer).toMatchObject({ status: 200, body: { uid: body['uid'], node: node.url } });
    expect(
      await callStorageNode({ ...(body as never as { id: string; api_endpoint: string }), key: 'another' }),
    ).toMatchObject({ status: 401 });
  },
  STEP_MS,
);

test(
  'a second device gets the same endpoint',
  async () => {
    const second = await credentialsOf(await client.signIn(EMAIL, PASSWORD, { keys: true }));
    const one = await requestToken(first);
    const other = await requestToken(second);
    expect(other.body['api_endpoint']).toBe(one.body['api_endpoint']);
  },
  STEP_MS,
);

test(
  'a browser with an OAuth access token gets the same endpoint',
  async () => {
    const accounts = createAccountsClient({ url: box.accountsUrl });
    const session = await accounts.login({ email: EMAIL, password: PASSWORD });
    const granted = await accounts.accessToken(session.sessionToken, { clientId: FIREFOX, scope: SYNC_SCOPE });
    const made = (await accounts.scopedKeyData(session.sessionToken, { clientId: FIREFOX, scope: SYNC_SCOPE }))[
      SYNC_SCOPE
    ];
    const keyId = `${made?.keyRotationTimestamp}-${Buffer.from(first.clientState, 'hex').toString('base64url')}`;
    const headers = { authorization: `Bearer ${granted.access_token}`, 'x-keyid': keyId };
    const answer = (await (await fetch(box.tokensUrl, { headers })).json()) as { api_endpoint?: string };
    expect(answer.api_endpoint).toBe((await requestToken(first)).body['api_endpoint']);
  },
  STEP_MS,
);

test(
  'a password change immediately invalidates the old certificate and keeps the endpoint',
  async () => {
    const before = await requestToken(first);
    await client.passwordChange(EMAIL, PASSWORD, NEW_PASSWORD, { keys: true });
    expect(await requestToken(first)).toMatchObject({ status: 401, body: { status: 'invalid-generation' } });
    const changed = await credentialsOf(await client.signIn(EMAIL, NEW_PASSWORD, { keys: true }));
    const after = await requestToken(changed);
    expect(after.status).toBe(200);
    expect(after.body['api_endpoint']).toBe(before.body['api_endpoint']);
    first = changed;
  },
  STEP_MS,
);

test(
  'a deleted account immediately stops getting tokens',
  async () => {
    expect((await requestToken(first)).status).toBe(200);
    await client.accountDestroy(EMAIL, NEW_PASSWORD);
    expect(await requestToken(first)).toMatchObject({ status: 401, body: { status: 'invalid-generation' } });
  },
  STEP_MS,
);
