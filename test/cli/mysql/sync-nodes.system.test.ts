/**
 * Runs the commands for two storage nodes in order, against moto, two MySQL servers, two storage processes and a box's
 * dbwriter. Loopback connections replace the SSM sessions and the load balancers.
 */

import { connect } from 'node:net';
import { afterAll, beforeAll, beforeEach, expect, jest, test } from '@jest/globals';
import { Agent, getGlobalDispatcher, setGlobalDispatcher } from 'undici';
import { findPorts } from '../../../app/box/network/ports.ts';
import { withDbwriters } from '../../../app/cli/dbwriter-target.ts';
import { readJsonSecret } from '../../../app/platform/settings/secrets.ts';
import type { Output } from '../../../app/platform/terminal/output.ts';
import { logInToMysql } from '../../../app/storage/mysql/connection-file.ts';
import { mysqlLoginSchema } from '../../../app/storage/mysql/login.ts';
import { declaredSecrets } from '../../../cli/aws/secrets/declared-secrets.ts';
import { fillSecrets } from '../../../cli/aws/secrets/fill.ts';
import { openSecretStore } from '../../../cli/aws/secrets/secret-store.ts';
import { syncNodeUrl, twoRegionsOf } from '../../../regions/derived.ts';
import { type Environment, withKind } from '../../../regions/schema.ts';
import { startMoto } from '../../../tools/moto/moto.ts';
import { type MysqlServer, startMysqlServer } from '../../../tools/mysql/server.ts';
import type { Operations } from '../../../tools/rehearse/aws/api-proxy.ts';
import { startBox } from '../../../tools/rigs/box.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { startStorageProcess } from '../../app/services/syncstorage/support/storage-process.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { startAwsApi } from '../../support/aws-api.ts';
import { examination } from '../../support/cli/checks.ts';
import { captureCommand } from '../../support/cli/picl-idp.ts';
import { useMysql } from '../../support/mysql.ts';
import { stackNamed } from '../../support/topology/assembly.ts';
import { prodWithTwoNodes } from './support/two-nodes.ts';

jest.setTimeout(600_000);
const PROD = prodWithTwoNodes();
const ON_MYSQL: Environment = withKind({ ...PROD, shape: { twoRegions: { ...twoRegionsOf(PROD), store: 'mysql' } } });
const service = 'sync-1.5';
const nodeIn = (region: string, mysql: () => MysqlServer) => ({
  region,
  node: syncNodeUrl(PROD, region),
  mysql,
  port: 0,
});
let westServer: MysqlServer;
const EAST = nodeIn('us-east-1', useMysql({ migrate: false }));
const WEST = nodeIn('us-west-2', () => westServer);
type TestNode = typeof EAST;
const nodeNamed = (name: string) => (name.startsWith(EAST.region) ? EAST : WEST);
const otherThan = (node: TestNode) => (node === EAST ? WEST : EAST);
const mysqlUrl = ({ mysql }: TestNode) => `mysql://127.0.0.1:${mysql().port}/picl_sync`;
const reference = (name: string) => `secretsmanager:picl-idp/prod/${name}`;
const cleanup = new AsyncDisposableStack();
const box = { data: '' };
/** Each entry is `SERVICE REGION`. */
const awsCalls = new Set<string>();
let lost: TestNode | undefined;
let writerRegion = EAST.region;

jest.doMock('../../../cli/aws/session.ts', () => ({ requireSessionPlugin: () => undefined }));
jest.doMock('../../../cli/aws/port-session.ts', () => ({
  openPortSession: async ({ region }: { region: string }) => {
    awsCalls.add(`ssm ${region}`);
    if (region === lost?.region) throw new Error(`${region} is down`);
    return { port: nodeNamed(region).mysql().port, isOpen: () => true, close: async () => undefined };
  },
}));
jest.doMock('../../../app/cli/dbwriter-target.ts', () => ({
  withDbwriters: (_: unknown, run: Parameters<typeof withDbwriters>[1]) => withDbwriters(box, run),
}));

