/**
 * Tests each Cassandra node's resources: stable identity, no replacement by deploys, and least-privilege permissions.
 */

import { describe, expect, test } from '@jest/globals';
import { readCassandraNodeConfig } from '../../../app/cassandra/node/config.ts';
import { type AssembledStack, tagOf } from '../../../cli/topology/assembly.ts';
import { LOADTEST, PROD, type Resource, resourcesIn } from '../../support/construct-stack.ts';
import { access, type Caller, policiesIn } from '../../support/iam.ts';
import { OTHER_RELEASE, sharedStacks, sharedTopology, stackNamed } from '../../support/topology/assembly.ts';
import { roleOf } from '../../support/topology/calls.ts';

const NODE_PART = /^RingRing(\d+)/;
const REGIONS = [PROD, LOADTEST].flatMap((environment) => {
  const topology = sharedTopology(environment.name);
  const iam = policiesIn(topology.stacks);
  return environment.regions.map((region) => {
    const stack = stackNamed(`${environment.name}-${region.name}-data`, topology.stacks);
    return { environment, region: region.name, stack, topology, iam };
  });
});

interface RingNode {
  readonly name: string;
  readonly stack: AssembledStack;
  readonly part: (type: string) => Resource;
  readonly files: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly role: Caller;
  /** Renders a template value as it appears in role statements. */
  readonly inRoles: (value: Readonly<Record<string, string | string[]>>) => string;
}

const ALL_NODES = REGIONS.flatMap(({ environment, region, stack, topology, iam }) =>
  topology.machines
    .filter((machines) => machines.stack.name === stack.name)
    .map((machines) => {
      const number = NODE_PART.exec(machines.id)?.[1];
      const node: RingNode = {
        name: `ring-${number}`,
        stack,
        part: (type) => {
          const found = resourcesIn(stack, type).filter(({ id }) => NODE_PART.exec(id)?.[1] === number);
          const [only] = found;
          if (only === undefined || found.length > 1) throw new Error(`ring-${number} has ${found.length} of ${type}`);
          return only;
        },
        files: machines.userData.files,
        role: iam.callerOf(roleOf(topology, machines)),
        inRoles: (value) => iam.textOf(value, stack),
      };
      return { label: `${environment.name} ${node.name}`, environment, region, node };
    }),
);

/** Returns the node's `ring-node.env` settings. */
const settingsOf = ({ files }: RingNode) => files['ring-node'] ?? {};

