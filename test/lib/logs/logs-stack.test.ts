/** Tests the logs stack: log routers, the OpenSearch domain and the S3 archive. */

import { describe, expect, test } from '@jest/globals';
import { readLogRouterConfig } from '../../../app/services/log-router/config.ts';
import { extractScript, readUserData } from '../../../cli/topology/user-data.ts';
import { type Environment, withKind } from '../../../regions/schema.ts';
import { LOADTEST, onlyIn, PROD, regionOf, resourcesIn } from '../../support/construct-stack.ts';
import { sharedTopology, stackNamed } from '../../support/topology/assembly.ts';
import { rulesOf } from '../../support/topology/rules-of.ts';
import { createLogsFixture } from './logs-fixture.ts';

const DOMAIN = 'AWS::OpenSearchService::Domain';
const BUCKET = 'AWS::S3::Bucket';
const EAST = 'prod-us-east-1-logs';
const WEST = 'prod-us-west-2-logs';
const LOADTEST_EAST = 'loadtest-us-east-1-logs';
const prod = sharedTopology('prod');
const loadtest = sharedTopology('loadtest');
const east = stackNamed(EAST, prod.stacks);
const west = stackNamed(WEST, prod.stacks);
const loadtestEast = stackNamed(LOADTEST_EAST, loadtest.stacks);
const loadtestWest = stackNamed('loadtest-us-west-2-logs', loadtest.stacks);
const domain = onlyIn(east, DOMAIN);

/** Returns the settings files of each router in the primary region. */
const filesOf = (environment: Environment) =>
  resourcesIn(createLogsFixture(environment, regionOf(environment, 0)).logsStack, 'AWS::EC2::LaunchTemplate')
    .map(({ Properties: { LaunchTemplateData: data } }) => readUserData(extractScript(data.UserData) ?? ''))
    .map(({ files }) => files);

describe('a router', () => {
  test('keeps its queues on a retained, encrypted volume in its zone', () => {
    const volumes = resourcesIn(west, 'AWS::EC2::Volume');
    expect(volumes.map(({ Properties: { AvailabilityZone, Encrypted } }) => [AvailabilityZone, Encrypted])).toEqual([
      ['us-west-2a', true],
      ['us-west-2b', true],
    ]);
    expect(volumes.map(({ DeletionPolicy, UpdateReplacePolicy }) => [DeletionPolicy, UpdateReplacePolicy])).toEqual([
      ['RetainExceptOnCreate', 'Retain'],
      ['RetainExceptOnCreate', 'Retain'],
    ]);
  });

  test('has a queue limit that covers twelve hours at full load and fits its volume', () => {
    const [files] = filesOf(PROD);
    const queueBytes = readLogRouterConfig(files?.['log-router'] ?? {}).LOG_ROUTER_QUEUE_BYTES_MAX;
    expect(queueBytes).toBeGreaterThanOrEqual(12 * 3600 * 2000 * 750);
    const [volume] = resourcesIn(east, 'AWS::EC2::Volume');
    expect(queueBytes).toBeLessThan(volume?.Properties.Size * 0.95 * 2 ** 30);
  });

  test('has four minutes to start before a deploy replaces the next one', () => {
    const groups = resourcesIn(west, 'AWS::AutoScaling::AutoScalingGroup');
    expect(groups.map(({ UpdatePolicy }) => UpdatePolicy.AutoScalingRollingUpdate.PauseTime)).toEqual(['PT4M', 'PT4M']);
  });

  test('depends on the previous router, so deploys replace one at a time', () => {
    const [first, second] = resourcesIn(east, 'AWS::AutoScaling::AutoScalingGroup');
    expect(second?.DependsOn).toContain(first?.id);
    expect(first?.DependsOn).not.toContain(second?.id);
  });

  test('can write logs, metrics and its own S3 prefix, but cannot search or change the index template', () => {
    const roles = resourcesIn(west, 'AWS::IAM::Role').map(
      ({ Properties }) => Properties.Policies[0].PolicyDocument.Statement,
    );
    const granted = roles.map((statements) =>
      statements.filter(({ Action }: { Action: string[] }) => Action.some((one) => /^(es|s3|cloudwatch):/.test(one))),
    );
    const expected = (name: string) => [
      {
        Effect: 'Allow',
        Action: ['es:ESHttpPost'],
        Resource: [`arn:aws:es:us-east-1:333333333333:domain/prod-logs/_bulk`],
      },
      {
        Effect: 'Allow',
        Action: ['es:ESHttpGet'],
        Resource: ['arn:aws:es:us-east-1:333333333333:domain/prod-logs/_index_template/picl-idp-lines'],
      },
      {
        Effect: 'Allow',
        Action: ['cloudwatch:PutMetricData'],
        Resource: ['*'],
        Condition: { StringEquals: { 'cloudwatch:namespace': 'picl-idp/prod' } },
      },
      {
        Effect: 'Allow',
        Action: ['s3:PutObject'],
        Resource: [`arn:aws:s3:::picl-idp-prod-logs-333333333333-us-west-2/${name}/*`],
      },
    ];
    expect(granted).toEqual([expected('log-router-1'), expected('log-router-2')]);
  });

  test('has valid settings, with its queues on the data volume', () => {
    const [, files] = filesOf(PROD);
    expect(readLogRouterConfig(files?.['log-router'] ?? {})).toEqual({
      LOG_ROUTER_NAME: 'log-router-2',
      LOG_ROUTER_REGION: 'us-east-1',
      LOG_ROUTER_PORT: 2514,
      LOG_ROUTER_LISTEN_HOST: '0.0.0.0',
      LOG_ROUTER_CERTIFICATE: 'secretsmanager:picl-idp/prod/log-router',
      LOG_ROUTER_QUEUE_FOLDER: '/var/lib/picl-idp/queues',
      LOG_ROUTER_QUEUE_BYTES_MAX: 65_498_251_264,
      LOG_ROUTER_SEARCH_URL: 'https://search.internal.idp.example.org',
      LOG_ROUTER_SEARCH_REGION: 'us-east-1',
      LOG_ROUTER_SEARCH_DAYS_KEPT: 14,
      LOG_ROUTER_ARCHIVE_BUCKET: 'picl-idp-prod-logs-333333333333-us-east-1',
      LOG_ROUTER_METRICS_NAMESPACE: 'picl-idp/prod',
      LOG_ROUTER_LOG_LEVEL: 'info',
    });
    expect(files?.['attach']).toMatchObject({ ATTACH_MOUNT_POINT: '/var/lib/picl-idp' });
  });
});