const OPERATIONS: Operations = {
  'ec2:DescribeInstances': () => ({ reservationSet: { item: { instancesSet: { item: { instanceId: 'i-1' } } } } }),
  'rds:DescribeDBClusters': () => ({ DBClusters: { DBCluster: { Endpoint: 'mysql.test' } } }),
  // After a failover, RDS may leave the lost region out.
  'rds:DescribeGlobalClusters': () => {
    const GlobalClusterMember = {
      DBClusterArn: `arn:aws:rds:${writerRegion}:${PROD.account}:cluster:a`,
      IsWriter: true,
    };
    return { GlobalClusters: { GlobalClusterMember: { GlobalClusterMembers: { GlobalClusterMember } } } };
  },
};

beforeAll(async () => {
  const moto = cleanup.adopt(await startMoto({ accountId: PROD.account }), (started) => started.stop());
  const aws = await startAwsApi(moto, OPERATIONS, async (call) => void awsCalls.add(`${call.service} ${call.region}`));
  cleanup.defer(aws.stop);
  Object.assign(process.env, aws.env, { AWS_REGION: EAST.region });
  westServer = await startMysqlServer({ parent: memoryTmpdir(), migrate: false, credentials: EAST.mysql() });
  cleanup.defer(westServer.stop);
  const { operator } = EAST.mysql().logins;
  const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
  const secrets = declaredSecrets(PROD).filter(({ name }) => /token-signing|operator-dbwriter|sync-/.test(name));
  for (const secret of secrets) {
    const parameters = { Name: secret.name, AddReplicaRegions: secret.replicaRegions.map((Region) => ({ Region })) };
    await moto.call({ service: 'secretsmanager', region: secret.region, operation: 'CreateSecret', parameters });
    if (secret.kind === 'sync-mysql-role') await store.replace(secret, { ...operator, username: secret.shortName });
  }
  await fillSecrets(secrets, { store, environment: 'prod', now: Date.now, dryRun: false, onFilled: () => undefined });
  for (const node of [EAST, WEST]) {
    node.port = (await findPorts({ port: 0 })).port;
    const storage = await startStorageProcess({
      ...moto.environment,
      AWS_REGION: node.region,
      SYNCSTORAGE_PORT: String(node.port),
      SYNCSTORAGE_PUBLIC_URL: node.node,
      SYNCSTORAGE_OTHER_NODE_URL: otherThan(node).node,
      SYNCSTORAGE_SIGNING_SECRET: reference(`sync-node/${node.region}`),
      SYNCSTORAGE_MYSQL_URL: mysqlUrl(node),
      SYNCSTORAGE_MYSQL_ROLE_SECRET: reference('sync-mysql-role/syncstorage'),
    });
    cleanup.defer(async () => void (await storage.stop()));
  }
  const started = await startBox({ isInMemory: true, parameters: ['--processes', '1'] });
  cleanup.defer(async () => void (await started.stop()));
  box.data = started.dataFolder;
  // Without keep-alive, each request follows the failover.
  const withFailover = new Agent({
    pipelining: 0,
    connect: ({ hostname }, callback) => {
      const { port } = lost === undefined ? nodeNamed(hostname) : otherThan(lost);
      const socket = connect(port, '127.0.0.1', () => callback(null, socket));
    },
  });
  cleanup.adopt(getGlobalDispatcher(), setGlobalDispatcher);
  setGlobalDispatcher(cleanup.adopt(withFailover, (agent) => agent.destroy()));
});
afterAll(() => cleanup.disposeAsync());
beforeEach(() => {
  lost = undefined;
  awsCalls.clear();
});

const capture = (run: (output: Output) => Promise<void>) => captureCommand((output) => run(output).then(() => 0));

async function init(options: { json: boolean; region?: string }): Promise<string> {
  const { setUpSyncAndPrint } = await import('../../../cli/mysql/sync/setup.ts');
  return (await capture((output) => setUpSyncAndPrint(PROD, { ...options, registers: true }, output))).stdout;
}

async function evacuate(environment: Environment, from: string, yes = true) {
  const { evacuateAndPrint } = await import('../../../cli/mysql/sync/evacuate.ts');
  return capture((output) => evacuateAndPrint(environment, { from, yes, perSecond: 10, json: true }, output));
}