describe('every configured Cassandra node', () => {
  test('is created in its region', () => {
    expect(ALL_NODES.map(({ label, region }) => `${label} ${region}`)).toEqual([
      'prod ring-1 us-east-1',
      'prod ring-2 us-east-1',
      'prod ring-3 us-east-1',
      'prod ring-4 us-west-2',
      'prod ring-5 us-west-2',
      'prod ring-6 us-west-2',
      'prod ring-7 us-east-2',
      'loadtest ring-1 us-east-1',
      'loadtest ring-2 us-east-1',
      'loadtest ring-3 us-east-1',
      'loadtest ring-4 us-west-2',
      'loadtest ring-5 us-west-2',
      'loadtest ring-6 us-west-2',
    ]);
  });

  test.each(ALL_NODES)('$label uses its configured address in its interface, DNS record and settings', (place) => {
    const planned = place.environment.regions
      .flatMap(({ ringNodes }) => ringNodes)
      .find(({ name }) => name === place.node.name);
    const { part } = place.node;
    expect(part('AWS::EC2::NetworkInterface').Properties.PrivateIpAddress).toBe(planned?.address);
    expect(part('AWS::Route53::RecordSet').Properties.ResourceRecords).toEqual([planned?.address]);
    expect(settingsOf(place.node)['RING_NODE_ADDRESS']).toBe(planned?.address);
  });

  test.each(ALL_NODES)('$label has tags that match only its own interface and volume', ({ node }) => {
    const interfaceTag = settingsOf(node)['RING_NODE_INTERFACE_TAG'] ?? '';
    const volumeTag = node.files['attach']?.['ATTACH_VOLUME_TAG'] ?? '';
    expect(resourcesWithTag(node.stack, interfaceTag)).toEqual([node.part('AWS::EC2::NetworkInterface').id]);
    expect(resourcesWithTag(node.stack, volumeTag)).toEqual([node.part('AWS::EC2::Volume').id]);
  });

  test.each(ALL_NODES)(
    '$label has a group of at most one instance, which deploys never scale or refresh',
    ({ node }) => {
      const { Properties, UpdatePolicy } = node.part('AWS::AutoScaling::AutoScalingGroup');
      expect([Properties.MinSize, Properties.MaxSize]).toEqual(['0', '1']);
      expect(Properties).not.toHaveProperty('DesiredCapacity');
      expect(UpdatePolicy).toBeUndefined();
      expect(Properties.HealthCheckType).toBe('EC2');
      expect(Properties.VPCZoneIdentifier).toHaveLength(1);
      expect(Properties).not.toHaveProperty('TargetGroupARNs');
    },
  );

  test.each(ALL_NODES)('$label depends on its interface and its volume', ({ node }) => {
    const { DependsOn } = node.part('AWS::AutoScaling::AutoScalingGroup');
    expect(DependsOn).toContain(node.part('AWS::EC2::NetworkInterface').id);
    expect(DependsOn).toContain(node.part('AWS::EC2::Volume').id);
  });

  test.each(ALL_NODES)('$label has its volume, its interface and its group in one zone', ({ node }) => {
    const volumeZone = node.part('AWS::EC2::Volume').Properties.AvailabilityZone;
    const subnet = node.part('AWS::EC2::NetworkInterface').Properties.SubnetId;
    expect(node.part('AWS::AutoScaling::AutoScalingGroup').Properties.VPCZoneIdentifier).toEqual([subnet]);
    const slot = ['a', 'b', 'c'].indexOf(volumeZone.at(-1));
    expect(JSON.stringify(subnet)).toContain(`NetworkringSlot${slot}`);
  });

  test.each(ALL_NODES)('$label has valid settings', ({ node }) => {
    expect(readCassandraNodeConfig(settingsOf(node)).RING_NODE_NAME).toBe(node.name);
  });

  test.each(ALL_NODES)('$label encrypts both volumes with the Cassandra KMS key', ({ node }) => {
    const [key] = resourcesIn(node.stack, 'AWS::KMS::Key');
    const arn = { 'Fn::GetAtt': [key?.id, 'Arn'] };
    const [root] = node.part('AWS::EC2::LaunchTemplate').Properties.LaunchTemplateData.BlockDeviceMappings;
    expect(root.Ebs).toMatchObject({ Encrypted: true, KmsKeyId: arn });
    expect(node.part('AWS::EC2::Volume').Properties).toMatchObject({ Encrypted: true, KmsKeyId: arn });
  });
});

describe('the Cassandra settings', () => {
  const settings = (environment: typeof PROD) =>
    ALL_NODES.filter((place) => place.environment === environment).map(({ node }) => settingsOf(node));

  test('list the same seeds on every node: one per serving zone, excluding the witness', () => {
    expect(new Set(settings(PROD).map(({ RING_NODE_SEEDS }) => RING_NODE_SEEDS))).toEqual(
      new Set(['10.20.40.20,10.20.41.20,10.20.42.20,10.21.40.20,10.21.41.20,10.21.42.20']),
    );
    const seeds = settings(PROD)[0]?.['RING_NODE_SEEDS']?.split(',') ?? [];
    const racks = settings(PROD)
      .filter(({ RING_NODE_ADDRESS = '' }) => seeds.includes(RING_NODE_ADDRESS))
      .map(({ RING_NODE_RACK }) => RING_NODE_RACK);
    expect(racks).toEqual(['use1-az1', 'use1-az2', 'use1-az4', 'usw2-az1', 'usw2-az2', 'usw2-az3']);
  });

  test('give each environment a distinct cluster name', () => {
    const clusters = [PROD, LOADTEST].map((one) => settings(one).map(({ RING_NODE_CLUSTER }) => RING_NODE_CLUSTER));
    expect(clusters.map((names) => [...new Set(names)])).toEqual([['picl-idp-prod'], ['picl-idp-loadtest']]);
  });

  test('give the witness one replica of claims, and other data centers three replicas of all data', () => {
    expect(
      settings(PROD).map(
        (one) => `${one['RING_NODE_DATA_CENTRE']} ${one['RING_NODE_HOLDS']} ${one['RING_NODE_REPLICATION_FACTOR']}`,
      ),
    ).toEqual([
      ...Array(3).fill('us-east-1 everything 3'),
      ...Array(3).fill('us-west-2 everything 3'),
      'us-east-2 claims 1',
    ]);
  });
});

