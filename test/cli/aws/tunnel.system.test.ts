/** Tests the tunnels of operator commands, with a local port forwarder as the Session Manager plugin. */

import { execFileSync, spawn } from 'node:child_process';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import os from 'node:os';
import { join } from 'node:path';
import tls from 'node:tls';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { withFreePort } from '../../../app/box/network/ports.ts';
import type { Endpoint } from '../../../app/cli/options.ts';
import { createCa, createNodeCertificate } from '../../../app/platform/certificates/certificates.ts';
import { createPairSecrets } from '../../../app/platform/settings/secrets.ts';
import { checkedFetch } from '../../../app/probe/checks/requests.ts';
import { openPortSession } from '../../../cli/aws/port-session.ts';
import { openTunnel } from '../../../cli/aws/tunnel.ts';
import { environmentTarget } from '../../../cli/cassandra/cluster/environment-target.ts';
import { excludeContacts } from '../../../cli/cassandra/ring/session.ts';
import { cassandraCheck } from '../../../cli/doctor/cassandra.ts';
import { openRoute } from '../../../cli/mysql/aurora/route.ts';
import { createOperator, regionalDispatcher } from '../../../cli/smoke-test/access.ts';
import { withKind } from '../../../regions/schema.ts';
import { descendantProcesses } from '../../../tools/rigs/processes.ts';
import { eventually } from '../../../tools/waiting.ts';
import { prod } from '../../fixtures/regions/prod.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { startSsmAccount } from '../../support/cli/ssm-account.ts';
import { tempDir } from '../../support/temp-dir.ts';

const PROD = withKind(prod);
const HOST = 'dbwriter.internal.idp.example.org';
const OPTIONS = { environment: 'prod', region: 'us-east-1', via: ['webhead'], host: HOST, remotePort: 443 } as const;
const caFile = join(tempDir(), 'ca.pem');
let cleanup: AsyncDisposableStack;
let aws: Awaited<ReturnType<typeof startSsmAccount>>;
let dbwriterStatus: number;

const resolveTo = (address: string) => jest.spyOn(dns, 'lookup').mockResolvedValue({ address, family: 4 });