test('sync init covers one node or all, and doctor checks each', async () => {
  await expect(init({ json: false, region: 'eu-west-1' })).rejects.toThrow('eu-west-1, allowed: us-east-1, us-west-2');
  expect(await init({ json: false, region: EAST.region })).toBe(
    `prod: ran 0001-records, 0002-owners, 0003-leases, 0004-sign-outs in us-east-1\nprod: the node ${EAST.node} is registered and open\n`,
  );
  const { syncCheck } = await import('../../../cli/doctor/sync.ts');
  const stacks = [EAST, WEST].map(({ region }) => ({ ...stackNamed('prod-us-east-1-syncdb'), region }));
  const findings = await syncCheck.run({ ...examination(stacks), environment: PROD });
  expect(Object.fromEntries(findings.map(({ subject, verdict }) => [subject, verdict]))).toMatchObject({
    'Sync schema us-east-1': 'ok',
    'Sync node us-east-1': 'ok',
    'Sync schema us-west-2': 'fault',
    'Sync node us-west-2': 'fault',
  });
  const first = { node: EAST.node, steps: [], state: 'open' };
  const second = {
    node: WEST.node,
    steps: ['0001-records', '0002-owners', '0003-leases', '0004-sign-outs'],
    state: 'open',
  };
  expect(JSON.parse(await init({ json: true }))).toEqual({ environment: 'prod', ...first, nodes: [first, second] });
});

test('an evacuation is refused with one node, the wrong region, no writer or no confirmation', async () => {
  lost = EAST;
  await expect(evacuate(fixtureEnvironment('prod'), EAST.region)).rejects.toThrow('prod has only one storage node');
  await expect(evacuate(PROD, WEST.region)).rejects.toThrow('us-east-1 is down');
  await expect(evacuate(ON_MYSQL, EAST.region)).rejects.toThrow('region promote us-west-2 --environment prod');
  cleanup.adopt(process.stdin.isTTY, (isTTY) => void Object.assign(process.stdin, { isTTY }));
  process.stdin.isTTY = false;
  await expect(evacuate(PROD, EAST.region, false)).rejects.toThrow('pass --yes');
  const { nodes } = await withDbwriters(box, (writer) => writer.listNodes({ service }));
  expect(nodes.filter(({ closed, down }) => closed || down)).toEqual([]);
});

test.each([EAST, WEST])('the evacuation of $region calls AWS only in the other region', async (from) => {
  const to = otherThan(from);
  lost = from;
  writerRegion = to.region;
  const user = { service, email: 'user@accounts.example' };
  await withDbwriters(box, async (writer) => {
    await writer.updateNode({ service, node: to.node, closed: false, down: false });
    await writer.pinUser({ ...user, node: from.node });
    const { stdout, stderr } = await evacuate(ON_MYSQL, from.region);
    expect(JSON.parse(stdout)).toMatchObject({
      from: from.node,
      to: to.node,
      users: 1,
      moved: 1,
      lostNodeResponds: false,
    });
    expect(stderr).toMatch(/an estimated 12\d,\d+ users.*cannot be undone.*1 of about 1 users moved/s);
    expect(await writer.showUser(user)).not.toHaveProperty('node');
  });
  expect([...awsCalls].sort()).toEqual(
    ['ec2', 'rds', 'secretsmanager', 'ssm', 'sts'].map((name) => `${name} ${to.region}`),
  );
});

test('an evacuation warns if the lost node responds', async () => {
  expect((await evacuate(PROD, WEST.region)).stderr).toContain(`WARNING: ${WEST.node} responds`);
});

test('the password is renewed in both databases, or in neither', async () => {
  const { renewSyncLoginAndPrint } = await import('../../../cli/mysql/sync/setup.ts');
  const renew = () => capture((output) => renewSyncLoginAndPrint(PROD, { json: false }, output));
  const readLogin = () => readJsonSecret(reference('sync-mysql-role/syncstorage'), mysqlLoginSchema);
  const old = await readLogin();
  lost = WEST;
  await expect(renew()).rejects.toThrow('us-west-2 is down');
  expect(await readLogin()).toEqual(old);
  lost = undefined;
  await renew();
  for (const url of [EAST, WEST].map(mysqlUrl)) {
    await expect(logInToMysql({ url, login: old })).rejects.toThrow('Access denied');
    await (await logInToMysql({ url, login: await readLogin() })).close();
  }
});
