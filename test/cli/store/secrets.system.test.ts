/** `picl-idp store import-secrets`, and the comparison of secrets before a move, against moto. */

import { CreateSecretCommand, GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { openDataFolder } from '../../../app/box/data-folder/data-folder.ts';
import { writeOperatorsFile } from '../../../app/box/data-folder/operators-file.ts';
import { createSigningSecret } from '../../../app/domain/assignments/signing-secret.ts';
import { identitySecretsOf } from '../../../cli/aws/secrets/identity.ts';
import { environmentKeysTarget } from '../../../cli/aws/secrets/keys-target.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { PROD } from '../../support/construct-stack.ts';
import { addAccount } from '../../support/stores.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { asDbwriter, sqliteStore } from './stores.ts';

let moto: Moto;
beforeAll(async () => {
  moto = await startMoto({ accountId: PROD.account });
}, MOTO_START_TIMEOUT_MS);
afterAll(() => moto?.stop());

/** Creates a box whose only account was encrypted with another keyring. */
async function createBox(host = PROD.accountsName): Promise<string> {
  const folder = tempDir();
  const data = await openDataFolder(folder);
  await writeOperatorsFile(data, { accountsUrl: `https://${host}`, dbwriterPort: 0 });
  await asDbwriter(sqliteStore(data.sqliteFile), (store) => addAccount(store, 1));
  data.unlock();
  return folder;
}

const run = (box: string, ...args: string[]) => piclIdp(['store', ...args, '--data', box], moto.environment);
const moveError = async (box: string) => (await run(box, 'move', '--from', 'sqlite', '--to', 'env:prod')).stderr;

test('a move needs the host and the secrets of the box, which are replaced only on request', async () => {
  const box = await createBox();
  const other = await createBox();
  const elsewhere = await createBox('other.example');
  expect((await run(box, 'import-secrets', 'prod')).stderr).toContain('does not exist: run npx cdk deploy');
  const keys = environmentKeysTarget(PROD);
  const nodeSecrets = keys.secrets.filter(({ kind }) => kind === 'sync-node');
  const credentials = { accessKeyId: 'moto', secretAccessKey: 'moto' };
  const client = new SecretsManagerClient({ endpoint: moto.url, credentials, region: 'us-east-1' });
  using cleanup = new DisposableStack();
  cleanup.defer(() => client.destroy());
  const readNodes = async (name: string) => {
    const { SecretString } = await client.send(new GetSecretValueCommand({ SecretId: `picl-idp/prod/${name}` }));
    return JSON.parse(String(SecretString)).nodeSecrets.nodes;
  };
  for (const secret of [...identitySecretsOf(keys).map((identity) => identity.secret), ...nodeSecrets]) {
    const replicas = secret.replicaRegions.map((region) => ({ Region: region }));
    const value = secret.kind === 'sync-node' ? JSON.stringify(createSigningSecret()) : undefined;
    await client.send(new CreateSecretCommand({ Name: secret.name, SecretString: value, AddReplicaRegions: replicas }));
  }
  expect(await run(other, 'import-secrets', 'prod')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('sealing-keyring: imported'),
  });
  expect(await moveError(elsewhere)).toContain(`got ${PROD.accountsName}, allowed: other.example`);
  expect(await moveError(box)).toContain(
    'sealing-keyring, idp-key-set, token-key-set, token-signing of prod must be the same',
  );
  expect((await run(box, 'move', '--from', 'env:prod', '--to', 'sqlite')).stderr).toContain(`copy them to ${box},`);
  expect((await run(box, 'import-secrets', 'prod')).stderr).toContain('already has another value');
  const ownNode = await readNodes('sync-node/us-east-1');
  expect(Object.keys(ownNode)).toHaveLength(1);
  const { stdout } = await run(box, 'import-secrets', 'prod', '--replace', '--json');
  expect(JSON.parse(stdout).secrets).toMatchObject(Array(4).fill({ state: 'replaced' }));
  expect(await readNodes('sync-node/us-east-1')).toEqual(ownNode);
  expect(await readNodes('token-signing')).toMatchObject(ownNode);
  expect((await run(box, 'import-secrets', 'prod')).stdout).toContain('token-signing: unchanged');
  expect(await moveError(box)).toContain('decrypts none of the accounts');
}, 600_000);