describe('Cassandra node permissions', () => {
  test.each(ALL_NODES)(
    '$label can attach its volume and interface to its own instance',
    ({ environment, region, node }) => {
      for (const { action, id, kind } of attachments(node)) {
        const resource = `arn:aws:ec2:${region}:${environment.account}:${kind}/${id}`;
        const volumeTags = { 'picl-idp:volume': machineTag(node) };
        expect(access(node.role, action, resource, { tags: volumeTags })).toBe('allowed');
        const instance = instanceArn(environment.account, region);
        const instanceTags = { 'picl-idp:machine': machineTag(node) };
        expect(access(node.role, action, instance, { tags: instanceTags })).toBe('allowed');
      }
    },
  );

  test.each(ALL_NODES)("$label cannot attach another node's resources, or attach to another instance", (place) => {
    const { environment, region, node } = place;
    const { role } = node;
    const instance = instanceArn(environment.account, region);
    const others = ALL_NODES.map((other) => other.node).filter(
      ({ stack, name }) => stack === node.stack && name !== node.name,
    );
    expect(others).toHaveLength(node.name === 'ring-7' ? 0 : 2);
    for (const other of others) {
      for (const { action, id, kind } of attachments(other)) {
        const resource = `arn:aws:ec2:${region}:${environment.account}:${kind}/${id}`;
        const volumeTags = { 'picl-idp:volume': machineTag(other) };
        expect(access(role, action, resource, { tags: volumeTags })).toBe('not allowed by identity');
        const instanceTags = { 'picl-idp:machine': machineTag(other) };
        expect(access(role, action, instance, { tags: instanceTags })).toBe('not allowed by identity');
      }
    }
    expect(access(role, 'ec2:AttachVolume', instance, { tags: {} })).toBe('not allowed by identity');
  });

  test.each(ALL_NODES)(
    "$label can read its own secret, but not other nodes' or services' secrets",
    ({ environment, region, node }) => {
      const arn = (name: string) =>
        `arn:aws:secretsmanager:${region}:${environment.account}:secret:picl-idp/${environment.name}/${name}-AbCdEf`;
      const reads = (name: string) => access(node.role, 'secretsmanager:GetSecretValue', arn(name)) === 'allowed';
      expect(reads(`ring-node/${node.name}`)).toBe(true);
      const others = ALL_NODES.map((other) => other.node.name).filter((name) => name !== node.name);
      const forbidden = [...others.map((name) => `ring-node/${name}`), 'ring-authority/nodes', 'ring-role/operator'];
      expect([...forbidden, 'sealing-keyring', 'idp-key-set'].filter(reads)).toEqual([]);
    },
  );

  test.each(ALL_NODES)('$label can use the KMS key only through EC2', ({ region, node }) => {
    const [key] = resourcesIn(node.stack, 'AWS::KMS::Key');
    const resource = node.inRoles({ 'Fn::GetAtt': [key?.id ?? '', 'Arn'] });
    const throughEc2 = { 'kms:ViaService': `ec2.${region}.amazonaws.com`, 'kms:GrantIsForAWSResource': 'true' };
    const grant = (context: Record<string, string | undefined>) =>
      access(node.role, 'kms:CreateGrant', resource, { context });
    expect(grant(throughEc2)).toBe('allowed');
    expect(grant({ ...throughEc2, 'kms:GrantIsForAWSResource': undefined })).toBe('not allowed by identity');
    expect(grant({ ...throughEc2, 'kms:ViaService': undefined })).toBe('not allowed by identity');
    expect(access(node.role, 'kms:Decrypt', resource, { context: throughEc2 })).toBe('not allowed by identity');
  });
});

