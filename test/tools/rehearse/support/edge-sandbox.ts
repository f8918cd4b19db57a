/**
 * The sandbox program of the edge test. It runs loadtest's VPCs, load balancers and DNS with stub webheads, and prints
 * what clients observed as JSON.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as wait } from 'node:timers/promises';
import { stacksOf } from '../../../../cli/topology/assembly.ts';
import { startMoto } from '../../../../tools/moto/moto.ts';
import { createRehearsalCa } from '../../../../tools/rehearse/ca.ts';
import { startDns } from '../../../../tools/rehearse/dns/dns.ts';
import { readInstances } from '../../../../tools/rehearse/instances/instances.ts';
import { readLoadBalancers } from '../../../../tools/rehearse/load-balancers/declared.ts';
import { startLoadBalancers } from '../../../../tools/rehearse/load-balancers/load-balancers.ts';
import { openNetwork } from '../../../../tools/rehearse/network/network.ts';
import { startOpenSearchDomain } from '../../../../tools/rehearse/opensearch/domain.ts';
import { INTERNET } from '../../../../tools/rehearse/types.ts';
import { createDeployment } from '../../../../tools/trial/deploy.ts';
import type { CreatedResource, ResourceRegistry } from '../../../../tools/trial/resource-registry.ts';
import { prepareAccount } from '../../../../tools/trial/try-deploy.ts';
import { until } from '../../../../tools/waiting.ts';
import { fixtureEnvironment } from '../../../fixtures/environments.ts';
import { sharedStacks } from '../../../support/topology/assembly.ts';
import { runInNamespace } from './run-in-namespace.ts';

const EAST = 'us-east-1';
const WEST = 'us-west-2';
const LOADTEST = fixtureEnvironment('loadtest');
const ACCOUNTS = 'accounts.loadtest.idp.example.org';
const PEM = '/run/web-server.pem';
const CA = '/run/authority.pem';
const SLOWLY = { timeoutMs: 40_000, intervalMs: 200 };

const CLOSED = {
  Conditions: [{ Field: 'path-pattern', PathPatternConfig: { Values: ['/closed/*'] } }],
  Actions: [{ Type: 'fixed-response', FixedResponseConfig: { StatusCode: '418' } }],
};

const results: Record<string, unknown> = {};
const stacks = stacksOf(sharedStacks(), 'loadtest');
const moto = await startMoto({ accountId: LOADTEST.account, managedPolicies: true });
await prepareAccount(moto, stacks, [LOADTEST.publicZone]);
const { registry, deploy } = createDeployment(moto);
await deploy(stacks);
const authority = await createRehearsalCa();
/** Resources that the test adds after the deployment. */
const added: CreatedResource[] = [];
const growing: ResourceRegistry = {
  ...registry,
  ofType: (type) => [...registry.ofType(type), ...added.filter(({ resource }) => resource.Type === type)],
};
const world = { account: LOADTEST.account, moto, registry: growing, authority };
const network = await openNetwork(world);
const { certificate, privateKey } = await authority.issue(['a machine']);
writeFileSync(PEM, `${certificate}\n${privateKey}`);
writeFileSync(CA, authority.certificate);

const routers: string[] = [];
const webheads = new Map<string, ChildProcess>();
for (const region of [EAST, WEST]) {
  for (const { id, tags, interfaces } of await readInstances(moto, region)) {
    if (tags['picl-idp:role'] === 'log-router') await network.addHost(id, interfaces);
    if (tags['picl-idp:role'] === 'log-router') routers.push(id);
    if (tags['picl-idp:role'] !== 'webhead') continue;
    const name = `webhead-${webheads.size + 1}.${region}`;
    await network.addHost(name, interfaces);
    webheads.set(name, startWebhead(name));
    results[id] = name;
  }
}
const [balancers, search] = await Promise.all([
  startLoadBalancers(world, { network }),
  startOpenSearchDomain(world, { network }),
]);
const names = await startDns(world, { balancers });
const resolver = new Resolver();
resolver.setServers([INTERNET.names]);
const webheadBalancer = readLoadBalancers(registry).find(({ name }) => name === `webhead-balancer.${EAST}`);
const groups = webheadBalancer?.groups ?? [];

