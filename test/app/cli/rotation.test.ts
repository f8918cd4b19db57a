/** Tests storage node secret rotation with real requests to a node that accepts one secret at a time. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { tryActivateSecret } from '../../../app/box/node-secrets/rotation.ts';
import { changeNodeSecrets, readSigningSecret } from '../../../app/box/node-secrets/signing-secret-store.ts';
import { watchRotations } from '../../../app/box/storage-nodes/storage-nodes.ts';
import { secretsOf, signingSecretOf } from '../../../app/domain/assignments/node-secrets.ts';
import {
  createSigningSecret,
  withNewNodeSecret,
  withNodeSecret,
} from '../../../app/domain/assignments/signing-secret.ts';
import { writeSecretFile } from '../../../app/platform/settings/secret-file.ts';
import { until } from '../../../tools/waiting.ts';
import { echoToken, type NodeResponse, type StorageNode, startStorageNode } from '../../support/storage-node.ts';
import { tempDir } from '../../support/temp-dir.ts';

let folder: string;
let node: StorageNode;
let nodeResponse: NodeResponse | undefined;
let reference: string;
beforeEach(async () => {
  folder = tempDir();
  nodeResponse = undefined;
  node = await startStorageNode((request) => nodeResponse ?? echoToken(request));
  reference = `file:${folder}/token-signing.json`;
  const first = withNodeSecret(createSigningSecret(), { node: node.url, now: Date.now() - 5000 });
  const rotation = { node: node.url, now: Date.now(), from: undefined, others: 'kept' } as const;
  const rotated = withNewNodeSecret(first, rotation);
  await writeSecretFile(`${folder}/token-signing.json`, JSON.stringify(rotated), { replace: false });
});
afterEach(async () => {
  await node.stop();
});

const tryActivate = () => tryActivateSecret(reference, { node: node.url, service: 'sync-1.5' });
const secrets = async () => {
  const { nodeSecrets } = await readSigningSecret(reference);
  const signing = signingSecretOf(nodeSecrets, node.url, Date.now() / 1000);
  return { known: secretsOf(nodeSecrets, node.url), signing };
};

test('the old secret stays active until the node accepts the new one', async () => {
  const { known } = await secrets();
  const [old = '', renewed = ''] = known;
  node.secrets.push(old);
  expect(await tryActivate()).toEqual({ text: 'it does not accept the new secret yet (401)', isRefusal: true });
  expect((await secrets()).signing).toBe(old);
  node.secrets.splice(0, 1, renewed);
  expect(await tryActivate()).toBeUndefined();
  expect(await secrets()).toEqual({ known, signing: renewed });
  // With no pending secret, no request is sent.
  expect(await tryActivate()).toBeUndefined();
  expect(node.received).toEqual([
    { method: 'GET', path: '/1.5/0/info/collections', status: 401 },
    { method: 'GET', path: '/1.5/0/info/collections', status: 200 },
  ]);
});

test.each([
  [{ status: 200, body: '' }, 'the response did not come from a storage node'],
  [{ status: 503, body: '' }, 'it responded with 503'],
])('the response %j does not activate the secret', async (response, reason) => {
  const { known } = await secrets();
  node.secrets.push(...known);
  nodeResponse = response;
  expect(await tryActivate()).toEqual({ text: reason, isRefusal: false });
  expect((await secrets()).signing).toBe(known[0]);
});

test('a connection failure does not activate the secret', async () => {
  await node.stop();
  expect(await tryActivate()).toEqual({ text: expect.stringMatching(/^it does not respond: ./), isRefusal: false });
});

test("a change of only a secret's activation time is stored", async () => {
  const before = await secrets();
  const now = Date.now();
  const atOnce = { node: node.url, now, from: now, others: 'kept' } as const;
  await changeNodeSecrets(reference, node.url, (secret) => withNewNodeSecret(secret, atOnce));
  expect(await secrets()).toEqual({ known: before.known, signing: before.known[1] });
});

/** Runs the box's rotation watcher until it has logged `lines` lines. @returns each line's reason or message */
async function follow(lines: number, unaskedMsMax: number, onLog = (_logged: readonly unknown[]) => {}) {
  const logged: unknown[] = [];
  const capture = (line: string) => {
    logged.push(JSON.parse(line).reason ?? JSON.parse(line).msg);
    onLog(logged);
  };
  const following = watchRotations({
    reference,
    log: pino({}, { write: capture }),
    intervalMs: 5,
    unreachableTimeoutMs: unaskedMsMax,
  });
  await until(`${lines} log lines`, () => logged.length >= lines).finally(() => following.stop());
  return logged;
}

test('the box logs each probe failure once, and keeps waiting for a node that rejected the secret', async () => {
  const { known } = await secrets();
  const [old = '', renewed = ''] = known;
  node.secrets.push(old);
  nodeResponse = { status: 503, body: '' };
  const logged = await follow(3, 0, ({ length }) => {
    // Wait longer than the timeout for unreachable nodes.
    if (length === 1) setTimeout(() => node.secrets.splice(0, 1, renewed), 100);
    if (length === 2) nodeResponse = undefined;
  });
  expect(logged).toEqual([
    'it does not accept the new secret yet (401)',
    'it responded with 503',
    expect.stringContaining('accepted its new secret'),
  ]);
});

test('the box activates the secret of an unreachable node after a timeout', async () => {
  const { known } = await secrets();
  await node.stop();
  const logged = await follow(2, 100);
  expect(logged).toEqual([expect.stringMatching(/^it does not respond/), expect.stringContaining('is unreachable')]);
  expect((await secrets()).signing).toBe(known[1]);
});
