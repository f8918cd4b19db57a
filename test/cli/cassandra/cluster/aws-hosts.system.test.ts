/** Tests managing Cassandra instances and volumes against moto. Its SSM accepts commands but does not run them. */

import { setTimeout as sleep } from 'node:timers/promises';
import {
  AutoScalingClient,
  CreateAutoScalingGroupCommand,
  DescribeAutoScalingGroupsCommand,
  UpdateAutoScalingGroupCommand,
} from '@aws-sdk/client-auto-scaling';
import {
  AttachVolumeCommand,
  CreateLaunchTemplateCommand,
  CreateLaunchTemplateVersionCommand,
  CreateSnapshotCommand,
  CreateTagsCommand,
  CreateVolumeCommand,
  DescribeVolumesCommand,
  EC2Client,
  ModifyLaunchTemplateCommand,
  ModifyVolumeCommand,
  type RequestLaunchTemplateData,
} from '@aws-sdk/client-ec2';
import {
  CreateAliasCommand,
  CreateKeyCommand,
  DisableKeyCommand,
  EnableKeyCommand,
  KMSClient,
} from '@aws-sdk/client-kms';
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { ListCommandsCommand, SSMClient } from '@aws-sdk/client-ssm';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Clock } from '../../../../app/platform/concurrency/waiting.ts';
import { explain } from '../../../../app/platform/text/explain.ts';
import { openAwsHosts } from '../../../../cli/cassandra/cluster/aws-hosts.ts';
import { environmentTarget } from '../../../../cli/cassandra/cluster/environment-target.ts';
import type { ClusterTarget } from '../../../../cli/cassandra/cluster/target.ts';
import { ringKeyAlias } from '../../../../lib/model/names.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../../tools/moto/moto.ts';
import { smallEnvironment } from '../../../support/cli/environment.ts';

const TEST = smallEnvironment('test');
const REGION = 'us-east-1';
const OTHER = 'us-west-2';
const WITNESS = 'us-east-2';
const GROUP = 'as-cloudformation-calls-it';
const MS_MAX = 60_000;
const OPERATOR = { username: 'operator', password: 'ab12', authorityPem: '-----BEGIN CERTIFICATE-----\n' };

/** The expected command line of the sidecar. */
const PROGRAM =
  '/opt/picl-idp/node/bin/node --env-file=/etc/picl-idp/ring-node.env /opt/picl-idp/release/cassandra-node.js';

const LAUNCH: RequestLaunchTemplateData = { ImageId: 'ami-00000000000000001', InstanceType: 'm7g.large' };

let moto: Moto;
let autoScaling: AutoScalingClient;
let target: ClusterTarget;
let kms: KMSClient;
let KeyId: string | undefined;

beforeAll(async () => {
  moto = await startMoto({ accountId: TEST.account });
  Object.assign(process.env, moto.environment);
  autoScaling = new AutoScalingClient({ region: REGION });
  await createGroup('test ring-1', GROUP);
  await createGroup('prod ring-1', 'of-another-environment');
  kms = new KMSClient({ region: REGION });
  KeyId = (await kms.send(new CreateKeyCommand({}))).KeyMetadata?.KeyId;
  await kms.send(new CreateAliasCommand({ AliasName: ringKeyAlias(TEST), TargetKeyId: KeyId }));
  const secrets = new SecretsManagerClient({ region: REGION });
  const secret = { Name: 'picl-idp/test/ring-role/operator', SecretString: JSON.stringify(OPERATOR) };
  await secrets.send(new CreateSecretCommand({ ...secret, AddReplicaRegions: [{ Region: OTHER }] }));
  target = await environmentTarget(TEST, { contact: undefined });
}, MOTO_START_TIMEOUT_MS);
afterAll(() => moto?.stop());

/** Advances only by sleeping, and sleeps for a twentieth of the time. */
function fastClock(): Clock {
  let now = 0;
  return {
    now: () => now,
    sleep: (milliseconds) => {
      now += milliseconds;
      return sleep(milliseconds / 20);
    },
  };
}

async function ownVolumes(tag = 'picl-idp:volume') {
  const Filters = [{ Name: `tag:${tag}`, Values: ['test/ring-1'] }];
  return (await new EC2Client({ region: REGION }).send(new DescribeVolumesCommand({ Filters }))).Volumes ?? [];
}

