/** Tests how the guard predicts updates that AWS would reject, and the fixes that it suggests. */

import { describe, expect, test } from '@jest/globals';
import { compareStacks } from '../../../cli/guard/compare.ts';
import type { Properties, Resource, Template } from '../../../cli/topology/assembly.ts';
import { type StackOptions, stackWith } from '../../support/stack-with.ts';

const DATA = 'prod-us-east-1-data';
const NETWORK = 'prod-us-east-1-network';
const SERVICES = 'prod-us-east-1-services';

interface SmallStack extends StackOptions {
  readonly name: string;
  readonly resources: Template['Resources'];
}

/** Returns the predicted rejections for an update from `before` to `after`. */
function refusalsOf(before: readonly SmallStack[], after: readonly SmallStack[]) {
  const toStack = ({ name, resources, ...options }: SmallStack) => stackWith(name, resources, options);
  return compareStacks({ before: before.map(toStack), after: after.map(toStack) }).refusals;
}

/** Returns the predicted rejections for a change to one resource's properties. */
function refusedChange(type: string, before: Properties, after: Properties, more: Partial<Resource> = {}) {
  const stack = (properties: Properties) => [
    { name: DATA, resources: { One: { Type: type, Properties: properties, ...more } } },
  ];
  return refusalsOf(stack(before), stack(after)).map(({ resource, what }) => `${resource} ${what}`);
}

test.each<[string, Properties, string, number]>([
  ['AWS::RDS::DBInstance', { DBInstanceIdentifier: 'one' }, 'AvailabilityZone', 1],
  ['AWS::RDS::DBInstance', { DBInstanceIdentifier: 'one' }, 'PreferredMaintenanceWindow', 0],
  ['AWS::RDS::DBInstance', {}, 'AvailabilityZone', 0],
  ['AWS::SSM::Document', { Name: 'one' }, 'Content', 1],
  ['AWS::SSM::Document', { Name: 'one', UpdateMethod: 'NewVersion' }, 'Content', 0],
])('a conditional replacement of %s %j by its %s has %i name conflicts', (type, fixed, property, count) => {
  expect(refusedChange(type, { ...fixed, [property]: 'a' }, { ...fixed, [property]: 'b' })).toHaveLength(count);
});

