/** A node's routes against a real systemd-networkd and other interference, in network namespaces of this test. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { until } from '../../../../../tools/waiting.ts';
import {
  createTwoInterfaces,
  MACHINE_ADDRESS,
  NODE_ADDRESS,
  NODE_MAC,
  SUBNET,
  type TwoInterfaces,
} from './two-interfaces.ts';

jest.setTimeout(120_000);
const STORAGE_PORT = 7000;
/** What netplan generates for a hotplugged interface. */
const NETPLAN_FILE = `[Match]\nMACAddress=${NODE_MAC}\n[Network]\nLinkLocalAddressing=no\nDHCP=ipv4\n`;
const BUS_CONFIGURATION = `<busconfig>
  <listen>unix:path=/run/dbus/system_bus_socket</listen>
  <policy context="default"><allow user="*"/><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy>
</busconfig>`;
/** Only root can make network namespaces. CI is root, so that nothing is left unproven there. */
const isRoot = process.getuid?.() === 0 || process.env['CI'] === 'true';
if (!isRoot) process.stderr.write('NOT PROVEN: only root can route; run this file of tests as root\n');

(isRoot ? describe : describe.skip)('the routes of a Cassandra node', () => {
  let network: TwoInterfaces;
  const children: ChildProcess[] = [];
  beforeEach(() => {
    network = createTwoInterfaces(`picl-idp-networkd-${process.pid}`);
    step('route');
  });
  afterEach(async () => {
    for (const child of children.splice(0)) {
      if (child.kill('SIGKILL')) await once(child, 'close');
    }
    network.remove();
  });

  const step = (name: string) =>
    network
      .onMachine(process.execPath, 'test/app/cassandra/node/identity/route.ts', NODE_ADDRESS, SUBNET, NODE_MAC, name)
      .trim();
  const ip = (parameters: string) => network.onMachine('ip', '-4', ...parameters.split(' '));
  const logOf = (text: string) => text.split('\n').map((line) => JSON.parse(line));

  function start(...program: readonly string[]) {
    const commandLine = [...network.within, ...program];
    const [command = '', ...parameters] = commandLine;
    const child = spawn(command, parameters, {
      env: { PATH: process.env['PATH'] },
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    children.push(child);
    return child;
  }

  function writeInRun(path: string, text: string): void {
    mkdirSync(dirname(join(network.runFolder, path)), { recursive: true });
    writeFileSync(join(network.runFolder, path), text);
  }

  /** Starts networkd with the image's settings, on a system bus that exists only in the private /run. */
  async function startNetworkd(): Promise<void> {
    const [settings = ''] =
      /^\[Network\]\n(ManageForeign.*\n)+/m.exec(readFileSync('lib/image/steps/ring.sh', 'utf8')) ?? [];
    expect(settings).toContain('ManageForeignRoutes=no');
    writeInRun('systemd/networkd.conf.d/picl-idp.conf', settings);
    writeInRun('dbus/bus.conf', BUS_CONFIGURATION);
    const bus = start('dbus-daemon', '--nofork', '--print-address', '--config-file=/run/dbus/bus.conf');
    await once(bus.stdout, 'data');
    // With a read-only /sys it does not wait for udev.
    start('sh', '-c', 'mount -o remount,bind,ro /sys && exec /lib/systemd/systemd-networkd');
    await until('networkd on the bus', () => network.onMachine('busctl', 'list', '--acquired').includes('network1'));
    await untilLinkIs('unmanaged');
  }

  /** What `netplan apply` does for cloud-init's hotplug handler. */
  function applyNetplan(): void {
    writeInRun('systemd/network/10-netplan-second.network', NETPLAN_FILE);
    network.onMachine('networkctl', 'reload');
    network.onMachine('networkctl', 'reconfigure', 'second');
  }

  const untilLinkIs = (state: string) =>
    until(`a link that is ${state}`, () => network.onMachine('networkctl', 'list', 'second').includes(state));

  test('are dropped when networkd configures the interface, and keep-routes restores them', async () => {
    await startNetworkd();
    applyNetplan();
    await until('networkd removing the address', () => ip('address show second') === '');
    // The lease that the VPC's DHCP server would grant.
    ip(`address add ${NODE_ADDRESS}/26 dev second`);
    expect(ip('route show table 1000')).toBe('');
    expect(await network.seenByPeer(STORAGE_PORT)).toBe(MACHINE_ADDRESS);
    const reason = 'second has 10.20.40.20/26, expected only 10.20.40.20/32';
    expect(step('check')).toBe(reason);

    const keeper = start(process.execPath, 'app/cassandra/node/main.ts', 'keep-routes');
    const lines = createInterface({ input: keeper.stdout })[Symbol.asyncIterator]();
    const nextLine = async () => JSON.parse((await lines.next()).value ?? 'null');
    expect(await nextLine()).toMatchObject({ level: 40, msg: 'routes restored', reason });
    expect(await network.seenByPeer(STORAGE_PORT)).toBe(NODE_ADDRESS);
    expect(await network.seenByPeer(443)).toBe(MACHINE_ADDRESS);

    ip('route flush table 1000');
    expect(await nextLine()).toMatchObject({ msg: 'routes restored' });
    expect(step('check')).toBe('');
  });

  test('survive networkd once the interface is excluded from it', async () => {
    await startNetworkd();
    step('exclude');
    applyNetplan();
    await untilLinkIs('unmanaged');
    expect(step('check')).toBe('');
    expect(await network.seenByPeer(STORAGE_PORT)).toBe(NODE_ADDRESS);
  });

  test.each([
    ['address flush dev second', 'second has no address, expected only 10.20.40.20/32'],
    ['link set second down', 'traffic to port 7000 leaves by first from 10.20.40.37, expected second and 10.20.40.20'],
    ['rule delete ipproto tcp dport 7000', 'traffic to port 7000 leaves by first from 10.20.40.37'],
    ['rule delete from 10.20.40.20', 'traffic from 10.20.40.20 leaves by first'],
  ])('are restored after "ip %s"', (change, reason) => {
    ip(change);
    expect(logOf(step('restore-twice'))).toMatchObject([
      { msg: 'routes restored', reason: expect.stringContaining(reason) },
    ]);
    expect(step('check')).toBe('');
  });

  test.each([
    ['link delete second', `no network interface has the MAC address ${NODE_MAC}`],
    ['rule add lookup main priority 10', 'traffic to port 7000 leaves by first from 10.20.40.37'],
    ['rule add prohibit priority 10', 'traffic to port 7000 has no route'],
  ])('cannot be restored after "ip %s": the cause is logged once and fails the check', (change, reason) => {
    ip(change);
    expect(logOf(step('restore-twice'))).toMatchObject([
      { level: 50, msg: 'routes cannot be restored', reason: expect.stringContaining(reason) },
    ]);
    expect(step('check')).toContain(reason);
  });
});
