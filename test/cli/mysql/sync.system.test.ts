/**
 * Runs `sync init` and the rotations in order, against moto's Secrets Manager, real MySQL, a storage process and a box's
 * dbwriter. Loopback connections replace the tunnels and the node's load balancer.
 */

import { connect } from 'node:net';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { Agent, getGlobalDispatcher, setGlobalDispatcher } from 'undici';
import { findPorts } from '../../../app/box/network/ports.ts';
import { readSigningSecret } from '../../../app/box/node-secrets/signing-secret-store.ts';
import { addNode, compromiseNode, removeNode } from '../../../app/cli/assignments/nodes.ts';
import { rotateSecret } from '../../../app/cli/assignments/secrets.ts';
import { withDbwriters } from '../../../app/cli/dbwriter-target.ts';
import { datedSecrets } from '../../../app/domain/assignments/node-secrets.ts';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { readJsonSecret } from '../../../app/platform/settings/secrets.ts';
import { logInToMysql } from '../../../app/storage/mysql/connection-file.ts';
import { mysqlLoginSchema } from '../../../app/storage/mysql/login.ts';
import { declaredSecrets } from '../../../cli/aws/secrets/declared-secrets.ts';
import { fillSecrets } from '../../../cli/aws/secrets/fill.ts';
import { openSecretStore } from '../../../cli/aws/secrets/secret-store.ts';
import { startMoto } from '../../../tools/moto/moto.ts';
import { startBox } from '../../../tools/rigs/box.ts';
import { startStorageProcess } from '../../app/services/syncstorage/support/storage-process.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { examination } from '../../support/cli/checks.ts';
import { captureCommand } from '../../support/cli/picl-idp.ts';
import { useMysql } from '../../support/mysql.ts';
import { stackNamed } from '../../support/topology/assembly.ts';

jest.setTimeout(300_000);
const PROD = fixtureEnvironment('prod');
const NODE = 'https://us-east-1.sync.idp.example.org';
const reference = (name: string) => `secretsmanager:picl-idp/prod/${name}`;
const cleanup = new AsyncDisposableStack();
const server = useMysql({ migrate: false });
const mysqlUrl = () => `mysql://127.0.0.1:${server().port}/picl_sync`;
const target = { data: '', signingSecret: reference('token-signing'), service: SYNC_SERVICE, json: false };
const close = async () => undefined;

jest.doMock('../../../cli/aws/tunnel.ts', () => ({
  openTunnel: async () => ({ host: '127.0.0.1', port: server().port, close }),
}));
jest.doMock('../../../cli/aws/rds.ts', () => ({
  ...jest.requireActual<object>('../../../cli/aws/rds.ts'),
  readCluster: async () => ({ Endpoint: 'mysql.test' }),
}));
jest.doMock('../../../cli/remote/dbwriters.ts', () => ({ reachDbwriters: async () => ({ target, close }) }));

beforeAll(async () => {
  const moto = cleanup.adopt(await startMoto({ accountId: PROD.account }), (started) => started.stop());
  const aws = { ...moto.environment, AWS_REGION: 'us-east-1' };
  Object.assign(process.env, aws);
  const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
  const secrets = declaredSecrets(PROD).filter(({ kind }) => kind === 'token-signing' || kind.startsWith('sync-'));
  for (const secret of secrets) {
    const parameters = { Name: secret.name, AddReplicaRegions: [{ Region: 'us-west-2' }] };
    await moto.call({ service: 'secretsmanager', region: secret.region, operation: 'CreateSecret', parameters });
    if (secret.kind === 'sync-mysql-role')
      await store.replace(secret, { ...server().logins.operator, username: secret.shortName });
  }
  await fillSecrets(secrets, { store, environment: 'prod', now: Date.now, dryRun: false, onFilled: () => undefined });
  const { port } = await findPorts({ port: 0 });
  const storage = await startStorageProcess({
    ...aws,
    SYNCSTORAGE_PORT: String(port),
    SYNCSTORAGE_PUBLIC_URL: NODE,
    SYNCSTORAGE_SIGNING_SECRET: reference('sync-node/us-east-1'),
    SYNCSTORAGE_MYSQL_URL: mysqlUrl(),
    SYNCSTORAGE_MYSQL_ROLE_SECRET: reference('sync-mysql-role/syncstorage'),
  });
  cleanup.defer(async () => void (await storage.stop()));
  const box = await startBox({ isInMemory: true, parameters: ['--processes', '1'] });
  cleanup.defer(async () => void (await box.stop()));
  target.data = box.dataFolder;
  const toStorage = new Agent({
    connect: (_, callback) => {
      const socket = connect(port, '127.0.0.1', () => callback(null, socket));
    },
  });
  cleanup.adopt(getGlobalDispatcher(), setGlobalDispatcher);
  setGlobalDispatcher(cleanup.adopt(toStorage, (agent) => agent.destroy()));
});
afterAll(() => cleanup.disposeAsync());

