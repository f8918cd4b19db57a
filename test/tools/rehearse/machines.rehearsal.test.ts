/**
 * Tests emulated instances with real systemd, a real image and moto, in a sandbox. Each test depends on the previous
 * ones.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { installMoto } from '../../../tools/moto/moto.ts';
import { eventually } from '../../../tools/waiting.ts';
import { RING_NODE } from '../../app/cassandra/node/settings.ts';
import { IMAGE_TIMEOUT_MS, serviceImage, startSmallSandbox } from './support/sandbox-client.ts';
import type { SmallSandbox } from './support/small-sandbox.ts';
import { INTERFACE_TAG, TARGETS } from './support/small-stack.ts';

/** Allows for a busy host. On an idle host, the whole file takes a minute. */
const WAIT_TIMEOUT_MS = 180_000;
const KEEPER = 'keeper-1.us-east-1';

const folder = mkdtempSync(join(tmpdir(), 'picl-idp-machines-'));
let sandbox: SmallSandbox;

beforeAll(async () => {
  await installMoto();
  sandbox = startSmallSandbox({ image: await serviceImage(), folder });
  await expectEventually(names, ['keeper-1.us-east-1', 'service-1.us-east-1', 'service-2.us-east-1']);
}, IMAGE_TIMEOUT_MS);
afterAll(async () => {
  await sandbox.close();
  rmSync(folder, { recursive: true, force: true });
}, WAIT_TIMEOUT_MS);

function expectEventually(read: () => Promise<unknown>, wanted: unknown): Promise<void> {
  const options = { timeoutMs: WAIT_TIMEOUT_MS - 5000, intervalMs: 200 };
  return eventually(async () => expect(await read()).toEqual(wanted), options);
}

async function names(): Promise<readonly string[]> {
  return (await sandbox.running()).map(({ name }) => name).sort();
}

async function addressesOf(name: string): Promise<readonly string[] | undefined> {
  return (await sandbox.running()).find((one) => one.name === name)?.addresses;
}

const mounted = () => sandbox.run(KEEPER, 'findmnt --noheadings --output SOURCE,FSTYPE /var/lib/picl-idp');

test(
  'an instance runs its user data once and starts all units',
  async () => {
    await expectEventually(() => sandbox.run('service-1.us-east-1', 'systemctl is-system-running'), 'running');
    await sandbox.stop('service-1.us-east-1');
    expect(await names()).not.toContain('service-1.us-east-1');
    await sandbox.start('service-1.us-east-1');
    await expectEventually(
      () => sandbox.run('service-1.us-east-1', 'systemctl is-system-running; cat /var/lib/times'),
      'running\nran',
    );
  },
  WAIT_TIMEOUT_MS,
);

test(
  "an instance has an EC2 host name, its type's memory size and the rehearsal's CA",
  async () => {
    const [address = ''] = (await addressesOf('service-1.us-east-1')) ?? [];
    const command =
      'hostname; systemd-run --unit=picl-idp-look --quiet --pipe --wait --property=ProtectProc=invisible free --mebi';
    const output = await sandbox.run(
      'service-1.us-east-1',
      `${command}; openssl verify /usr/local/share/ca-certificates/rehearsal.crt`,
    );
    expect(output.split('\n')[0]).toBe(`ip-${address.replaceAll('.', '-')}`);
    expect(output).toMatch(/^Mem: +2048 /m);
    expect(output).toContain('rehearsal.crt: OK');
  },
  WAIT_TIMEOUT_MS,
);

test(
  'a running instance formats and mounts an attached volume',
  async () => {
    await expectEventually(mounted, '/dev/nvme1n1 xfs');
    await sandbox.run(KEEPER, 'echo kept > /var/lib/picl-idp/file');
  },
  WAIT_TIMEOUT_MS,
);

test(
  "a killed instance is replaced, and the replacement sees the volume's data",
  async () => {
    const [before] = (await sandbox.running()).filter(({ name }) => name === KEEPER);
    await sandbox.kill(KEEPER);
    await expectEventually(mounted, '/dev/nvme1n1 xfs');
    expect(await sandbox.run(KEEPER, 'cat /var/lib/picl-idp/file')).toBe('kept');
    const [after] = (await sandbox.running()).filter(({ name }) => name === KEEPER);
    expect(after?.instanceId).not.toBe(before?.instanceId);
  },
  WAIT_TIMEOUT_MS,
);

