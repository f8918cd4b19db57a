/** Exports, loses and imports the secrets of an environment with Cassandra and Sync storage, in moto. The tests run in order. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SecretsManager } from '@aws-sdk/client-secrets-manager';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { declaredSecrets } from '../../../cli/aws/secrets/declared-secrets.ts';
import { environmentTarget } from '../../../cli/cassandra/cluster/environment-target.ts';
import { escrowCheck } from '../../../cli/doctor/escrow.ts';
import { exportSecrets } from '../../../cli/escrow/export.ts';
import { createKeyFile } from '../../../cli/escrow/file.ts';
import { type ImportOptions, importEscrow } from '../../../cli/escrow/import.ts';
import { initKeys } from '../../../cli/keys/init.ts';
import type { Environment } from '../../../regions/schema.ts';
import { type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { captureCommand } from '../../support/cli/picl-idp.ts';
import { PROD } from '../../support/construct-stack.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { simulateVolumes } from '../cassandra/ring/simulated-volumes.ts';

jest.setTimeout(300_000);
const folder = tempDir();
const key = join(folder, 'escrow.key');
const file = join(folder, 'prod.escrow');
const SECRETS = declaredSecrets(PROD);
const NAMES = SECRETS.map(({ name }) => name.replace('picl-idp/prod/', ''));

let moto: Moto;
let environment: Environment;
let east: SecretsManager;
let west: SecretsManager;
/** The values at the time of the export. */
let original: Record<string, Record<string, unknown>>;
let backupTime: number;

beforeAll(async () => {
  moto = await startMoto({ accountId: PROD.account });
  Object.assign(process.env, moto.environment);
  east = new SecretsManager({ region: 'us-east-1' });
  west = new SecretsManager({ region: 'us-west-2' });
  environment = { ...PROD, backups: { escrowKey: await createKeyFile(key) } };
});
afterAll(async () => {
  for (const client of [east, west]) client?.destroy();
  await moto?.stop();
});

const idOf = (name: string) => `picl-idp/prod/${name}`;
const read = async (name: string, client = east) =>
  JSON.parse(String((await client.getSecretValue({ SecretId: idOf(name) })).SecretString));
const readAll = async () => Object.fromEntries(await Promise.all(NAMES.map(async (name) => [name, await read(name)])));
const put = (name: string, value: object) =>
  east.putSecretValue({ SecretId: idOf(name), SecretString: JSON.stringify(value) });
const init = () => captureCommand((output) => initKeys(environment, { dryRun: false, json: true }, output));
const exportTo = (path: string) =>
  captureCommand((output) => exportSecrets(environment, { file: path, json: false }, output).then(() => 0));

async function runImport(options: Partial<ImportOptions> = {}): Promise<Record<string, string>> {
  const all = { file, key, dryRun: false, recreate: false, json: true, ...options };
  const { code, stdout } = await captureCommand((output) => importEscrow(environment, all, output));
  expect(code).toBe(0);
  const { secrets } = JSON.parse(stdout) as { secrets: { name: string; state: string }[] };
  return Object.fromEntries(secrets.map(({ name, state }) => [name, state]));
}

async function doctor(checked = environment): Promise<string> {
  const findings = await escrowCheck.run({ environment: checked, stacks: [], fix: false, resolveNs: async () => [] });
  return findings.map(({ verdict, detail }) => `${verdict}: ${detail}`).join();
}

/** Creates the empty secrets, as their stack does. */
async function deploySecrets(): Promise<void> {
  for (const { name, replicaRegions } of SECRETS)
    await east.createSecret({ Name: name, AddReplicaRegions: replicaRegions.map((Region) => ({ Region })) });
}

async function deleteSecrets(names: readonly string[], { isPermanent = true } = {}): Promise<void> {
  for (const { name: SecretId, replicaRegions } of SECRETS.filter(({ name }) => names.map(idOf).includes(name))) {
    await east.removeRegionsFromReplication({ SecretId, RemoveReplicaRegions: [...replicaRegions] });
    await east.deleteSecret({ SecretId, ForceDeleteWithoutRecovery: isPermanent });
  }
}

/** Restores a cluster that accepts only the operator's password from the time of its backup. */
async function restoreCassandra(): Promise<void> {
  const target = environmentTarget(environment, { contact: { host: '127.0.0.1', port: 9042 } });
  const logIn = async () => {
    const { password, before } = await (await target).login('operator', backupTime);
    if (![password, before?.password].includes(String(original['ring-role/operator']?.['password'])))
      throw new Error('the password is refused');
  };
  await simulateVolumes({ logIn }).restore('monday');
}

test('doctor asks for a key, and then for an export, which needs all secrets', async () => {
  expect(await doctor(PROD)).toBe('warning: if the keyring is lost, no backup can be decrypted');
  expect(await doctor({ ...PROD, backups: { copyToAccount: '222222222222' } })).toBe(
    'fault: the copies in account 222222222222 cannot be decrypted without an export of the secrets',
  );
  await deploySecrets();
  await expect(exportTo(file)).rejects.toThrow('missing or damaged: idp-key-set');
  await init();
  expect(await doctor()).toBe('fault: the secrets have never been exported');
  original = await readAll();
  backupTime = Date.now();
  expect((await exportTo(file)).stdout).toContain(`exported ${SECRETS.length} secrets`);
  expect(readFileSync(file, 'utf8')).not.toContain(original['sealing-keyring']?.['limitsKey']);
  expect(await doctor()).toMatch(/^ok: /);
  await expect(exportTo(file)).rejects.toThrow('never overwritten');
});