describe("the routers' security groups", () => {
  test('allow inbound traffic only from the load balancer, and no internet access', () => {
    expect(rulesOf(prod, EAST, 'log router instances')).toEqual([
      'in 2514 from log router load balancer',
      'out 2514 to log router load balancer',
      'out 443 to OpenSearch domain',
      'out 443 to pl-63a5400a',
      'out 443 to prod-us-east-1-network VPC endpoints',
    ]);
    expect(rulesOf(prod, WEST, 'log router instances')).toEqual([
      'in 2514 from log router load balancer',
      'out 2514 to log router load balancer',
      'out 443 to 10.20.56.0/21',
      'out 443 to pl-68a54001',
      'out 443 to prod-us-west-2-network VPC endpoints',
    ]);
  });

  test('accept logs from instances in the same region, and from the witness in the primary region', () => {
    expect(rulesOf(prod, EAST, 'log router load balancer')).toEqual([
      'in 2514 from 10.22.40.0/21',
      'in 2514 from log router instances',
      'in 2514 from prod-us-east-1-data Cassandra instances',
      'in 2514 from prod-us-east-1-services dbwriter instances',
      'in 2514 from prod-us-east-1-services keysigner instances',
      'in 2514 from prod-us-east-1-services tokenserver instances',
      'in 2514 from prod-us-east-1-services webhead instances',
      'in 2514 from prod-us-east-1-sync syncstorage instances',
      'out 2514 to log router instances',
    ]);
    expect(rulesOf(prod, WEST, 'log router load balancer')).toEqual([
      'in 2514 from log router instances',
      'in 2514 from prod-us-west-2-data Cassandra instances',
      'in 2514 from prod-us-west-2-services dbwriter instances',
      'in 2514 from prod-us-west-2-services keysigner instances',
      'in 2514 from prod-us-west-2-services tokenserver instances',
      'in 2514 from prod-us-west-2-services webhead instances',
      'out 2514 to log router instances',
    ]);
  });
});

