/** Tests the KMS backend through the AWS SDK. Takes a few seconds because it waits for retries. */

import { verify } from 'node:crypto';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { SigningUnavailable } from '../../../../app/services/keysigner/signing-keys.ts';
import { openKmsSigningKeys } from '../../../../app/services/keysigner/signing-keys-kms.ts';
import { eventually, until } from '../../../../tools/waiting.ts';
import { withFakeAbortTimeouts } from '../../../support/fake-timers.ts';
import { callKeysigner, keysignerServer, REQUEST } from '../../../support/keysigner.ts';
import { type LocalKms, startLocalKms } from '../../../support/kms.ts';
import { SILENT } from '../../../support/store-fixture.ts';

let kms: LocalKms;
const closing: (() => void)[] = [];
beforeEach(async () => {
  kms = await startLocalKms();
  closing.push(kms.close);
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_KMS: kms.url,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  });
});
afterEach(() => {
  for (const close of closing.splice(0)) close();
});

async function openKeys(...keyIds: [string, ...string[]]) {
  const keys = await openKmsSigningKeys({ region: 'us-east-1', keyIds, log: SILENT });
  closing.push(keys.close);
  return keys;
}

/** Waits until the public keys have been fetched. */
async function waitForKeys(keys: Awaited<ReturnType<typeof openKeys>>) {
  return eventually(() => keys.published(), { intervalMs: 20 });
}

const isSignedBy = (publicKeyPem: string, cert: string) => {
  const [header, payload, signature = ''] = cert.split('.');
  return verify('sha256', Buffer.from(`${header}.${payload}`), publicKeyPem, Buffer.from(signature, 'base64url'));
};

test('signs in KMS, using a hash of the key as its id', async () => {
  const { publicKeyPem } = kms.putKey('alias/idp');
  const keys = await openKeys('alias/idp');
  const [{ kid, n, e }] = await waitForKeys(keys);
  expect([kid, n, e]).toEqual([expect.stringMatching(/^[0-9a-f]{16}$/), expect.stringMatching(/^[\w-]{342}$/), 'AQAB']);
  const { cert } = (await callKeysigner(keysignerServer(keys), REQUEST)).body;
  expect(JSON.parse(Buffer.from(cert.split('.')[0], 'base64url').toString())).toEqual({ alg: 'RS256', kid });
  expect(isSignedBy(publicKeyPem, cert)).toBe(true);
});

test('publishes additional keys after the signing key', async () => {
  kms.putKey('alias/idp');
  kms.putKey('alias/next');
  const keys = await openKeys('alias/next', 'alias/idp');
  const published = await waitForKeys(keys);
  expect(published).toHaveLength(2);
  expect(published[0].kid).toBe(keys.kid());
  expect((await waitForKeys(await openKeys('alias/next')))[0].kid).toBe(keys.kid());
});

test('keeps signing with the published key after its alias is repointed', async () => {
  const { publicKeyPem } = kms.putKey('alias/idp');
  const keys = await openKeys('alias/idp');
  await waitForKeys(keys);
  kms.putKey('alias/idp');
  const { cert } = (await callKeysigner(keysignerServer(keys), REQUEST)).body;
  expect(isSignedBy(publicKeyPem, cert)).toBe(true);
});

test('starts without KMS, returns 503 with Retry-After, and recovers when KMS does', async () => {
  kms.gone = true;
  kms.putKey('alias/idp');
  const keys = await openKeys('alias/idp');
  const app = keysignerServer(keys);
  expect(await callKeysigner(app, REQUEST)).toMatchObject({ status: 503, headers: { 'retry-after': '5' } });
  expect(await callKeysigner(app, '', { method: 'GET', url: '/v1/keys' })).toMatchObject({ status: 503 });
  expect((await app.inject('/__heartbeat__')).statusCode).toBe(503);
  expect((await app.inject('/__lbheartbeat__')).statusCode).toBe(503);
  kms.gone = false;
  await waitForKeys(keys);
  expect((await callKeysigner(app, REQUEST)).status).toBe(200);
  kms.gone = true;
  expect((await callKeysigner(app, REQUEST)).status).toBe(503);
  expect((await app.inject('/__lbheartbeat__')).statusCode).toBe(200);
});

test('treats an unknown key and a KMS timeout as temporary unavailability', async () => {
  const keys = await openKeys('alias/unknown');
  expect(() => keys.published()).toThrow(SigningUnavailable);
  kms.putKey('alias/idp');
  const others = await openKeys('alias/idp');
  await waitForKeys(others);
  kms.silent = true;
  await withFakeAbortTimeouts(async ({ requestedMs, expire }) => {
    const signing = callKeysigner(keysignerServer(others), REQUEST);
    await until('the call to KMS', () => requestedMs.length > 0);
    expire();
    expect((await signing).status).toBe(503);
    expect(requestedMs).toEqual([2000]);
  });
});