describe('a property with update restrictions', () => {
  test.each<[string, Properties, Properties, string]>([
    ['AWS::EC2::Volume', { Size: 200 }, { Size: 199 }, 'shrinks from 200 to 199 GiB'],
    ['AWS::RDS::DBCluster', { EngineVersion: '3.10' }, { EngineVersion: '3.9' }, 'changes its engine from 3.10 to 3.9'],
    [
      'AWS::RDS::GlobalCluster',
      { EngineVersion: '3.9' },
      { EngineVersion: '3.10' },
      'changes its engine from 3.9 to 3.10',
    ],
    [
      'AWS::OpenSearchService::Domain',
      { EngineVersion: '2.9' },
      { EngineVersion: '2.19' },
      'changes its engine from 2.9 to 2.19',
    ],
    [
      'AWS::OpenSearchService::Domain',
      { NodeToNodeEncryptionOptions: { Enabled: true } },
      {},
      'disables NodeToNodeEncryptionOptions',
    ],
    ['AWS::KMS::ReplicaKey', {}, { Enabled: 'false' }, 'is disabled'],
    [
      'AWS::EC2::Volume',
      { AvailabilityZone: 'us-east-1a' },
      { AvailabilityZone: 'us-east-1b' },
      'changes its AvailabilityZone from us-east-1a to us-east-1b',
    ],
    ['AWS::EC2::Volume', { Encrypted: false }, { Encrypted: true }, 'changes its Encrypted from false to true'],
    [
      'AWS::KMS::Key',
      { KeySpec: 'RSA_2048' },
      { KeySpec: 'RSA_4096' },
      'changes its KeySpec from RSA_2048 to RSA_4096',
    ],
    [
      'AWS::OpenSearchService::Domain',
      { EncryptionAtRestOptions: { Enabled: true } },
      { EncryptionAtRestOptions: { Enabled: false } },
      'disables EncryptionAtRestOptions',
    ],
    [
      'AWS::OpenSearchService::Domain',
      { EngineVersion: 'OpenSearch_2.19' },
      { EngineVersion: 'OpenSearch_2.9' },
      'changes its engine from OpenSearch_2.19 to OpenSearch_2.9',
    ],
  ])('%s: %j -> %j is rejected', (type, before, after, what) => {
    expect(refusedChange(type, before, after)).toEqual([`${DATA}/One ${what}`]);
  });

  test.each([
    ['AWS::EC2::Volume', { Size: 100 }, { Size: 200 }],
    ['AWS::RDS::DBCluster', { EngineVersion: '3.9' }, { EngineVersion: '3.10' }],
    ['AWS::KMS::Key', { Description: 'old' }, { Description: 'new' }],
    ['AWS::OpenSearchService::Domain', { EngineVersion: 'OpenSearch_2.9' }, { EngineVersion: 'OpenSearch_2.19' }],
  ])('%s: %j -> %j is allowed', (type, before, after) => {
    expect(refusedChange(type, before, after, { UpdatePolicy: { EnableVersionUpgrade: true } })).toEqual([]);
  });

  test('a domain that can be upgraded in place still cannot be downgraded', () => {
    const policy = { UpdatePolicy: { EnableVersionUpgrade: true } };
    expect(
      refusedChange('AWS::OpenSearchService::Domain', { EngineVersion: '2.19' }, { EngineVersion: '2.18' }, policy),
    ).toEqual([`${DATA}/One changes its engine from 2.19 to 2.18`]);
  });

  test.each<Properties>([{ Principal: { AWS: 'one' } }, { Condition: { Bool: { 'aws:ViaAWSService': true } } }])(
    "a key's denial must not be narrowed by %j",
    (narrowing) => {
      const denial = { Effect: 'Deny', Principal: '*', Action: 'kms:DisableKey' };
      const key = (statement: Properties) => ({ KeyPolicy: { Statement: [statement] } });
      expect(refusedChange('AWS::KMS::Key', key(denial), key({ ...denial, ...narrowing }))).toEqual([
        `${DATA}/One no longer denies kms:DisableKey`,
      ]);
    },
  );

  test('recreating the environment is suggested for shrinking a volume without keepsData', () => {
    const stack = (size: number) => [
      { name: 'loadtest-us-east-1-data', resources: { One: { Type: 'AWS::EC2::Volume', Properties: { Size: size } } } },
    ];
    expect(refusalsOf(stack(50), stack(20))[0]?.way).toEqual([
      'Leave its size at 50 GiB or more.',
      'Or delete and redeploy the environment: `npx picl-idp destroy loadtest`.',
    ]);
  });
});