/** Takes a snapshot of ring-1's volume with the volume's tags, as AWS Backup does. */
async function takeSnapshot(): Promise<string | undefined> {
  const [{ VolumeId, Tags } = {}] = await ownVolumes();
  const create = new CreateSnapshotCommand({ VolumeId, TagSpecifications: [{ ResourceType: 'snapshot', Tags }] });
  return (await new EC2Client({ region: REGION }).send(create)).SnapshotId;
}

/** Creates a node's Auto Scaling group as a deployment does: empty, with its Name tag. */
async function createGroup(tag: string, name: string): Promise<void> {
  const create = new CreateLaunchTemplateCommand({ LaunchTemplateName: name, LaunchTemplateData: LAUNCH });
  await new EC2Client({ region: REGION }).send(create);
  const group = new CreateAutoScalingGroupCommand({
    AutoScalingGroupName: name,
    LaunchTemplate: { LaunchTemplateName: name, Version: '1' },
    MinSize: 0,
    MaxSize: 1,
    AvailabilityZones: [`${REGION}a`],
    Tags: [{ Key: 'Name', Value: tag, PropagateAtLaunch: false }],
  });
  await autoScaling.send(group);
}

const nodeOf = (name: string) => {
  const node = target.plan.nodes.find((one) => one.name === name);
  if (node === undefined) throw new Error(`the plan has no ${name}`);
  return node;
};

async function desiredCapacities(): Promise<Readonly<Record<string, number | undefined>>> {
  const { AutoScalingGroups: groups = [] } = await autoScaling.send(new DescribeAutoScalingGroupsCommand({}));
  return Object.fromEntries(groups.map((group) => [group.AutoScalingGroupName, group.DesiredCapacity]));
}

describe('the cluster target', () => {
  test('defaults to the load balancer, and requires its certificate name from any contact', async () => {
    const certificateName = 'ring.internal.idp.example.org';
    expect(target.contact).toMatchObject({ host: certificateName, port: 9042, certificateName, dataCentre: REGION });
    const contact = { host: '127.0.0.1', port: Number(new URL(moto.url).port) };
    const forwarded = await environmentTarget(TEST, { contact });
    expect(forwarded.contact).toEqual({ ...contact, certificateName, beforeConnect: expect.any(Function) });
  });

  test("reads a role's secret, using a replica if the primary region is lost", async () => {
    expect(await target.login('operator')).toEqual(OPERATOR);
    const away = await environmentTarget(TEST, { contact: undefined, lostRegion: REGION });
    expect(await away.login('operator')).toEqual(OPERATOR);
    await expect(target.login('dbwriter')).rejects.toThrow(
      'secret picl-idp/test/ring-role/dbwriter in us-east-1 cannot be read',
    );
  });
});

