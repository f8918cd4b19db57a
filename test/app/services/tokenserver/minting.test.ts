/** Tests which secret signs tokens during rotation. */

import { beforeEach, expect, test } from '@jest/globals';
import { secretsOf, signingSecretOf } from '../../../../app/domain/assignments/node-secrets.ts';
import { createTokenSigner } from '../../../../app/domain/assignments/service-token.ts';
import {
  createSigningSecret,
  type SigningSecret,
  withAcceptedSecret,
  withNewNodeSecret,
  withNodeSecret,
} from '../../../../app/domain/assignments/signing-secret.ts';
import { HOUR_MS } from '../../../../app/platform/durations.ts';
import { createMinter, type Minter } from '../../../../app/services/tokenserver/minting.ts';
import { SILENT } from '../../../support/store-fixture.ts';

const NODE = 'https://node1.example.org';
const BIRTH = 1_700_000_000_000;
const USER = {
  email: 'a@b',
  uid: 1,
  node: NODE,
  deviceId: undefined,
  generation: 1n,
  keysChangedAt: 1n,
  clientState: 'aa',
};
const OPTIONS = { seconds: 300, credentialGeneration: 1n };

let now: number;
let stored: SigningSecret;
let isReadable: boolean;
let minter: Minter;
beforeEach(() => {
  now = BIRTH;
  isReadable = true;
  stored = withNodeSecret(createSigningSecret(), { node: NODE, now });
  const readSecret = async () => {
    if (!isReadable) throw new Error('gone');
    return stored;
  };
  minter = createMinter({ secret: stored, readSecret, now: () => now, log: SILENT });
});

/** Mints a token and returns the index of the secret that signed it. */
async function signedBy(): Promise<number> {
  const { id } = await minter.mint(USER, OPTIONS);
  const payload = JSON.parse(Buffer.from(id, 'base64url').subarray(0, -32).toString());
  return secretsOf(stored.nodeSecrets, NODE).findIndex((secret) => createTokenSigner(secret)(payload).id === id);
}

test.each([
  [{}, { expires: 1_700_000_300, valid_at: 1_699_999_700_999 }],
  [{ credentialGeneration: 1_699_999_701_000n }, { expires: 1_700_000_300, valid_at: 1_699_999_701_000 }],
  [
    { passwordHistory: { startsAt: 5, expiresAt: BIRTH + 299_999 } },
    { expires: 1_700_000_299, password_history_at: 5 },
  ],
  [{ passwordHistory: { startsAt: 5, expiresAt: BIRTH + 301_000 } }, { expires: 1_700_000_300 }],
])('a token for 300 s with %p has %j', async (options, expected) => {
  now += 999;
  const { id, duration } = await minter.mint(USER, { ...OPTIONS, ...options });
  expect(JSON.parse(Buffer.from(id, 'base64url').subarray(0, -32).toString())).toMatchObject(expected);
  expect(duration).toBe(expected.expires - 1_700_000_000);
});

test("each token has its own key, and its own node's secret", async () => {
  const node = 'https://node2.example.org';
  stored = withNodeSecret(stored, { node, now });
  const mint = () => minter.mint({ ...USER, node }, OPTIONS);
  expect((await mint()).key).not.toBe((await mint()).key);
  expect(await signedBy()).toBe(0);
});

test('a new secret is used only from its start time', async () => {
  stored = withNewNodeSecret(stored, { node: NODE, now, from: BIRTH + HOUR_MS, others: 'kept' });
  expect(await signedBy()).toBe(0);
  now += HOUR_MS - 1000;
  await signedBy();
  expect(await signedBy()).toBe(0);
  now += 32_000;
  await signedBy();
  expect(await signedBy()).toBe(1);
});

test('after the clock was set back, the first secret still signs, and a rotation makes a different one', async () => {
  now -= 2 * HOUR_MS;
  expect(await signedBy()).toBe(0);
  stored = withNewNodeSecret(stored, { node: NODE, now, from: now, others: 'kept' });
  expect(new Set(secretsOf(stored.nodeSecrets, NODE)).size).toBe(2);
});

test('a dropped secret is no longer used after 30 s', async () => {
  stored = withNewNodeSecret(stored, { node: NODE, now, from: now, others: 'dropped' });
  now += 30_001;
  await signedBy();
  expect(await signedBy()).toBe(0);
});