describe('a unique physical name', () => {
  const queue = (name: string): Resource => ({ Type: 'AWS::SQS::Queue', Properties: { QueueName: name } });
  const alias = { Type: 'AWS::KMS::Alias', Properties: { AliasName: 'alias/one', TargetKeyId: 'key' } };

  test('conflicts if its resource gets a new logical id', () => {
    const [refusal] = refusalsOf(
      [{ name: DATA, resources: { Old: queue('mails') } }],
      [{ name: DATA, resources: { New: queue('mails') } }],
    );
    expect(refusal).toMatchObject({ resource: `${DATA}/New`, what: 'reuses the name of `Old`' });
  });

  test('conflicts if another property forces a replacement', () => {
    const vault = (key: string): Resource => ({
      Type: 'AWS::Backup::BackupVault',
      Properties: { BackupVaultName: 'prod-ring', EncryptionKeyArn: key },
    });
    expect(refusedChange('AWS::Backup::BackupVault', vault('a').Properties ?? {}, vault('b').Properties ?? {})).toEqual(
      [`${DATA}/One is replaced by a resource with the same name`],
    );
  });

  test("conflicts with a secret's replica in another region", () => {
    const secret = (region: string) => ({
      name: `prod-${region}-secrets`,
      resources: {
        One: {
          Type: 'AWS::SecretsManager::Secret',
          Properties: {
            Name: 'picl-idp/prod/one',
            ReplicaRegions: [{ Region: region === 'us-east-1' ? 'us-west-2' : 'us-east-1' }],
          },
        },
      },
    });
    expect(refusalsOf([secret('us-east-1')], [secret('us-west-2')])).toMatchObject([
      {
        resource: 'prod-us-west-2-secrets/One',
        what: 'reuses a name from `prod-us-east-1-secrets`',
        way: ["Keep us-east-1 as the first region, which holds the environment's singleton resources."],
      },
    ]);
  });

  test('does not conflict if the old stack is updated first, or if the name changes', () => {
    const deployed: readonly SmallStack[] = [
      { name: NETWORK, resources: { Old: alias } },
      { name: DATA, resources: {} },
    ];
    const next = (name: string, dependencies: readonly string[]): readonly SmallStack[] => [
      { name: NETWORK, resources: {} },
      {
        name: DATA,
        resources: { New: { ...alias, Properties: { ...alias.Properties, AliasName: name } } },
        dependencies,
      },
    ];
    expect(refusalsOf(deployed, next('alias/one', []))).toHaveLength(1);
    expect(refusalsOf(deployed, next('alias/one', [NETWORK]))).toEqual([]);
    expect(refusalsOf(deployed, next('alias/two', []))).toEqual([]);
  });

  test('conflicts with a retained resource, even if its stack is updated first', () => {
    const deployed = [{ name: NETWORK, resources: { Old: { ...alias, DeletionPolicy: 'Retain' } } }];
    const next: readonly SmallStack[] = [
      { name: NETWORK, resources: {} },
      { name: DATA, resources: { New: alias }, dependencies: [NETWORK] },
    ];
    expect(refusalsOf(deployed, next)).toMatchObject([{ resource: `${DATA}/New` }]);
  });

  test.each<[string, Properties, number]>([
    ['AWS::Budgets::Budget', { Budget: { BudgetName: 'one' } }, 1],
    ['AWS::Route53::RecordSet', { HostedZoneId: 'Z1', Name: 'one', Type: 'A' }, 1],
    ['AWS::S3::Bucket', { BucketName: 'one' }, 1],
    ['AWS::SQS::Queue', { QueueName: 'one' }, 0],
  ])('of %s %j has %i conflicts with another region', (Type, Properties, count) => {
    const resources = { One: { Type, Properties } };
    expect(refusalsOf([{ name: DATA, resources }], [{ name: 'prod-us-west-2-data', resources }])).toHaveLength(count);
  });

  test('is not assumed to be the same where snapshots mask it', () => {
    const component = (data: string) => ({ Name: 'picl-idp-loadtest-service-<hash>', Data: data });
    expect(refusedChange('AWS::SNS::Topic', { TopicName: '<hash>', a: 1 }, { TopicName: '<hash>', a: 2 })).toEqual([]);
    expect(refusedChange('AWS::ImageBuilder::Component', component('a'), component('b'))).toEqual([]);
  });
});