test('doctor reports a rotation and a new escrow key, and an import never undoes a rotation of the keyring', async () => {
  const keyring = await read('sealing-keyring');
  await put('sealing-keyring', { ...keyring, currentKeyId: '2', keys: { ...keyring.keys, 2: 'a'.repeat(64) } });
  expect(await doctor()).toMatch(/^fault: the export of .* is older than sealing-keyring$/);
  const escrowKey = await createKeyFile(join(folder, 'other.key'));
  expect(await doctor({ ...environment, backups: { escrowKey } })).toContain('encrypted to another key');
  expect(await runImport({ replace: true })).toMatchObject({ 'sealing-keyring': 'kept', 'token-signing': 'unchanged' });
  await put('sealing-keyring', keyring);
});

test('an import cancels a scheduled deletion, and replicates the secret again', async () => {
  await deleteSecrets(['sealing-keyring'], { isPermanent: false });
  expect(await doctor()).toBe('fault: these secrets have no value: sealing-keyring');
  await runImport({ dryRun: true });
  await expect(read('sealing-keyring')).rejects.toMatchObject({ name: 'InvalidRequestException' });
  expect(await runImport()).toMatchObject({ 'sealing-keyring': 'unchanged' });
  expect(await read('sealing-keyring', west)).toEqual(original['sealing-keyring']);
});

test('one permanently deleted secret is recreated on request, while a rotated one is kept', async () => {
  await deleteSecrets(['sealing-keyring']);
  await put('token-key-set', await read('idp-key-set'));
  await expect(runImport()).rejects.toThrow('run npx cdk deploy prod-us-east-1-secrets, or pass --recreate');
  await expect(runImport({ recreate: true })).rejects.toThrow('has other values for token-key-set.');
  expect(await runImport({ keepExisting: true })).toMatchObject({
    'sealing-keyring': 'imported',
    'token-key-set': 'kept',
  });
  expect(await read('sealing-keyring', west)).toEqual(original['sealing-keyring']);
});

test('after all secrets are lost, an import fills the new stack, and Cassandra can be restored', async () => {
  await deleteSecrets(NAMES);
  await deploySecrets();
  // An earlier run got this far.
  await put('idp-key-set', original['idp-key-set'] ?? {});
  expect(await runImport()).toMatchObject({ 'idp-key-set': 'unchanged', 'ring-node/ring-7': 'imported' });
  await init();
  expect(await readAll()).toEqual(original);
  await restoreCassandra();
});

test('an environment that already has new secrets gets only those that the backup needs, and only with --replace', async () => {
  await deleteSecrets(NAMES);
  await deploySecrets();
  await init();
  const generated = await readAll();
  await expect(runImport()).rejects.toThrow('nothing was imported');
  expect(await runImport({ replace: true, dryRun: true })).toMatchObject({ 'sealing-keyring': 'replaced' });
  expect(await readAll()).toEqual(generated);
  await expect(restoreCassandra()).rejects.toThrow('the password is refused');

  await runImport({ replace: true });
  const replaced = ['idp-key-set', 'token-key-set', 'sealing-keyring', 'token-signing'];
  expect(await readAll()).toEqual({
    ...generated,
    ...Object.fromEntries(
      [...replaced, 'sync-node/us-east-1', 'sync-node/us-west-2'].map((name) => [name, original[name]]),
    ),
    'ring-role/operator': {
      ...generated['ring-role/operator'],
      password: original['ring-role/operator']?.['password'],
    },
  });
  await restoreCassandra();
  expect(Object.values(await runImport({ replace: true }))).not.toContain('replaced');
});

test('an import warns if a newer export was made', async () => {
  const newer = join(folder, 'newer.escrow');
  await exportTo(newer);
  const warningsOf = async (path: string) => {
    const options = { file: path, key, dryRun: true, recreate: false, json: false };
    return (await captureCommand((output) => importEscrow(environment, options, output))).stderr;
  };
  expect(await warningsOf(file)).toContain('WARNING: a newer export was made at 20');
  expect(await warningsOf(newer)).toBe('');
});

test('a secret that is not JSON is never exported, and --replace repairs it', async () => {
  const damaged = ['sealing-keyring', 'ring-node/ring-7'];
  for (const name of damaged) await east.putSecretValue({ SecretId: idOf(name), SecretString: '{"cut' });
  await expect(exportTo(join(folder, 'damaged.escrow'))).rejects.toThrow(/missing or damaged: .*ring-node\/ring-7/);
  await expect(runImport()).rejects.toThrow('nothing was imported');
  await runImport({ replace: true });
  for (const name of damaged) expect(await read(name)).toEqual(original[name]);
});