test("a new node's first users get tokens, even right after the secrets were read", async () => {
  const node = 'https://node2.example.org';
  stored = withNodeSecret(stored, { node, now });
  const tokens = await Promise.all([1, 2].map((uid) => minter.mint({ ...USER, uid, node }, OPTIONS)));
  expect(tokens).toMatchObject([{ duration: 300 }, { duration: 300 }]);
});

test("a new node's first user gets a token, even during a reload that began before the node was added", async () => {
  const node = 'https://node2.example.org';
  now += 31_000;
  const duringReload = minter.mint(USER, OPTIONS);
  stored = withNodeSecret(stored, { node, now });
  await expect(minter.mint({ ...USER, node }, OPTIONS)).resolves.toHaveProperty('id');
  await duringReload;
});

test('a node without a secret causes one reload per second', async () => {
  const node = 'https://node2.example.org';
  await expect(minter.mint({ ...USER, node }, OPTIONS)).rejects.toMatchObject({ code: 'UNAVAILABLE' });
  stored = withNodeSecret(stored, { node, now });
  await expect(minter.mint({ ...USER, node }, OPTIONS)).rejects.toMatchObject({ code: 'UNAVAILABLE' });
  now += 1001;
  await expect(minter.mint({ ...USER, node }, OPTIONS)).resolves.toHaveProperty('id');
});

test('the cached secret is used while reloading fails', async () => {
  isReadable = false;
  now += HOUR_MS;
  expect(await signedBy()).toBe(0);
  expect(await signedBy()).toBe(0);
});

test.each([
  ['after more than a minute without a request', 60_001],
  ['after the clock was set back', -1],
])('%s, the first token uses the current secret', async (_when, passed) => {
  stored = withNewNodeSecret(stored, { node: NODE, now, from: now - 2 * HOUR_MS, others: 'dropped' });
  now += passed;
  expect(await signedBy()).toBe(0);
});

test('a secret is retained while its tokens may be valid, even at the secret limit', () => {
  const rotated = (at: number) =>
    withNewNodeSecret(stored, { node: NODE, now: at, from: at + HOUR_MS, others: 'kept' });
  const count = () => secretsOf(stored.nodeSecrets, NODE).length;
  stored = rotated(BIRTH);
  stored = rotated(BIRTH + 26 * HOUR_MS);
  expect(count()).toBe(3);
  stored = rotated(BIRTH + 28 * HOUR_MS);
  expect(count()).toBe(3);
  for (let times = 1; times <= 5; times += 1) stored = rotated(BIRTH + (28 + times) * HOUR_MS);
  expect(() => rotated(BIRTH + 34 * HOUR_MS)).toThrow(`${NODE} already has the maximum of 8 secrets`);
});

test('a pending secret survives a repeated rotation and activates once the node accepts it', async () => {
  const asked = { node: NODE, others: 'kept' } as const;
  stored = withNewNodeSecret(stored, { ...asked, now, from: undefined });
  const [, waiting = ''] = secretsOf(stored.nodeSecrets, NODE);
  now += 50 * 24 * HOUR_MS;
  stored = withNewNodeSecret(stored, { ...asked, now, from: undefined });
  expect(secretsOf(stored.nodeSecrets, NODE)[1]).toBe(waiting);
  await signedBy();
  expect(await signedBy()).toBe(0);
  expect(withAcceptedSecret(stored, { node: NODE, taken: 'another', now })).toBe(stored);
  stored = withAcceptedSecret(stored, { node: NODE, taken: waiting, now });
  expect(withAcceptedSecret(stored, { node: NODE, taken: waiting, now })).toBe(stored);
  now += 30_001;
  await signedBy();
  expect(await signedBy()).toBe(1);
});

test('a scheduled secret can be activated early', () => {
  stored = withNewNodeSecret(stored, { node: NODE, now, from: now + HOUR_MS, others: 'kept' });
  const [, waiting = ''] = secretsOf(stored.nodeSecrets, NODE);
  stored = withNewNodeSecret(stored, { node: NODE, now: now + 60_000, from: now + 60_000, others: 'kept' });
  expect(signingSecretOf(stored.nodeSecrets, NODE, now / 1000 + 60)).toBe(waiting);
});