describe('a resource that must be unique in its parent', () => {
  const endpoint = { VpcId: 'vpc-1', ServiceName: 'com.amazonaws.us-east-1.ssm', PrivateDnsEnabled: true };
  /** Returns the predicted rejections for changing a resource's logical ID. */
  const renamed = (type: string, properties: Properties, next = properties) =>
    refusalsOf(
      [{ name: NETWORK, resources: { Old: { Type: type, Properties: properties } } }],
      [{ name: NETWORK, resources: { New: { Type: type, Properties: next } } }],
    );

  test.each([
    ['AWS::EC2::VPCEndpoint', endpoint, 'private DNS name'],
    ['AWS::EC2::VPCEndpoint', { VpcId: 'vpc-1', ServiceName: 's3', RouteTableIds: ['rtb-1', 'rtb-2'] }, 'route'],
    ['AWS::EC2::VPCGatewayAttachment', { VpcId: 'vpc-1', InternetGatewayId: 'igw-1' }, 'network'],
    ['AWS::EC2::VPCPeeringConnection', { VpcId: 'vpc-1', PeerVpcId: 'vpc-2' }, 'pair of VPCs'],
    ['AWS::EC2::SubnetRouteTableAssociation', { SubnetId: 'subnet-1', RouteTableId: 'rtb-1' }, 'subnet'],
    ['AWS::EC2::SubnetCidrReservation', { SubnetId: 'subnet-1', Cidr: '10.0.0.0/28' }, 'range'],
    ['AWS::EC2::FlowLog', { ResourceId: 'vpc-1', TrafficType: 'REJECT', LogGroupName: 'one' }, 'destination'],
  ])('%s %j: a duplicate is rejected while the original exists', (type, properties, called) =>
    expect(renamed(type, properties)).toMatchObject([
      { resource: `${NETWORK}/New`, what: `reuses the ${called} of \`Old\`` },
    ]),
  );

  test.each([
    ['AWS::Backup::BackupVault', ['BackupVaultName']],
    ['AWS::CloudTrail::Trail', ['TrailName']],
    ['AWS::CloudWatch::Alarm', ['AlarmName']],
    ['AWS::CloudWatch::Dashboard', ['DashboardName']],
    ['AWS::EC2::NetworkInterface', ['SubnetId', 'PrivateIpAddress']],
    ['AWS::EC2::Route', ['RouteTableId', 'DestinationCidrBlock']],
    ['AWS::EC2::SecurityGroupEgress', ['GroupId', 'IpProtocol', 'FromPort', 'ToPort', 'DestinationSecurityGroupId']],
    ['AWS::EC2::SecurityGroupIngress', ['GroupId', 'IpProtocol', 'CidrIp', 'SourcePrefixListId']],
    ['AWS::EC2::Subnet', ['VpcId', 'CidrBlock']],
    ['AWS::ElasticLoadBalancingV2::Listener', ['LoadBalancerArn', 'Port']],
    ['AWS::ElasticLoadBalancingV2::ListenerRule', ['ListenerArn', 'Priority']],
    ['AWS::ImageBuilder::DistributionConfiguration', ['Name']],
    ['AWS::ImageBuilder::ImagePipeline', ['Name']],
    ['AWS::ImageBuilder::InfrastructureConfiguration', ['Name']],
    ['AWS::ImageBuilder::LifecyclePolicy', ['Name']],
    ['AWS::Logs::LogGroup', ['LogGroupName']],
    ['AWS::Logs::ResourcePolicy', ['PolicyName']],
    ['AWS::OpenSearchService::Domain', ['DomainName']],
    ['AWS::RDS::DBCluster', ['DBClusterIdentifier']],
    ['AWS::RDS::GlobalCluster', ['GlobalClusterIdentifier']],
    ['AWS::Route53::RecordSet', ['HostedZoneId', 'Name', 'Type', 'SetIdentifier']],
    ['AWS::S3::BucketPolicy', ['Bucket']],
    ['AWS::SES::ConfigurationSet', ['Name']],
    ['AWS::SES::EmailIdentity', ['EmailIdentity']],
    ['AWS::SNS::Topic', ['TopicName']],
    ['AWS::Scheduler::ScheduleGroup', ['Name']],
    ['AWS::SecretsManager::ResourcePolicy', ['SecretId']],
    ['AWS::WAFv2::IPSet', ['Name', 'Scope']],
    ['AWS::WAFv2::LoggingConfiguration', ['ResourceArn']],
    ['AWS::WAFv2::WebACL', ['Name', 'Scope']],
  ])('%s conflicts only if all of %j are the same', (type, keys) => {
    // The CDK's diff reads the document of each policy resource.
    const documents = { PolicyDocument: { Statement: [] }, ResourcePolicy: { Statement: [] } };
    const properties = { ...documents, ...Object.fromEntries(keys.map((key) => [key, '1'])) };
    expect(renamed(type, properties)).toMatchObject([{ resource: `${NETWORK}/New` }]);
    expect(keys.flatMap((key) => renamed(type, properties, { ...properties, [key]: '2' }))).toEqual([]);
  });

  test('does not conflict in another parent, or as an endpoint without private DNS', () => {
    expect(renamed('AWS::EC2::VPCEndpoint', endpoint, { ...endpoint, VpcId: 'vpc-2' })).toEqual([]);
    expect(renamed('AWS::EC2::VPCEndpoint', { ...endpoint, PrivateDnsEnabled: false })).toEqual([]);
  });

  test.each([
    ['AWS::SNS::TopicPolicy', { Topics: ['one'], PolicyDocument: { Statement: [] } }],
    ['AWS::SQS::QueuePolicy', { Queues: ['one'], PolicyDocument: { Statement: [] } }],
    ['AWS::WAFv2::WebACLAssociation', { ResourceArn: 'balancer', WebACLArn: 'acl' }],
  ])('%s: renaming is breaking, because deleting the original also removes its replacement', (type, properties) =>
    expect(renamed(type, properties)).toMatchObject([{ resource: `${NETWORK}/New`, isBreaking: true }]),
  );
});