beforeEach(async () => {
  cleanup = new AsyncDisposableStack();
  aws = await startSsmAccount(PROD.account, cleanup);
  aws.secret = JSON.stringify(createPairSecrets('operator'));
  dbwriterStatus = 200;
  resolveTo('127.0.0.1');
  const ca = await createCa('test', Date.now());
  writeFileSync(caFile, ca.certificatePem);
  cleanup.adopt(tls.getCACertificates(), tls.setDefaultCACertificates);
  tls.setDefaultCACertificates([ca.certificatePem]);
  const issued = await createNodeCertificate(
    ca,
    { address: '127.0.0.1', domainNames: [HOST, PROD.accountsName] },
    Date.now(),
  );
  const server = createServer({ cert: issued.certificatePem, key: issued.privateKeyPem }, (_request, reply) =>
    reply.writeHead(dbwriterStatus).end('{"outcome":"changed"}'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanup.defer(() => server.close().closeAllConnections());
  aws.port = (server.address() as AddressInfo).port;
});
afterEach(async () => {
  jest.restoreAllMocks();
  await cleanup.disposeAsync();
});

async function shakeHands({ host, port }: Endpoint): Promise<void> {
  const socket = tls.connect({ host, port, servername: HOST });
  await once(socket, 'secureConnect').finally(() => socket.destroy());
}

test('a tunnel skips an offline instance, and keeps its port when the instance is replaced or the plugin dies', async () => {
  aws.instances = ['i-offline', 'i-old'];
  const tunnel = cleanup.adopt(await openTunnel(OPTIONS, 200), ({ close }) => close());
  await shakeHands(tunnel);
  aws.instances = ['i-new'];
  await eventually(() => expect(aws.terminatedCount).toBe(1));
  await Promise.all([shakeHands(tunnel), shakeHands(tunnel)]);
  for (const { pid, command } of await descendantProcesses(process.pid))
    if (command.includes('/session-manager-plugin')) process.kill(pid, 'SIGKILL');
  await eventually(() => shakeHands(tunnel));
  expect(aws.sessions).toEqual(['i-old', 'i-new', 'i-new'].map((id) => `us-east-1 ${id} ${HOST}`));
});

test('a session leaves no port reserved, whether it opens or not', async () => {
  const countReservations = () =>
    execFileSync('ss', ['--unix', '--listening', '--processes'], { encoding: 'utf8' })
      .split('\n')
      .filter((line) => line.includes('@picl-idp-port-') && line.includes(`pid=${process.pid},`)).length;
  const open = (instanceId: string) => openPortSession({ ...OPTIONS, via: 'webhead', instanceId });
  const before = countReservations();
  expect(await withFreePort(async () => countReservations())).toBe(before + 1);
  await expect(open('i-offline')).rejects.toThrow('no session opens');
  await (await open('i-online')).close();
  expect(countReservations()).toBe(before);
});

test('MySQL is reached directly only from an address in its VPC, and only if the port accepts connections', async () => {
  const route = (address: string, remotePort: number) => {
    jest
      .spyOn(os, 'networkInterfaces')
      .mockReturnValue({ eth0: [{ family: 'IPv4', address } as os.NetworkInterfaceInfoIPv4] });
    return openRoute({ ...OPTIONS, cidr: '10.20.0.0/16', host: '127.0.0.1', remotePort }, cleanup);
  };
  expect(await route('10.20.8.5', aws.port)).toEqual({ address: `127.0.0.1:${aws.port}`, isTunneled: false });
  expect(aws.sessions).toEqual([]);
  expect(await route('10.21.8.5', aws.port)).toMatchObject({ isTunneled: true });
  const closed = createServer().listen(0, '127.0.0.1');
  await once(closed, 'listening');
  const { port } = closed.address() as AddressInfo;
  await once(closed.close(), 'close');
  expect(await route('10.20.8.5', port)).toMatchObject({ isTunneled: true });
  expect(aws.sessions).toHaveLength(2);
});

test('the plugin exits when its command is killed', async () => {
  const script = `const { openPortSession } = await import('./cli/aws/port-session.ts');
    console.log(String((await openPortSession({ region: 'us-east-1', instanceId: 'i-1', host: 'a' })).port));
    process.stdin.resume();`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', script]);
  const port = Number(String(await once(child.stdout, 'data')));
  child.kill('SIGKILL');
  const probe = () => {
    const socket = connect(port, '127.0.0.1');
    // The exiting plugin would reset a connection that stays open.
    return once(socket, 'connect').finally(() => socket.destroy());
  };
  await eventually(() => expect(probe()).rejects.toThrow('ECONNREFUSED'));
});

test('--environment avoids a lost region, and the command ends its session and exits', async () => {
  aws.lostRegion = 'us-east-1';
  const args = ['accounts', 'unlock', 'ana@example.org', '--environment', 'prod'];
  const result = await piclIdp(args, { ...aws.env, NODE_EXTRA_CA_CERTS: caFile });
  expect(result).toEqual({ code: 0, stdout: 'ana@example.org: unlocked\n', stderr: '' });
  expect(aws).toMatchObject({ sessions: [`us-west-2 i-online ${HOST}`], terminatedCount: 1 });
  expect((await piclIdp([...args, '--data', 'data'], aws.env)).stderr).toContain('cannot be used with');
});

test('Cassandra is reached directly inside the VPC, and otherwise by a tunnel outside the lost region', async () => {
  const { contact, otherContacts } = await environmentTarget(PROD, { lostRegion: 'us-east-1' });
  cleanup.defer(Object(await contact.route?.()).close);
  expect(otherContacts).toEqual([]);
  resolveTo('10.20.40.9');
  const inside = await environmentTarget(PROD, {});
  expect(await inside.contact.route?.()).toEqual({ host: 'ring.internal.idp.example.org', port: 9042 });
  expect(aws.sessions).toEqual(['us-west-2 i-online ring.internal.idp.example.org']);
  expect(excludeContacts(inside, inside.plan.nodes.slice(0, 1)).contact.dataCentre).toBe('us-west-2');
});

test.each([
  [[], 'no dbwriter of prod is running in us-east-1'],
  [['i-online'], 'session-manager-plugin must be installed'],
])('doctor is inconclusive with instances %j and no plugin', async (instances, reason) => {
  aws.instances = instances;
  aws.secret = JSON.stringify({
    username: 'operator',
    password: 'ab12',
    authorityPem: '-----BEGIN CERTIFICATE-----\n',
  });
  process.env['PATH'] = '';
  cleanup.defer(() => void Object.assign(process.env, aws.env));
  const findings = await cassandraCheck.run({ environment: PROD, stacks: [], fix: false, resolveNs: async () => [] });
  expect(findings).toMatchObject([{ verdict: 'cannot-tell', detail: expect.stringContaining(reason) }]);
});

test("the smoke test calls its region's dbwriters, and tells old releases from broken ones", async () => {
  const operator = createOperator(PROD, 'us-west-2', cleanup);
  for (const [status, verdict] of Object.entries({ 404: 'skipped', 500: 'failed', 401: 'inconclusive' })) {
    dbwriterStatus = Number(status);
    await expect(operator.operatorInvite({ email: 'ana@example.org' })).rejects.toMatchObject({ verdict });
  }
  expect(aws.sessions).toEqual([`us-west-2 i-online ${HOST}`]);
});

test('the smoke test connects to the regional name, and verifies the shared one', async () => {
  const { connect: connectTls } = tls;
  const toLoopback = (options: object) => connectTls({ ...options, host: '127.0.0.1', port: aws.port });
  const spy = jest.spyOn(tls, 'connect').mockImplementation(toLoopback as never);
  await checkedFetch(regionalDispatcher(PROD, 'us-west-2'))(`https://${PROD.accountsName}/__heartbeat__`);
  expect(spy.mock.calls).toMatchObject([[{ host: `us-west-2.${PROD.accountsName}`, servername: PROD.accountsName }]]);
});