async function setUp(registers: boolean, environment = PROD): Promise<string> {
  const { setUpSyncAndPrint } = await import('../../../cli/mysql/sync/setup.ts');
  const options = { json: false, registers };
  return (await captureCommand((output) => setUpSyncAndPrint(environment, options, output).then(() => 0))).stdout;
}

/** Checks that the copy has the token servers' secrets of this node and nothing else. @returns those secrets */
async function copiedSecrets(): Promise<readonly string[]> {
  const secrets = datedSecrets((await readSigningSecret(target.signingSecret)).nodeSecrets, NODE);
  const copy = await readSigningSecret(reference('sync-node/us-east-1'));
  expect(copy.nodeSecrets).toEqual({ kind: 'listed', nodes: { [NODE]: secrets } });
  return secrets.map(({ secret }) => secret);
}

/** `doctor`'s verdicts on the database, the secrets and the node. */
async function doctorVerdicts(): Promise<readonly string[]> {
  const { syncCheck } = await import('../../../cli/doctor/sync.ts');
  const findings = await syncCheck.run(examination([stackNamed('prod-us-east-1-syncdb')]));
  return findings.slice(-3).map(({ verdict }) => verdict);
}

test('an environment without sync is rejected', () =>
  expect(setUp(true, fixtureEnvironment('loadtest'))).rejects.toThrow('loadtest has no sync setting'));

test('sync init creates the schema for an instance that is already running, and registers the node', async () => {
  const { readSchema } = await import('../../../cli/deploy/schema.ts');
  await expect(readSchema(PROD, 'sync')).rejects.toThrow('is not initialized: run npx picl-idp sync init prod');
  expect(await doctorVerdicts()).toEqual(['fault', 'ok', 'fault']);
  expect(await setUp(true)).toBe(
    `prod: ran 0001-records, 0002-owners, 0003-leases, 0004-sign-outs\nprod: the node ${NODE} is registered and open\n`,
  );
  expect(await readSchema(PROD, 'sync')).toEqual({ store: 'sync', applied: 4, required: 1 });
  expect(await doctorVerdicts()).toEqual(['ok', 'ok', 'ok']);
});

test('a renewed password replaces the old one', async () => {
  const { renewSyncLoginAndPrint } = await import('../../../cli/mysql/sync/setup.ts');
  const readLogin = () => readJsonSecret(reference('sync-mysql-role/syncstorage'), mysqlLoginSchema);
  const old = await readLogin();
  await captureCommand((output) => renewSyncLoginAndPrint(PROD, { json: false }, output).then(() => 0));
  await expect(logInToMysql({ url: mysqlUrl(), login: old })).rejects.toThrow('Access denied');
  await (await logInToMysql({ url: mysqlUrl(), login: await readLogin() })).close();
});

test('a rotation reaches the running instance, and prints no secret', async () => {
  const { stdout } = await captureCommand((output) => rotateSecret(NODE, { ...target, in: 0 }, output));
  expect(stdout).toMatch(/^\S+ loads its new secret without a restart; tokens are signed with it from \S+ on\n$/);
  expect(await copiedSecrets()).toHaveLength(2);
  expect(await setUp(true)).toContain('registered and open');
});

test.each(['https://us-east-1.sync.example.net', 'https://eu-west-1.sync.example.net'])(
  'the external node %s stays out of the copy',
  async (node) => {
    expect((await captureCommand((output) => addNode(node, { ...target, capacity: 1 }, output))).code).toBe(0);
    expect(await copiedSecrets()).toHaveLength(2);
  },
);

test('a compromised node loses its old secrets, and sync init leaves it closed', async () => {
  const old = await copiedSecrets();
  const { stdout } = await captureCommand((output) => compromiseNode(NODE, target, output));
  expect(stdout).toContain(`${NODE} loads its new secret without a restart`);
  expect(stdout).not.toContain('SYNCSTORAGE_SIGNING_SECRET');
  expect((await copiedSecrets()).map((secret) => old.includes(secret))).toEqual([false]);
  expect(await setUp(true)).toContain('registered and closed');
});

test('sync migrate does not bring back a removed node', async () => {
  await captureCommand((output) => removeNode(NODE, { ...target, force: true }, output));
  expect(await setUp(false)).toBe('prod: the Sync schema is current\n');
  const { nodes } = await withDbwriters(target, (writer) => writer.listNodes({ service: SYNC_SERVICE }));
  expect(nodes.map(({ node }) => node)).not.toContain(NODE);
});