describe('an export that a deployed stack imports', () => {
  const subnet = (cidr: string): Resource => ({
    Type: 'AWS::EC2::Subnet',
    Properties: { VpcId: 'vpc-1', CidrBlock: cidr },
  });
  const outputs = { Id: { Value: { Ref: 'Subnet' }, Export: { Name: 'network:id' } } };
  const network = (cidr = '10.0.0.0/24') => ({ name: NETWORK, resources: { Subnet: subnet(cidr) }, outputs });
  const importer = (name: string) => ({
    name,
    resources: { User: { Type: 'AWS::EC2::Route', Properties: { RouteTableId: { 'Fn::ImportValue': 'network:id' } } } },
  });
  const emptyStack = (name: string) => ({ name, resources: {} });

  test('cannot be removed until the importing stacks are updated', () => {
    expect(refusalsOf([network(), importer(SERVICES)], [emptyStack(NETWORK), emptyStack(SERVICES)])).toMatchObject([
      {
        resource: NETWORK,
        what: 'removes an export that stack `services` imports',
        commands: [`npx cdk deploy --exclusively ${SERVICES}`],
      },
    ]);
  });

  test('cannot be removed until an obsolete importing stack is deleted, after all deploys', () => {
    const [refusal] = refusalsOf(
      [network(), importer(SERVICES), importer(DATA)],
      [emptyStack(NETWORK), emptyStack(SERVICES)],
    );
    expect(refusal?.commands).toEqual([
      `npx cdk deploy --exclusively ${SERVICES}`,
      `aws cloudformation delete-stack --region us-east-1 --stack-name ${DATA}`,
      `aws cloudformation wait stack-delete-complete --region us-east-1 --stack-name ${DATA}`,
    ]);
  });

  test('must be kept for one deploy if each stack has to be updated before the other', () => {
    const newExport = { New: { Value: 'new', Export: { Name: 'network:new' } } };
    const newUser = {
      name: SERVICES,
      resources: {
        User: { Type: 'AWS::EC2::Route', Properties: { RouteTableId: { 'Fn::ImportValue': 'network:new' } } },
      },
    };
    const [refusal] = refusalsOf(
      [network(), importer(SERVICES)],
      [{ ...emptyStack(NETWORK), outputs: newExport }, newUser],
    );
    expect(refusal).not.toHaveProperty('commands');
    expect(refusal?.way[0]).toMatch(/^Keep the exports for one deploy/);
  });

  test('cannot change its value, and deleting the importer is suggested only for a monitoring stack', () => {
    const alarms = (name: string) => ({
      name,
      resources: {
        Alarm: { Type: 'AWS::CloudWatch::Alarm', Properties: { Dimensions: { 'Fn::ImportValue': 'network:id' } } },
      },
    });
    const monitoring = 'prod-us-east-1-monitoring';
    const [machines, watchers] = [importer(SERVICES), alarms(monitoring)].map((one) =>
      refusalsOf([network(), one], [network('10.0.1.0/24'), one]),
    );
    expect(machines).toMatchObject([{ resource: NETWORK, what: 'replaces an export that stack `services` imports' }]);
    expect(machines?.[0]).not.toHaveProperty('commands');
    expect(watchers?.[0]?.commands).toEqual([
      `aws cloudformation delete-stack --region us-east-1 --stack-name ${monitoring}`,
      `aws cloudformation wait stack-delete-complete --region us-east-1 --stack-name ${monitoring}`,
    ]);
  });

  test('cannot change a literal value either', () => {
    const lifetime = (text: string) => ({
      name: NETWORK,
      resources: {},
      outputs: { Id: { Value: text, Export: { Name: 'network:id' } } },
    });
    expect(
      refusalsOf([lifetime('from 3:00'), importer(SERVICES)], [lifetime('from 5:00'), importer(SERVICES)]),
    ).toMatchObject([{ resource: NETWORK, what: 'changes the value of an export that stack `services` imports' }]);
    expect(refusalsOf([lifetime('from 3:00')], [lifetime('from 5:00')])).toEqual([]);
  });

  test('can be removed if it is not imported, or if its stack stays deployed', () => {
    expect(refusalsOf([network(), emptyStack(SERVICES)], [emptyStack(NETWORK), emptyStack(SERVICES)])).toEqual([]);
    expect(refusalsOf([network(), importer(SERVICES)], [emptyStack(SERVICES)])).toEqual([]);
  });
});