describe('a node', () => {
  test(
    'is started once by its Auto Scaling group, and receives commands over SSM',
    async () => {
      const hosts = target.openHosts();
      await expect(hosts.runCommand(nodeOf('ring-1'), 'status')).rejects.toThrow('it has no instance yet');
      expect(await desiredCapacities()).toEqual({ [GROUP]: 0, 'of-another-environment': 0 });
      await hosts.startInstance(nodeOf('ring-1'));
      await hosts.startInstance(nodeOf('ring-1'));
      expect(await desiredCapacities()).toEqual({ [GROUP]: 1, 'of-another-environment': 0 });
      // Moto returns empty output.
      await expect(hosts.runCommand(nodeOf('ring-1'), 'status')).rejects.toThrow(
        'the instance returned invalid JSON: ""',
      );
      const look = hosts.runCommand(nodeOf('ring-1'), 'repair-look', { number: 3 });
      await expect(look).rejects.toThrow('the instance returned invalid JSON: ""');
      const { Commands: commands = [] } = await new SSMClient({ region: REGION }).send(new ListCommandsCommand({}));
      expect(commands.map(({ DocumentName: document, Parameters: parameters }) => ({ document, parameters }))).toEqual([
        { document: 'AWS-RunShellScript', parameters: { commands: [`${PROGRAM} status`], executionTimeout: ['30'] } },
        {
          document: 'AWS-RunShellScript',
          parameters: { commands: [`${PROGRAM} repair-look '{"number":3}'`], executionTimeout: ['30'] },
        },
      ]);
    },
    MS_MAX,
  );

  test(
    'with an outdated launch template is detected and gets a new instance',
    async () => {
      const hosts = target.openHosts();
      await hosts.startInstance(nodeOf('ring-1'));
      const former = await hosts.describeInstance(nodeOf('ring-1'));
      expect(former).toEqual({ id: expect.stringMatching(/^i-/), isCurrent: true });
      const version = { LaunchTemplateName: GROUP, LaunchTemplateData: LAUNCH };
      const ec2 = new EC2Client({ region: REGION });
      await ec2.send(new CreateLaunchTemplateVersionCommand(version));
      // Moto always launches the template's default version.
      await ec2.send(new ModifyLaunchTemplateCommand({ LaunchTemplateName: GROUP, DefaultVersion: '2' }));
      const LaunchTemplate = { LaunchTemplateName: GROUP, Version: '2' };
      await autoScaling.send(new UpdateAutoScalingGroupCommand({ AutoScalingGroupName: GROUP, LaunchTemplate }));
      expect(await hosts.describeInstance(nodeOf('ring-1'))).toEqual({ ...former, isCurrent: false });
      await hosts.replaceInstance(nodeOf('ring-1'));
      const next = await hosts.describeInstance(nodeOf('ring-1'));
      expect(next.isCurrent).toBe(true);
      expect(next.id).not.toBe(former.id);
    },
    MS_MAX,
  );

  test(
    'gets exactly one matching replacement volume and a new instance',
    async () => {
      const ec2 = new EC2Client({ region: REGION });
      const tags = { 'picl-idp:volume': 'test/ring-1', 'picl-idp:ring-node': 'ring-1', 'picl-idp:backup': 'test/ring' };
      const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
      const TagSpecifications = [{ ResourceType: 'volume' as const, Tags }];
      const AvailabilityZone = `${REGION}a`;
      const { VolumeId: lost = '' } = await ec2.send(
        new CreateVolumeCommand({ AvailabilityZone, Size: 10, TagSpecifications }),
      );
      const hosts = target.openHosts();
      const { id: InstanceId } = await hosts.describeInstance(nodeOf('ring-1'));
      await ec2.send(new AttachVolumeCommand({ VolumeId: lost, InstanceId, Device: '/dev/sdf' }));
      await hosts.newVolume(nodeOf('ring-1'));
      // Simulate a rerun before an instance has attached the new volume.
      await hosts.newVolume(nodeOf('ring-1'));
      const ofNode = [{ Name: 'tag:picl-idp:ring-node', Values: ['ring-1'] }];
      const { Volumes: volumes = [] } = await ec2.send(new DescribeVolumesCommand({ Filters: ofNode }));
      const found = volumes.map(({ VolumeId, Size, AvailabilityZone: zone, Encrypted, Tags: own = [] }) => ({
        isLost: VolumeId === lost,
        Size,
        zone,
        Encrypted,
        tags: Object.fromEntries(own.map(({ Key, Value }) => [Key, Value])),
      }));
      expect(found).toHaveLength(2);
      const { 'picl-idp:volume': tag, 'picl-idp:backup': _, ...others } = tags;
      expect(found).toContainEqual(
        expect.objectContaining({ isLost: true, tags: { ...others, 'picl-idp:former-volume': tag } }),
      );
      expect(found).toContainEqual({
        isLost: false,
        Size: 200,
        zone: AvailabilityZone,
        Encrypted: true,
        tags: { ...tags, Name: 'test ring-1' },
      });
      expect((await hosts.describeInstance(nodeOf('ring-1'))).id).not.toBe(InstanceId);
    },
    MS_MAX,
  );

  test(
    'gets a volume from its snapshot, even if an empty one is waiting',
    async () => {
      const SnapshotId = await takeSnapshot();
      const backups = await target.readBackups();
      expect([...backups].filter(([, found]) => found.length > 0)).toEqual([
        ['ring-1', [{ id: SnapshotId, at: expect.any(Number) }]],
      ]);
      await target.openHosts().newVolume(nodeOf('ring-1'), SnapshotId);
      expect(await ownVolumes()).toMatchObject([{ SnapshotId }]);
    },
    MS_MAX,
  );

  test(
    'keeps its volume if CreateVolume fails, and never gets a smaller one',
    async () => {
      const ec2 = new EC2Client({ region: REGION });
      const [before] = await ownVolumes();
      await ec2.send(new ModifyVolumeCommand({ VolumeId: before?.VolumeId, Size: 300 }));
      const hosts = target.openHosts();
      await expect(hosts.newVolume(nodeOf('ring-1'), 'snap-00000000')).rejects.toThrow(
        'cannot create a volume for ring-1',
      );
      expect(await ownVolumes()).toMatchObject([{ VolumeId: before?.VolumeId }]);
      await hosts.newVolume(nodeOf('ring-1'));
      expect(await ownVolumes()).toMatchObject([
        { Size: 300, VolumeId: expect.not.stringMatching(`${before?.VolumeId}`) },
      ]);
    },
    MS_MAX,
  );

  test(
    'keeps running on its volume when CreateVolume succeeds and then fails on the KMS key',
    async () => {
      const hosts = openAwsHosts(TEST, fastClock());
      const volumes = await ownVolumes();
      const instance = await hosts.describeInstance(nodeOf('ring-1'));
      const SnapshotId = await takeSnapshot();
      await kms.send(new DisableKeyCommand({ KeyId }));
      const error = await hosts.newVolume(nodeOf('ring-1'), SnapshotId).catch(explain);
      await kms.send(new EnableKeyCommand({ KeyId }));
      expect(error).toMatch(
        /^cannot create a volume for ring-1 .*: EC2 accepted the request, but vol-\w+ does not exist\./,
      );
      expect(error).toContain(ringKeyAlias(TEST));
      expect(await ownVolumes()).toEqual(volumes);
      expect(await hosts.describeInstance(nodeOf('ring-1'))).toEqual(instance);
    },
    MS_MAX,
  );

  test(
    'keeps running while its next volume is prepared, and then gets that volume',
    async () => {
      const hosts = openAwsHosts(TEST, fastClock());
      const volumes = await ownVolumes();
      const instance = await hosts.describeInstance(nodeOf('ring-1'));
      const SnapshotId = await takeSnapshot();
      await hosts.prepareVolume?.(nodeOf('ring-1'), SnapshotId);
      await hosts.prepareVolume?.(nodeOf('ring-1'), SnapshotId);
      const prepared = await ownVolumes('picl-idp:next-volume');
      expect(prepared).toMatchObject([{ State: 'available', SnapshotId }]);
      expect(prepared[0]?.Tags?.map(({ Key }) => Key)).not.toContain('picl-idp:backup');
      expect(await ownVolumes()).toEqual(volumes);
      expect(await hosts.describeInstance(nodeOf('ring-1'))).toEqual(instance);
      await hosts.newVolume(nodeOf('ring-1'), SnapshotId);
      expect(await ownVolumes()).toMatchObject([{ VolumeId: prepared[0]?.VolumeId }]);
      expect(await ownVolumes('picl-idp:next-volume')).toEqual([]);
    },
    MS_MAX,
  );

  test(
    'has a copied snapshot listed by the time in its tag, which must be a time before the copy was made',
    async () => {
      const id = (await takeSnapshot()) ?? '';
      const tag = (Value: string) =>
        new EC2Client({ region: REGION }).send(
          new CreateTagsCommand({ Resources: [id], Tags: [{ Key: 'picl-idp:backup-time', Value }] }),
        );
      for (const wrong of ['last night', '2020-12-24', '2020-12-24T09:12:07', '2999-12-24T09:12:07Z']) {
        await tag(wrong);
        await expect(target.readBackups()).rejects.toThrow(
          `tag picl-idp:backup-time of ${id} in us-east-1: got "${wrong}", allowed: `,
        );
      }
      await tag('2020-12-24T09:12:07Z');
      expect((await target.readBackups()).get('ring-1')).toContainEqual({ id, at: Date.UTC(2020, 11, 24, 9, 12, 7) });
    },
    MS_MAX,
  );

  test(
    'has no instance and no assigned volume after removal',
    async () => {
      const hosts = target.openHosts();
      await hosts.retire(nodeOf('ring-1'));
      await expect(hosts.describeInstance(nodeOf('ring-1'))).rejects.toThrow('it has no instance');
      expect(await ownVolumes()).toEqual([]);
    },
    MS_MAX,
  );

  test('that was never deployed fails with the name of the stack to deploy', async () => {
    await expect(target.openHosts().startInstance(nodeOf('ring-7'))).rejects.toThrow(
      `${WITNESS} has no Auto Scaling group of ring-7: npx cdk deploy test-${WITNESS}-data`,
    );
  });
});