test(
  'an instance that powers off is replaced in the subnet with the fewest instances',
  async () => {
    const [address = ''] = (await addressesOf('service-2.us-east-1')) ?? [];
    expect(address).toMatch(/^10\.40\.9\./);
    await sandbox.run('service-2.us-east-1', 'systemctl poweroff');
    await expectEventually(names, [KEEPER, 'service-1.us-east-1', 'service-3.us-east-1']);
    expect((await addressesOf('service-3.us-east-1'))?.[0]).toMatch(/^10\.40\.9\./);
  },
  WAIT_TIMEOUT_MS,
);

test(
  'an instance that fails its load balancer health check is replaced',
  async () => {
    const [machine] = (await sandbox.running()).filter(({ name }) => name === 'service-3.us-east-1');
    const response = await sandbox.call('elbv2', 'DescribeTargetGroups', { Names: [TARGETS] });
    const [targets] = (response as { TargetGroups: { TargetGroupArn: string }[] }).TargetGroups;
    const target = { targetGroupArn: targets?.TargetGroupArn ?? '', targetId: machine?.instanceId ?? '', port: 8080 };
    await sandbox.setHealth([{ ...target, state: 'unhealthy' }]);
    await expectEventually(names, [KEEPER, 'service-1.us-east-1', 'service-2.us-east-1']);
  },
  WAIT_TIMEOUT_MS,
);

test(
  'an attached interface keeps its MAC address and can move to the replacement instance',
  async () => {
    const Filters = [{ Name: 'tag:picl-idp:interface', Values: [INTERFACE_TAG] }];
    const describe = async () => {
      const response = await sandbox.call('ec2', 'DescribeNetworkInterfaces', { Filters });
      return (response as { NetworkInterfaces: { NetworkInterfaceId: string; MacAddress: string; Status: string }[] })
        .NetworkInterfaces[0];
    };
    const { NetworkInterfaceId, MacAddress } = (await describe()) ?? {};
    const attach = async () => {
      const [machine] = (await sandbox.running()).filter(({ name }) => name === KEEPER);
      const parameters = { NetworkInterfaceId, InstanceId: machine?.instanceId, DeviceIndex: 1 };
      await sandbox.call('ec2', 'AttachNetworkInterface', parameters);
      await expectEventually(() => sandbox.run(KEEPER, 'cat /sys/class/net/ens6/address'), MacAddress);
    };
    await attach();
    await sandbox.kill(KEEPER);
    await expectEventually(async () => (await describe())?.Status, 'available');
    await expectEventually(async () => (await names()).includes(KEEPER), true);
    await attach();
  },
  WAIT_TIMEOUT_MS,
);

test(
  "a Cassandra node's units route its attached interface, and restore the routes after the interface is reconfigured",
  async () => {
    await expectEventually(mounted, '/dev/nvme1n1 xfs');
    const own = { RING_NODE_ADDRESS: '10.40.8.20', RING_NODE_INTERFACE_TAG: `picl-idp:interface=${INTERFACE_TAG}` };
    const settings = Object.entries({ ...RING_NODE, ...own }).map(([name, value]) => `${name}=${value}`);
    await sandbox.run(KEEPER, `printf '%s\\n' ${settings.join(' ')} >/etc/picl-idp/ring-node.env`);
    await sandbox.run(KEEPER, 'systemctl start --no-block picl-idp-ring-identity.service');
    await expectEventually(() => sandbox.run(KEEPER, 'systemctl is-active picl-idp-ring-routes.service'), 'active');
    const asCassandra = 'setpriv --reuid cassandra --clear-groups --regid cassandra';
    const readable = '/run/systemd/network/00-picl-idp-cassandra.network /run/picl-idp-ring-identity/route.json';
    expect(await sandbox.run(KEEPER, `${asCassandra} cat ${readable}`)).toMatch(/Unmanaged=yes\n.*"10\.40\.8\.20"/);

    expect(await sandbox.run(KEEPER, '/usr/local/sbin/rehearsal-hotplug')).toBe('');
    await expectEventually(
      () => sandbox.run(KEEPER, "grep -rho 'routes restored' /var/log/picl-idp/ring-routes | uniq"),
      'routes restored',
    );
    expect(await sandbox.run(KEEPER, `${asCassandra} ip route get 10.41.8.20 ipproto tcp dport 7000`)).toContain(
      'dev ens6 table 1000 src 10.40.8.20',
    );
  },
  WAIT_TIMEOUT_MS,
);

test(
  'a command on an instance is killed at its timeout',
  async () => {
    expect(await sandbox.run('service-1.us-east-1', 'echo begun; sleep 1000')).toBe('begun\ntimed out after 30 s');
  },
  WAIT_TIMEOUT_MS,
);
