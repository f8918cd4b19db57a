/**
 * The sandbox program of the network test. It builds the network from the registry in /run/rehearsal, adds stub hosts,
 * and prints connectivity results as JSON.
 */

import { execFileSync, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { readTopology } from '../../../../cli/topology/model.ts';
import { findViolations, probeFlows } from '../../../../tools/rehearse/network/flows.ts';
import { openNetwork } from '../../../../tools/rehearse/network/network.ts';
import { INTERNET, type NetworkInterface, publicAddressOf } from '../../../../tools/rehearse/types.ts';
import { createResourceRegistry } from '../../../../tools/trial/resource-registry.ts';
import { readRegistry } from './registry-file.ts';
import { stubHosts } from './stub-hosts.ts';

const SANDBOX_NAMESPACE = '';
const SILENT_MS = 2500;

const registry = readRegistry('/run/rehearsal/registry.json');
const topology = readTopology([...new Set(registry.resources.map(({ stack }) => stack))]);
const hosts = stubHosts(registry, topology);
const results: Record<string, unknown> = {};

// Stacks are added one at a time, and one region is deleted at the end.
const inStacks = (isThere: (name: string) => boolean) => {
  const some = createResourceRegistry();
  for (const one of registry.resources) if (isThere(one.stack.name)) some.add(one);
  return some;
};
let deployed = inStacks(() => false);
const network = await openNetwork({
  registry: {
    get resources() {
      return deployed.resources;
    },
    byLogicalId: (...where) => deployed.byLogicalId(...where),
    byPhysicalId: (...where) => deployed.byPhysicalId(...where),
    ofType: (type) => deployed.ofType(type),
  },
});
for (const isThere of [/east-1-network/, /-network/, /-(network|peering)/]) {
  deployed = inStacks((name) => isThere.test(name));
  await network.refresh();
}
deployed = inStacks(() => true);
const begun = performance.now();
await Promise.all(hosts.map(({ name, links }) => network.addHost(name, links)));
results['secondsToAddAll'] = (performance.now() - begun) / 1000;
const ports = [...new Set([...topology.flows.flatMap(({ fromPort, toPort }) => [fromPort, toPort]), 53])];
await listen([SANDBOX_NAMESPACE, ...hosts.map(({ name }) => name)]);

const webheads = host('us-east-1-services.WebheadMachines');
const balancer = host('us-east-1-services.WebheadBalancer');
const keysigners = host('us-east-1-services.KeysignerMachines');
const ring1 = host('us-east-1-data.RingRing1Interface');
const ring2 = host('us-east-1-data.RingRing2Interface');
const ring4 = host('us-west-2-data.RingRing4Interface');

const attempts = await probeFlows(registry, topology.flows, { hosts });
results['flows'] = {
  areMeant: attempts.filter(({ isMeant }) => isMeant).length > 500,
  areForbidden: attempts.filter(({ isMeant }) => !isMeant).length > 1000,
  wrong: findViolations(attempts).map(({ from, to, port, outcome }) => `${from} to ${to} on ${port}: ${outcome}`),
};

results['seenAs'] = {
  byTheInternet: await seenAs(webheads, INTERNET.client, 443),
  byTheOwnRegionsBalancer: await seenAs(webheads, publicAddressOf(balancer.links[0].address), 443),
  byMetadata: await seenAs(keysigners, '169.254.169.254', 80),
  byNames: [await seenAs(keysigners, '10.40.0.2', 53), await probeDnsByUdp(keysigners, keysigners.links[0].address)],
  withoutAWayOut: await seenAs(keysigners, INTERNET.client, 443),
  fromTheInternetAtAPrivateAddress: await seenAs({ name: SANDBOX_NAMESPACE }, balancer.links[0].address, 443),
};

// Spoof a neighbor's address. Security groups allow it, so only the per-interface source check can drop the packet.
ip(`-netns ${ring1.name} addr add ${ring2.links[0].address}/32 dev lo`);
results['spoofed'] = await probeDnsByUdp(ring1, ring2.links[0].address);
ip(`-netns ${ring1.name} addr del ${ring2.links[0].address}/32 dev lo`);

const connection = await call(ring1.name, ring4.links[0].address, 7000);
await network.delay(100);
await connection.say('so that the delay is there');
results['roundTripMs'] = Math.min(...(await mapSequentially([1, 2, 3], (word) => connection.say(String(word)))));
await network.delay(0);
await network.cut();
const late = connection.say('during the cut');
results['cut'] = {
  open: await Promise.race([late.then(() => 'heard'), sleep(SILENT_MS, 'silent')]),
  next: await seenAs(ring1, ring4.links[0].address, 7000),
  within: await seenAs(ring1, ring2.links[0].address, 7000),
};
await network.heal();
results['healed'] = { open: (await late) > 0, next: await seenAs(ring1, ring4.links[0].address, 7000) };

await network.lose('us-east-1a');
const [lost, left] = balancer.links.map(({ address }) => publicAddressOf(address));
results['lostZone'] = {
  balancer: [
    await seenAs({ name: SANDBOX_NAMESPACE }, lost ?? '', 443),
    await seenAs({ name: SANDBOX_NAMESPACE }, left ?? '', 443),
  ],
  fromBalancer: await seenAs(balancer, webheads.links[1]?.address ?? '', 8443),
  names: await seenAs(webheads, '10.40.0.2', 53),
  wayOutOfOtherZones: await seenAs(webheads, INTERNET.client, 443),
};
await network.reconnect('us-east-1a');
results['zoneIsBack'] = await seenAs({ name: SANDBOX_NAMESPACE }, lost ?? '', 443);

await network.lose('us-west-2');
const inLostRegion = await seenAs(ring1, ring4.links[0].address, 7000);
await network.reconnect('us-west-2');
results['region'] = { lost: inLostRegion, back: await seenAs(ring1, ring4.links[0].address, 7000) };

// Move a Cassandra node's interface to a replacement instance, and configure it as that instance would.
await network.addHost('machine', [{ ...ring1.links[0], address: '10.40.40.99', macAddress: '02:00:00:00:00:99' }]);
const name = await network.addLink('machine', ring1.links[0]);
const own = ring1.links[0].address;
ip(`-netns machine addr add ${own}/32 dev ${name}`);
ip(`-netns machine link set ${name} up`);
ip(`-netns machine route add 10.40.40.0/24 dev ${name} scope link src ${own} table 1000`);
ip(`-netns machine route add default via 10.40.40.1 dev ${name} src ${own} table 1000`);
ip(`-netns machine rule add from ${own} lookup 1000`);
results['moved'] = { name, seenAs: await seenAs({ name: 'machine' }, ring2.links[0].address, 7000, own) };
await network.removeHost(ring2.name);
results['removed'] = await seenAs({ name: 'machine' }, ring2.links[0].address, 7000, own);
await network.addHost(ring2.name, ring2.links);
await listen([ring2.name]);
results['added'] = await seenAs({ name: 'machine' }, ring2.links[0].address, 7000, own);

deployed = inStacks((one) => !/us-west-2|peering/.test(one));
await network.refresh();
await network.removeHost(ring4.name);
results['withoutTheOtherRegion'] = await seenAs({ name: 'machine' }, ring2.links[0].address, 7000, own);

await network.close();
console.log(JSON.stringify(results));
process.exit();

function host(start: string): {
  readonly name: string;
  readonly links: readonly [NetworkInterface, ...NetworkInterface[]];
} {
  const found = hosts.find((one) => one.name.includes(start));
  const [first, ...rest] = found?.links ?? [];
  if (found === undefined || first === undefined) throw new RangeError(`no host matches ${start}`);
  return { name: found.name, links: [first, ...rest] };
}

async function listen(names: readonly string[]): Promise<void> {
  const where = JSON.stringify(Object.fromEntries(names.map((one) => [one, ports])));
  const listening = spawn('python3', ['test/tools/rehearse/network/listen.py', where], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await once(listening.stdout, 'data');
}

/** Returns the source address that the server sees, or `silent` on timeout. */
async function seenAs({ name: from }: { readonly name: string }, address: string, port: number, source = '') {
  const { first, end } = await call(from, address, port, source);
  end();
  return first;
}

async function call(from: string, address: string, port: number, source = '') {
  const enter = from === SANDBOX_NAMESPACE ? [] : ['nsenter', `--net=/run/netns/${from}`];
  const commandLine = [...enter, 'python3', 'test/tools/rehearse/network/talk.py', source, address, `${port}`];
  const [command = '', ...parameters] = commandLine;
  const child = spawn(command, parameters, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const { value: first } = await lines.next();
  return {
    first,
    end: () => child.stdin.end(),
    /** @returns the round-trip time in milliseconds. */
    say: async (line: string): Promise<number> => {
      const sentAt = performance.now();
      child.stdin.write(`${line}\n`);
      await lines.next();
      return performance.now() - sentAt;
    },
  };
}

/** Returns the source address that the DNS server sees. */
async function probeDnsByUdp({ name: from }: { readonly name: string }, source: string): Promise<string> {
  const server = createSocket('udp4').bind(53, INTERNET.names);
  await once(server, 'listening');
  const heard = once(server, 'message').then(([, { address }]) => address as string);
  const program = `import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("${source}", 0)); s.sendto(b"?", ("169.254.169.253", 53))`;
  execFileSync('nsenter', [`--net=/run/netns/${from}`, 'python3', '-c', program], { stdio: 'inherit' });
  const seen = await Promise.race([heard, sleep(SILENT_MS, 'silent')]);
  server.close();
  return seen;
}

function ip(parameters: string): void {
  execFileSync('ip', parameters.split(' '), { stdio: 'inherit' });
}

async function mapSequentially<Item, Result>(
  all: readonly Item[],
  act: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const done: Result[] = [];
  for (const one of all) done.push(await act(one));
  return done;
}