test('the load balancer has a fixed address in each zone and a private DNS record', () => {
  const balancer = onlyIn(west, 'AWS::ElasticLoadBalancingV2::LoadBalancer').Properties;
  expect(balancer.Scheme).toBe('internal');
  expect(
    balancer.SubnetMappings.map(({ PrivateIPv4Address }: { PrivateIPv4Address: string }) => PrivateIPv4Address),
  ).toEqual(['10.21.48.10', '10.21.49.10', '10.21.50.10']);
  const names = resourcesIn(west, 'AWS::Route53::RecordSet').map(({ Properties: { Name } }) => Name);
  expect(names).toContain('logs.internal.idp.example.org');
});

test('routers have no archive setting or S3 access without keepsData', () => {
  const settings = filesOf(LOADTEST).map((files) => files['log-router'] ?? {});
  expect(
    settings.map(({ LOG_ROUTER_NAME, LOG_ROUTER_ARCHIVE_BUCKET }) => [LOG_ROUTER_NAME, LOG_ROUTER_ARCHIVE_BUCKET]),
  ).toEqual([
    ['log-router-1', undefined],
    ['log-router-2', undefined],
  ]);
  expect(rulesOf(loadtest, LOADTEST_EAST, 'log router instances')).toEqual([
    'in 2514 from log router load balancer',
    'out 2514 to log router load balancer',
    'out 443 to OpenSearch domain',
    'out 443 to loadtest-us-east-1-network VPC endpoints',
  ]);
});

describe('the OpenSearch domain', () => {
  test('exists only in the primary region', () => {
    expect(resourcesIn(west, DOMAIN)).toEqual([]);
    expect(domain.Properties.DomainName).toBe('prod-logs');
  });

  test('is encrypted at rest, between nodes and to clients', () => {
    expect(domain.Properties).toMatchObject({
      EncryptionAtRestOptions: { Enabled: true },
      NodeToNodeEncryptionOptions: { Enabled: true },
      DomainEndpointOptions: {
        EnforceHTTPS: true,
        TLSSecurityPolicy: 'Policy-Min-TLS-1-2-PFS-2023-10',
        CustomEndpoint: 'search.internal.idp.example.org',
      },
    });
  });

  test("delegates access to its own account's IAM policies", () => {
    expect(domain.Properties.AccessPolicies.Statement).toEqual([
      {
        Effect: 'Allow',
        Principal: { AWS: 'arn:aws:iam::333333333333:root' },
        Action: ['es:ESHttp*'],
        Resource: ['arn:aws:es:us-east-1:333333333333:domain/prod-logs/*'],
      },
    ]);
  });

  test('is reachable only from the log routers of both regions', () => {
    expect(rulesOf(prod, EAST, 'OpenSearch domain')).toEqual([
      'in 443 from 10.21.48.0/21',
      'in 443 from log router instances',
    ]);
  });

  test('is retained with keepsData, and otherwise deleted with its stack', () => {
    expect(domain).toMatchObject({ DeletionPolicy: 'RetainExceptOnCreate', UpdateReplacePolicy: 'Retain' });
    expect(onlyIn(loadtestEast, DOMAIN).DeletionPolicy).toBe('Delete');
  });

  test('upgrades its engine in place', () => expect(domain.UpdatePolicy).toEqual({ EnableVersionUpgrade: true }));

  test("has an error log group that only this account's domains can write to", () => {
    const { PolicyDocument } = onlyIn(east, 'AWS::Logs::ResourcePolicy').Properties;
    expect(JSON.parse(PolicyDocument).Statement).toEqual([
      {
        Effect: 'Allow',
        Principal: { Service: 'es.amazonaws.com' },
        Action: ['logs:CreateLogStream', 'logs:PutLogEvents', 'logs:PutLogEventsBatch'],
        Resource: ['arn:aws:logs:us-east-1:333333333333:log-group:/picl-idp/prod/search-errors:*'],
        Condition: { StringEquals: { 'aws:SourceAccount': '333333333333' } },
      },
    ]);
    expect(domain.DependsOn).toContain(onlyIn(east, 'AWS::Logs::ResourcePolicy').id);
  });
});

