/** Tests storage node secret rotation with real requests to a node that accepts one secret at a time. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { secretsOf, signingSecretOf } from '../../app/assignments/node-secrets.ts';
import { createSigningSecret, withNewNodeSecret, withNodeSecret } from '../../app/assignments/signing-secret.ts';
import { followRotations } from '../../app/box/storage-nodes.ts';
import { takeUpSecret } from '../../app/operator/assignments/rotation.ts';
import { changeNodeSecrets, readSigningSecret } from '../../app/operator/assignments/signing-secret-store.ts';
import { writeSecretFile } from '../../app/platform/secret-file.ts';
import { type NodeAnswer, type StorageNode, startStorageNode, tellToken } from '../support/storage-node.ts';
import { until } from '../support/until.ts';

let folder: string;
let node: StorageNode;
let says: NodeAnswer | undefined;
let reference: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'picl-idp-test-'));
  says = undefined;
  node = await startStorageNode((request) => says ?? tellToken(request));
  reference = `file:${folder}/token-signing.json`;
  const first = withNodeSecret(createSigningSecret(), { node: node.url, now: Date.now() - 5000 });
  const asked = { node: node.url, now: Date.now(), from: undefined, others: 'kept' } as const;
  const rotated = withNewNodeSecret(first, asked);
  await writeSecretFile(`${folder}/token-signing.json`, JSON.stringify(rotated), { replace: false });
});
afterEach(async () => {
  await node.stop();
  await rm(folder, { recursive: true });
});

const takeUp = () => takeUpSecret(reference, { node: node.url, service: 'sync-1.5' });
const secrets = async () => {
  const { nodeSecrets } = await readSigningSecret(reference);
  const signing = signingSecretOf(nodeSecrets, node.url, Date.now() / 1000);
  return { known: secretsOf(nodeSecrets, node.url), signing };
};

test('the old secret stays active until the node accepts the new one', async () => {
  const { known } = await secrets();
  const [old = '', renewed = ''] = known;
  node.secrets.push(old);
  expect(await takeUp()).toEqual({ text: 'it does not accept the new secret yet (401)', isRefusal: true });
  expect((await secrets()).signing).toBe(old);
  node.secrets.splice(0, 1, renewed);
  expect(await takeUp()).toBeUndefined();
  expect(await secrets()).toEqual({ known, signing: renewed });
  // With no pending secret, no request is sent.
  expect(await takeUp()).toBeUndefined();
  expect(node.received).toEqual([
    { method: 'GET', path: '/1.5/0/info/collections', status: 401 },
    { method: 'GET', path: '/1.5/0/info/collections', status: 200 },
  ]);
});

test.each([
  [{ status: 200, body: '' }, 'the response did not come from a storage server'],
  [{ status: 503, body: '' }, 'it responded with 503'],
])('the response %j does not activate the secret', async (answer, obstacle) => {
  const { known } = await secrets();
  node.secrets.push(...known);
  says = answer;
  expect(await takeUp()).toEqual({ text: obstacle, isRefusal: false });
  expect((await secrets()).signing).toBe(known[0]);
});

test('a connection failure does not activate the secret', async () => {
  await node.stop();
  expect(await takeUp()).toEqual({ text: expect.stringMatching(/^it does not respond: ./), isRefusal: false });
});

test("a change of only a secret's activation time is stored", async () => {
  const before = await secrets();
  const now = Date.now();
  const atOnce = { node: node.url, now, from: now, others: 'kept' } as const;
  await changeNodeSecrets(reference, node.url, (secret) => withNewNodeSecret(secret, atOnce));
  expect(await secrets()).toEqual({ known: before.known, signing: before.known[1] });
});

/** Runs the box's rotation watcher until it has logged `lines` lines. @returns each line's reason or message */
async function follow(lines: number, unaskedMsMax: number, heard = (_told: readonly unknown[]) => {}) {
  const told: unknown[] = [];
  const hear = (line: string) => {
    told.push(JSON.parse(line).reason ?? JSON.parse(line).msg);
    heard(told);
  };
  const following = followRotations({ reference, log: pino({}, { write: hear }), askEveryMs: 5, unaskedMsMax });
  await until(`${lines} log lines`, () => told.length >= lines).finally(() => following.stop());
  return told;
}

test('the box logs each probe failure once, and keeps waiting for a node that rejected the secret', async () => {
  const { known } = await secrets();
  const [old = '', renewed = ''] = known;
  node.secrets.push(old);
  says = { status: 503, body: '' };
  const told = await follow(3, 0, ({ length }) => {
    // Wait longer than the timeout for unreachable nodes.
    if (length === 1) setTimeout(() => node.secrets.splice(0, 1, renewed), 100);
    if (length === 2) says = undefined;
  });
  expect(told).toEqual([
    'it does not accept the new secret yet (401)',
    'it responded with 503',
    expect.stringContaining('accepted its new secret'),
  ]);
});

test('the box activates the secret of an unreachable node after a timeout', async () => {
  const { known } = await secrets();
  await node.stop();
  const told = await follow(2, 100);
  expect(told).toEqual([expect.stringMatching(/^it does not respond/), expect.stringContaining('is unreachable')]);
  expect((await secrets()).signing).toBe(known[1]);
});