describe('retention', () => {
  const STATEFUL_TYPES = [
    'AWS::EC2::Volume',
    'AWS::EC2::NetworkInterface',
    'AWS::KMS::Key',
    'AWS::Backup::BackupVault',
  ];
  const policies = (environment: typeof PROD) =>
    REGIONS.filter((one) => one.environment === environment).flatMap(({ stack }) =>
      STATEFUL_TYPES.flatMap((type) => resourcesIn(stack, type)).map(({ DeletionPolicy }) => DeletionPolicy),
    );

  test('prod retains 7 volumes, 7 interfaces, 3 keys and 2 vaults on stack deletion', () => {
    expect(policies(PROD)).toEqual(Array(19).fill('RetainExceptOnCreate'));
  });

  test('loadtest deletes its 6 volumes, 6 interfaces and 2 keys with their stacks', () => {
    expect(policies(LOADTEST)).toEqual(Array(14).fill('Delete'));
  });

  test('Auto Scaling groups have deletion protection in prod, but not in loadtest', () => {
    const protections = (environment: typeof PROD) =>
      REGIONS.filter((one) => one.environment === environment)
        .flatMap(({ stack }) => resourcesIn(stack, 'AWS::AutoScaling::AutoScalingGroup'))
        .map(({ Properties }) => Properties.DeletionProtection);
    expect(protections(PROD)).toEqual(Array(7).fill('prevent-all-deletion'));
    expect(protections(LOADTEST)).toEqual(Array(6).fill(undefined));
  });
});

describe('a new release', () => {
  const renewed = sharedStacks(OTHER_RELEASE);
  const changedIn = ({ name, template }: AssembledStack) => {
    const { Resources: after } = stackNamed(name, renewed).template;
    expect(Object.keys(after)).toEqual(Object.keys(template.Resources));
    return Object.entries(template.Resources)
      .filter(([id, resource]) => JSON.stringify(resource) !== JSON.stringify(after[id]))
      .map(([, { Type }]) => Type);
  };
  const changedOf = (environment: typeof PROD) =>
    REGIONS.filter((one) => one.environment === environment).map(({ stack }) => changedIn(stack));

  test("does not change prod's data stacks, whose nodes pin their images", () =>
    expect(changedOf(PROD)).toEqual([[], [], []]));

  test('changes only the launch templates in loadtest', () =>
    expect(changedOf(LOADTEST)).toEqual([
      Array(3).fill('AWS::EC2::LaunchTemplate'),
      Array(3).fill('AWS::EC2::LaunchTemplate'),
    ]));
});

function attachments({ part, inRoles }: RingNode) {
  const idOf = (type: string) => inRoles({ Ref: part(type).id });
  return [
    { action: 'ec2:AttachVolume', kind: 'volume', id: idOf('AWS::EC2::Volume') },
    { action: 'ec2:AttachNetworkInterface', kind: 'network-interface', id: idOf('AWS::EC2::NetworkInterface') },
  ];
}

function instanceArn(account: string, region: string): string {
  return `arn:aws:ec2:${region}:${account}:instance/i-0123456789abcdef0`;
}

function machineTag({ part }: RingNode): string {
  return tagOfTemplate(part('AWS::EC2::LaunchTemplate'), 'picl-idp:machine');
}

function tagOfTemplate({ Properties }: Resource, key: string): string {
  const [machines] = Properties.LaunchTemplateData.TagSpecifications;
  const tag = machines.Tags.find((one: { Key: string }) => one.Key === key);
  return tag.Value;
}

/** Returns the resources that have a tag, and the launch templates that would put it on a root volume. */
function resourcesWithTag({ template }: AssembledStack, tag: string): readonly string[] {
  const key = tag.slice(0, tag.indexOf('='));
  const value = tag.slice(tag.indexOf('=') + 1);
  return Object.entries(template.Resources)
    .filter(([, resource]) =>
      resource.Type === 'AWS::EC2::LaunchTemplate'
        ? JSON.stringify(resource.Properties).includes(`"${key}"`)
        : tagOf(resource, key) === value,
    )
    .map(([id]) => id);
}