/** Returns the healthy targets in both target groups of the first region's webhead load balancer. */
const healthy = () =>
  balancers.health().filter((one) => one.state === 'healthy' && groups.some(({ arn }) => arn === one.targetGroupArn));
await until('the webheads', () => healthy().length === 4, SLOWLY);

// Send requests to the public name from the internet.
const responses = await Promise.all(Array.from({ length: 20 }, () => send('/')));
results['statuses'] = [...new Set(responses.map(({ status }) => status))];
results['names'] = [...new Set(responses.map(({ name }) => name))].sort();
results['headers'] = (await send('/', { 'x-forwarded-for': '192.0.2.1', an_odd_name: 'yes' })).headers;
const clientPorts = new Set<unknown>();
for (let sent = 0; sent < 50; sent += 1) clientPorts.add((await send('/')).clientPort);
results['targetConnections'] = clientPorts.has(undefined) ? 'unknown' : clientPorts.size;

// Lose each target's zone while the load balancer has idle connections to both targets.
for (const zone of ['a', 'b']) {
  await Promise.all(Array.from({ length: 20 }, () => send('/')));
  await network.lose(EAST + zone);
  names.lose(EAST + zone);
  await until('checks to fail', () => healthy().length === 2, SLOWLY);
  const statuses = Array.from({ length: 20 }, () =>
    Promise.race([send('/').then(({ status }) => status), wait(SLOWLY.timeoutMs, 'no response')]),
  );
  results[`withoutZone-${zone}`] = [...new Set(await Promise.all(statuses))];
  await network.reconnect(EAST + zone);
  names.reconnect(EAST + zone);
  await until('the webheads', () => healthy().length === 4, SLOWLY);
}

// Resolve a private name from each network.
const lookUp = (name: string) =>
  `${process.execPath} -e "const r = new (require('dns').promises.Resolver)(); r.setServers(['169.254.169.253']); r.resolve4('${name}').then(String, (e) => e.code).then(console.log)"`;
const ring = 'ring-1.internal.loadtest.idp.example.org';
results['private'] = {
  [EAST]: (await runInNamespace(`webhead-1.${EAST}`, lookUp(ring))).stdout.trim(),
  [WEST]: (await runInNamespace(`webhead-3.${WEST}`, lookUp(ring))).stdout.trim(),
  internet: await resolver.resolve4(ring).catch(({ code }) => code),
};
results['secondsOff'] = await secondsOff();
const searching = `${process.execPath} test/tools/rehearse/support/ask-by-name.cjs https://search.internal.loadtest.idp.example.org ${CA}`;
results['search'] = {
  router: (await runInNamespace(routers[0] ?? '', searching)).stdout,
  // Its security group does not allow this connection.
  webhead: (await runInNamespace(`webhead-1.${EAST}`, searching)).stdout,
};

// Deregister a target from one group under load.
const heartbeats = groups.find(({ name }) => name !== webheadGroup()) ?? groups[0];
const [first] = healthy().filter(({ targetGroupArn }) => targetGroupArn === heartbeats?.arn);
const loadDuringRefresh = sendUntil(wait(3000));
await moto.call({
  service: 'elbv2',
  region: EAST,
  operation: 'DeregisterTargets',
  parameters: { TargetGroupArn: heartbeats?.arn, Targets: [{ Id: first?.targetId }] },
});
await balancers.refresh();
const beats = await Promise.all(Array.from({ length: 10 }, () => send('/__heartbeat__')));
results['heartbeats'] = { from: [...new Set(beats.map(({ name }) => name))], without: results[first?.targetId ?? ''] };
results['failedWhileRefreshed'] = (await loadDuringRefresh).filter(({ status }) => status !== 200).length;

// Add listener rules under load, with one slow request in flight.
const waiting = send('/slow');
const loadDuringReload = Promise.all([1, 2, 3].map(() => sendUntil(wait(5000))));
const [rule] = registry
  .ofType('AWS::ElasticLoadBalancingV2::ListenerRule')
  .filter(({ stack }) => stack.region === EAST);