test.each([
  { machines: 1, zones: 1, zoneAwareness: { ZoneAwarenessEnabled: false } },
  { machines: 2, zones: 2, zoneAwareness: { ZoneAwarenessConfig: { AvailabilityZoneCount: 2 } } },
  { machines: 3, zones: 3, zoneAwareness: { ZoneAwarenessConfig: { AvailabilityZoneCount: 3 } } },
  { machines: 4, zones: 2, zoneAwareness: { ZoneAwarenessConfig: { AvailabilityZoneCount: 2 } } },
])('$machines OpenSearch instances are spread evenly over $zones zones', ({ machines, zones, zoneAwareness }) => {
  const environment = withSearchMachines(machines);
  const { logsStack } = createLogsFixture(environment, regionOf(environment, 0));
  const { ClusterConfig, VPCOptions } = onlyIn(logsStack, DOMAIN).Properties;
  expect(VPCOptions.SubnetIds).toHaveLength(zones);
  expect(ClusterConfig).toMatchObject({ InstanceCount: machines, ...zoneAwareness });
});

test("OpenSearch has the same private name in every region, resolved from the primary region's stack", () => {
  const name = 'search.internal.idp.example.org';
  const [here, there] = [east, west].map((resources) =>
    resourcesIn(resources, 'AWS::Route53::RecordSet').find(({ Properties: { Name } }) => Name === name),
  );
  expect(here?.Properties.ResourceRecords).toEqual([{ 'Fn::GetAtt': [domain.id, 'DomainEndpoint'] }]);
  expect(there?.Properties.ResourceRecords).toEqual([
    { 'Fn::GetStackOutput': expect.objectContaining({ StackName: 'prod-us-east-1-logs', Region: 'us-east-1' }) },
  ]);
});

test("a secondary region's logs stack cannot be created without the primary's", () =>
  expect(() => createLogsFixture(PROD, regionOf(PROD, 1))).toThrow(
    new RangeError('us-west-2 has no search subnet in us-west-2a'),
  ));

describe('the archive', () => {
  test('each region has a retained bucket', () => {
    const buckets = [east, west].map((resources) => onlyIn(resources, BUCKET, 'Archive'));
    expect(buckets.map(({ Properties: { BucketName } }) => BucketName)).toEqual([
      'picl-idp-prod-logs-333333333333-us-east-1',
      'picl-idp-prod-logs-333333333333-us-west-2',
    ]);
    for (const bucket of buckets) {
      expect(bucket).toMatchObject({ DeletionPolicy: 'RetainExceptOnCreate', UpdateReplacePolicy: 'Retain' });
    }
  });

  test('overwritten objects are recoverable, and logs expire after 400 days', () => {
    const { VersioningConfiguration, LifecycleConfiguration } = onlyIn(east, BUCKET, 'Archive').Properties;
    expect(VersioningConfiguration).toEqual({ Status: 'Enabled' });
    expect(LifecycleConfiguration.Rules[0]).toMatchObject({
      ExpirationInDays: 400,
      NoncurrentVersionExpiration: { NoncurrentDays: 30 },
    });
  });

  test('public access is blocked, and the bucket policy grants nothing', () => {
    expect(onlyIn(east, BUCKET, 'Archive').Properties.PublicAccessBlockConfiguration).toEqual({
      BlockPublicAcls: true,
      BlockPublicPolicy: true,
      IgnorePublicAcls: true,
      RestrictPublicBuckets: true,
    });
    const { Statement } = onlyIn(east, 'AWS::S3::BucketPolicy', 'Archive').Properties.PolicyDocument;
    expect(
      Statement.map(({ Effect, Condition }: { Effect: string; Condition: unknown }) => [Effect, Condition]),
    ).toEqual([['Deny', { Bool: { 'aws:SecureTransport': 'false' } }]]);
  });

  test('a self-deleting environment has no bucket, which would block its deletion', () =>
    expect([loadtestEast, loadtestWest].flatMap((resources) => resourcesIn(resources, BUCKET))).toEqual([]));
});

function withSearchMachines(machines: number): Environment {
  if (LOADTEST.kind === 'box') throw new Error('loadtest is a single-instance environment');
  const { twoRegions } = LOADTEST.shape;
  const shape = { twoRegions: { ...twoRegions, search: { ...twoRegions.search, machines } } };
  return withKind({ ...LOADTEST, shape });
}
