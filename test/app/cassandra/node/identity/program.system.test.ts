/** Tests `cassandra-node identity` end to end, in a network namespace. */

import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  CreateNetworkInterfaceCommand,
  CreateSubnetCommand,
  CreateVpcCommand,
  DescribeNetworkInterfacesCommand,
  type EC2Client,
} from '@aws-sdk/client-ec2';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../../../tools/moto/moto.ts';
import { tempDir } from '../../../../support/temp-dir.ts';
import { ec2Of, runInstance, startMetadata, ZONE } from '../../../host/boot/rig.ts';
import { RING_NODE } from '../settings.ts';
import { openTunnel } from './tunnel.ts';
import { createTwoInterfaces, MACHINE_ADDRESS, NODE_ADDRESS, SUBNET, type TwoInterfaces } from './two-interfaces.ts';

const BOOT_MS_MAX = 60_000;
const SETTINGS: Readonly<Record<string, string>> = { ...RING_NODE, RING_NODE_ADDRESS: NODE_ADDRESS };
/** Network namespaces require root. CI runs as root, so it does not skip these tests. */
const isRoot = process.getuid?.() === 0 || process.env['CI'] === 'true';
if (!isRoot) process.stderr.write('NOT PROVEN: only root can route; run this file of tests as root\n');

(isRoot ? describe : describe.skip)('a Cassandra instance', () => {
  let moto: Moto;
  let ec2: EC2Client;
  let network: TwoInterfaces;
  let folder = '';
  let made: { readonly id: string; readonly macAddress: string };
  const cleanUps: (() => unknown)[] = [];

  beforeAll(async () => {
    folder = tempDir();
    moto = await startMoto();
    ec2 = ec2Of(moto);
    made = await createInterface();
    network = createTwoInterfaces(`picl-idp-boot-${process.pid}`);
    network.onMachine('ip', 'link', 'set', 'second', 'address', made.macAddress);
  }, MOTO_START_TIMEOUT_MS);
  afterAll(async () => {
    for (const cleanUp of cleanUps.reverse()) await cleanUp();
    network?.remove();
    ec2?.destroy();
    await moto?.stop();
  });

  async function createInterface() {
    const { Vpc } = await ec2.send(new CreateVpcCommand({ CidrBlock: '10.20.0.0/16' }));
    const { Subnet } = await ec2.send(
      new CreateSubnetCommand({ VpcId: Vpc?.VpcId, CidrBlock: SUBNET, AvailabilityZone: ZONE }),
    );
    const { NetworkInterface } = await ec2.send(
      new CreateNetworkInterfaceCommand({
        SubnetId: Subnet?.SubnetId,
        PrivateIpAddress: NODE_ADDRESS,
        TagSpecifications: [
          { ResourceType: 'network-interface', Tags: [{ Key: 'picl-idp:interface', Value: 'test/ring-1' }] },
        ],
      }),
    );
    const { NetworkInterfaceId: id, MacAddress: macAddress } = NetworkInterface ?? {};
    if (id === undefined || macAddress === undefined) throw new TypeError('moto answered without an interface');
    return { id, macAddress };
  }

  /** @returns the program's log lines. */
  async function boot(instanceId: string) {
    const metadata = await startMetadata({
      'instance-id': instanceId,
      'placement/availability-zone': ZONE,
      [`network/interfaces/macs/${made.macAddress}/subnet-ipv4-cidr-block`]: SUBNET,
    });
    cleanUps.push(() => metadata.close());
    const aws = await inside(moto.url);
    const told = await inside(metadata.url);
    const leads = { ...moto.environment, AWS_ENDPOINT_URL: aws, AWS_EC2_METADATA_SERVICE_ENDPOINT: told };
    const env = { PATH: process.env['PATH'], ...leads, ...SETTINGS };
    const commandLine = [...network.within, process.execPath];
    const [command = '', ...parameters] = commandLine;
    parameters.push('app/cassandra/node/main.ts', 'identity');
    return new Promise<{ code: number | string; stderr: string; log: Record<string, unknown>[] }>((resolve) => {
      execFile(command, parameters, { env }, (error, stdout, stderr) =>
        resolve({
          code: error?.code ?? 0,
          stderr,
          log: stdout
            .split('\n')
            .filter(Boolean)
            .map((line) => JSON.parse(line)),
        }),
      );
    });
  }

  async function inside(url: string): Promise<string> {
    const socket = join(folder, `tunnel-${cleanUps.length}`);
    const tunnel = await openTunnel({ within: network.within, url, socket });
    cleanUps.push(() => tunnel.close());
    return tunnel.url;
  }

  test(
    "attaches the interface and uses the node's address for internode traffic, at every boot",
    async () => {
      const instanceId = await runInstance(ec2);
      expect(await network.seenByPeer(7000)).toBe(MACHINE_ADDRESS);
      const steps = [
        expect.objectContaining({ msg: 'machine known', instanceId, zone: ZONE, ringNode: 'ring-1' }),
        expect.objectContaining({ msg: 'network interface attached', interfaceId: made.id, address: NODE_ADDRESS }),
        expect.objectContaining({ msg: 'link found', link: 'second' }),
        expect.objectContaining({ msg: 'address routed', subnet: SUBNET, gateway: '10.20.40.1' }),
      ];
      const first = await boot(instanceId);
      expect({ ...first, log: first.log.filter(({ reason }) => reason === undefined) }).toEqual({
        code: 0,
        stderr: '',
        log: steps,
      });
      expect(await network.seenByPeer(7000)).toBe(NODE_ADDRESS);
      const inRun = (path: string) => readFile(join(network.runFolder, path), 'utf8');
      expect(await inRun('systemd/network/00-picl-idp-cassandra.network')).toBe(
        `[Match]\nMACAddress=${made.macAddress}\n\n[Link]\nUnmanaged=yes\n`,
      );
      expect(JSON.parse(await inRun('picl-idp-ring-identity/route.json'))).toEqual({
        macAddress: made.macAddress,
        address: '10.20.40.20',
        subnet: '10.20.40.0/26',
        gateway: '10.20.40.1',
        storagePort: 7000,
      });
      expect(await boot(instanceId)).toEqual({ code: 0, stderr: '', log: steps });
      expect(await network.seenByPeer(7000)).toBe(NODE_ADDRESS);
      expect(await network.seenByPeer(443)).toBe(MACHINE_ADDRESS);
      const { NetworkInterfaces } = await ec2.send(
        new DescribeNetworkInterfacesCommand({ NetworkInterfaceIds: [made.id] }),
      );
      expect(NetworkInterfaces?.[0]?.Attachment).toMatchObject({ InstanceId: instanceId, DeviceIndex: 1 });
    },
    BOOT_MS_MAX,
  );
});
