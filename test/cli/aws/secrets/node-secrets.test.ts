/** Tests how `keys init` fills and repairs the secrets of Sync storage. */

import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { type NodeSecrets, secretsOf } from '../../../../app/domain/assignments/node-secrets.ts';
import { signingSecretSchema } from '../../../../app/domain/assignments/signing-secret.ts';
import { mysqlLoginSchema } from '../../../../app/storage/mysql/login.ts';
import { declaredSecrets, secretOfKind } from '../../../../cli/aws/secrets/declared-secrets.ts';
import { fillSecrets } from '../../../../cli/aws/secrets/fill.ts';
import { sharesNodeSecrets } from '../../../../cli/aws/secrets/node-secrets.ts';
import type { SecretStore } from '../../../../cli/aws/secrets/secret-store.ts';
import { openFileStore, secretFile } from '../../../../cli/keys/file-store.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { fixtureEnvironment } from '../../../fixtures/environments.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const ALL = declaredSecrets(fixtureEnvironment('prod'));
const SIGNING = secretOfKind(ALL, 'token-signing');
const COPIES = ALL.filter(({ kind }) => kind === 'sync-node');
const SECRETS = [SIGNING, ...COPIES];
const EXTERNAL = 'https://storage.example.org';
const OLD = 'a'.repeat(64);
const LISTED: NodeSecrets = { kind: 'listed', nodes: { [EXTERNAL]: [{ since: 1, secret: OLD }] } };
let store: SecretStore;

beforeEach(() => {
  const folder = tempDir(memoryTmpdir());
  for (const { name } of ALL) mkdirSync(dirname(secretFile(folder, name)), { recursive: true });
  store = openFileStore(folder);
});

async function fill(overrides: Partial<Parameters<typeof fillSecrets>[1]> = {}, secrets = SECRETS) {
  const options = { store, environment: 'prod', now: Date.now, dryRun: false, onFilled: () => undefined };
  return (await fillSecrets(secrets, { ...options, ...overrides })).map(({ state }) => state);
}

async function expectExactCopies(): Promise<void> {
  const { nodeSecrets } = await store.read(SIGNING, signingSecretSchema);
  for (const copy of COPIES) {
    const node = `https://${copy.shortName}.sync.idp.example.org`;
    expect(await store.read(copy, signingSecretSchema)).toEqual({
      metricsKey: 'unused',
      nodeSecrets: { kind: 'listed', nodes: { [node]: [{ since: 0, secret: secretsOf(nodeSecrets, node)[0] }] } },
    });
  }
}

test('a new environment gets a node secret for each serving region', async () => {
  expect(await fill()).toEqual(['made', 'made', 'made']);
  await expectExactCopies();
  expect(await fill()).toEqual(['kept', 'kept', 'kept']);
});

test.each<NodeSecrets>([LISTED, { kind: 'derived', masters: [OLD] }, { kind: 'shared', secrets: [OLD] }])(
  'existing $kind secrets stay valid',
  async (nodeSecrets) => {
    await store.putFirst(SIGNING, '', { metricsKey: 'key', nodeSecrets });
    await fill();
    await expectExactCopies();
    const signing = await store.read(SIGNING, signingSecretSchema);
    expect(signing).toMatchObject({ metricsKey: 'key', nodeSecrets });
    expect(await sharesNodeSecrets(SECRETS, store)).toBe(nodeSecrets.kind === 'shared');
  },
);

test('a run that was interrupted before the copies is finished by the next one', async () => {
  await store.putFirst(SIGNING, '', { metricsKey: 'key', nodeSecrets: LISTED });
  const putFirst = () => Promise.reject(new Error('killed'));
  await expect(fill({ store: { ...store, putFirst } })).rejects.toThrow('killed');
  expect(await fill()).toEqual(['kept', 'made', 'made']);
  await expectExactCopies();
});

test('the copies follow a replaced token-signing, except in a dry run', async () => {
  await fill();
  await store.replace(SIGNING, { metricsKey: 'key', nodeSecrets: LISTED });
  expect(await fill({ dryRun: true })).toEqual(['would-update', 'would-update', 'would-update']);
  expect(await fill()).toEqual(['updated', 'updated', 'updated']);
  await expectExactCopies();
});

test("a Sync login gains a new region's RDS root, and keeps its password", async () => {
  const secret = secretOfKind(ALL, 'sync-mysql-role');
  await fill({}, [{ ...secret, replicaRegions: [] }]);
  const { password } = await store.read(secret, mysqlLoginSchema);
  expect([await fill({}, [secret]), await fill({}, [secret])]).toEqual([['updated'], ['kept']]);
  const login = await store.read(secret, mysqlLoginSchema);
  expect(login.password).toBe(password);
  expect(login.authorityPem?.match(/BEGIN CERTIFICATE/g)).toHaveLength(2);
});