for (let Priority = 2; rule !== undefined && Priority < 12; Priority += 1) {
  added.push({ ...rule, declared: { ...rule.declared, ...CLOSED, Priority } });
  await balancers.refresh();
}
results['closed'] = (await send('/closed/for/now')).status;
results['failedWhileChanged'] = (await loadDuringReload).flat().filter(({ status }) => status !== 200).length;
results['waited'] = (await waiting).status;

// Kill a target with a request in flight. It keeps receiving requests until its health checks fail.
const slow = Array.from({ length: 2 }, () => send('/slow'));
await wait(500);
webheads.get(`webhead-1.${EAST}`)?.kill('SIGKILL');
const isNoticed = () => !healthy().some(({ targetId }) => results[targetId] === `webhead-1.${EAST}`);
const meanwhile = sendUntil(until('checks to fail', isNoticed, SLOWLY));
results['inFlight'] = (await Promise.all(slow)).map(({ status }) => status).sort();
results['failedUntilNoticed'] = (await meanwhile).some(({ status }) => status === 502);
results['failedAfterwards'] = (await sendUntil(wait(1000))).filter(({ status }) => status !== 200).length;

// Kill the region's last target, so that DNS fails over.
const regionOf = async () => ((await resolver.resolve4(ACCOUNTS))[0]?.startsWith('52.40.') ? EAST : WEST);
const before = await regionOf();
webheads.get(`webhead-2.${EAST}`)?.kill('SIGKILL');
await until('the other region', async () => (await regionOf()) !== before, SLOWLY);
results['failover'] = [before, await regionOf(), (await send('/')).name];
webheads.set(`webhead-2.${EAST}`, startWebhead(`webhead-2.${EAST}`));
await until('the first region', async () => (await regionOf()) === before, SLOWLY);
names.near(WEST);
results['nearOther'] = await regionOf();

console.log(JSON.stringify(results));
await search.close();
await names.close();
await balancers.close();
await network.close();
await moto.stop();
process.exit();

function startWebhead(name: string): ChildProcess {
  const program = [process.execPath, 'test/tools/rehearse/support/web-server.cjs', name, PEM];
  return spawn('nsenter', [`--net=/run/netns/${name}`, ...program], { stdio: 'inherit' });
}

function webheadGroup(): string | undefined {
  const [listener] = webheadBalancer?.listeners.filter(({ port }) => port === 443) ?? [];
  return listener?.defaultAction.type === 'forward' ? listener.defaultAction.group : undefined;
}

/** Sends one request from the internet, verifying the certificate against the public name. */
async function send(
  path: string,
  headers = {},
): Promise<{ status: number; name?: string; headers?: object; clientPort?: number }> {
  const [host] = await resolver.resolve4(ACCOUNTS);
  const request = get({
    host,
    path,
    servername: ACCOUNTS,
    ca: authority.certificate,
    agent: false,
    headers: { host: ACCOUNTS, ...headers },
  });
  const [response] = await once(request, 'response');
  const body = await text(response);
  return { status: response.statusCode, ...(response.statusCode === 200 && JSON.parse(body)) };
}

async function sendUntil(end: Promise<unknown>): Promise<readonly { status: number }[]> {
  const responses: { status: number }[] = [];
  let isOver = false;
  void end.then(() => {
    isOver = true;
  });
  while (!isOver) responses.push(await send('/'));
  return responses;
}

/** How far the time server's response lies outside the interval between request and response. */
async function secondsOff(): Promise<number> {
  const program = `const s = require('dgram').createSocket('udp4'); const q = Buffer.alloc(48); q[0] = 0x23; const sent = Date.now() / 1000; s.send(q, 123, '169.254.169.123');
    s.on('message', (r) => { const t = r.readUInt32BE(40) - 2208988800; console.log(Math.max(0, sent - t, t - Date.now() / 1000)); s.close(); })`;
  const { stdout } = await runInNamespace(`webhead-1.${EAST}`, `timeout 5 ${process.execPath} -e "${program}"`);
  return Number.parseFloat(stdout);
}
