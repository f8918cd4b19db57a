/** Tests the service cluster construct: instances, rolling deploys, scaling and permissions. */

import { describe, expect, jest, test } from '@jest/globals';
import type { Stack } from 'aws-cdk-lib';
import { Annotations, Match } from 'aws-cdk-lib/assertions';
import { extractScript } from '../../../cli/topology/user-data.ts';
import { Cluster, type ClusterPlan } from '../../../lib/cluster/cluster.ts';
import { allowed } from '../../../lib/model/policy.ts';
import { RegionNetwork } from '../../../lib/network/region-network.ts';
import { SecurityGroup } from '../../../lib/network/security-group.ts';
import { dbwriterPlan } from '../../../lib/services/dbwriter.ts';
import { keysignerPlan } from '../../../lib/services/keysigner.ts';
import { webheadPlan } from '../../../lib/services/webhead.ts';
import { IMAGE, onlyIn, PROD, regionOf, resourcesIn, stackIn } from '../../support/construct-stack.ts';

const REGION = regionOf(PROD, 0);
const WEBHEAD = webheadPlan(PROD, REGION);
const KEYSIGNER = keysignerPlan(PROD, REGION);
const DBWRITER = dbwriterPlan(PROD, REGION);
const SIZE = { instanceType: 'c7g.large', machinesMin: 3, machinesMax: 9 };

function stackWith(plan: ClusterPlan, size = SIZE): Stack {
  const stack = stackIn(PROD, REGION);
  const network = new RegionNetwork(stack, 'Network', { environment: PROD, region: REGION, natGateways: 'one' });
  const endpoints = new SecurityGroup(stack, 'Endpoints', { vpcId: network.vpcId, name: 'endpoints' });
  new Cluster(stack, 'Cluster', { environment: PROD, region: REGION, network, plan, size, image: IMAGE, endpoints });
  return stack;
}

const webheads = stackWith(WEBHEAD);
const keysigners = stackWith(KEYSIGNER);
const group = onlyIn(webheads, 'AWS::AutoScaling::AutoScalingGroup');
const template = onlyIn(webheads, 'AWS::EC2::LaunchTemplate').Properties.LaunchTemplateData;

describe('instances', () => {
  test('use ELB health checks with a three-minute grace period', () =>
    expect(group.Properties).toMatchObject({ HealthCheckType: 'ELB', HealthCheckGracePeriod: 180 }));

  test('have a minimum and maximum count, and no desired capacity that a deploy would reset', () => {
    expect(group.Properties).toMatchObject({ MinSize: '3', MaxSize: '9' });
    expect(group.Properties).not.toHaveProperty('DesiredCapacity');
  });

  test('run in dedicated subnets in every zone', () => {
    const { VPCZoneIdentifier: subnets } = group.Properties;
    const cidrs = subnets.map(
      ({ 'Fn::GetAtt': [id] }: { 'Fn::GetAtt': [string] }) =>
        onlyIn(webheads, 'AWS::EC2::Subnet', id).Properties.CidrBlock,
    );
    expect(cidrs).toEqual(['10.20.8.0/24', '10.20.9.0/24', '10.20.10.0/24']);
  });

  test('require IMDSv2, have no key pair and use an encrypted root volume', () => {
    expect(template.MetadataOptions).toEqual({
      HttpEndpoint: 'enabled',
      HttpTokens: 'required',
      HttpPutResponseHopLimit: 1,
    });
    expect(template).not.toHaveProperty('KeyName');
    expect(template.BlockDeviceMappings[0].Ebs).toMatchObject({ Encrypted: true, DeleteOnTermination: true });
  });

  test('have no public address', () => expect(template).not.toHaveProperty('NetworkInterfaces'));

  test('get their role and settings from a plain-text user data script', () => {
    const script = extractScript(template.UserData);
    expect(script).toMatch(
      /^#!\/bin\/sh\nset -eu\ncat > \/etc\/picl-idp\/webhead\.env <<'END'\nAWS_REGION=us-east-1\n/,
    );
    expect(script).toMatch(/\nsystemctl enable --now picl-idp-webhead\.service\n$/);
    expect(script).toContain('\nWEBHEAD_DBWRITER_URL=https://dbwriter.internal.idp.example.org\n');
  });
});

describe('a new release', () => {
  const { Strategy: strategy, Preferences: preferences } = group.UpdatePolicy.AutoScalingInstanceRefresh;

  test('replaces instances without reducing capacity', () => {
    expect(strategy).toBe('Rolling');
    expect(preferences).toMatchObject({ MinHealthyPercentage: 100, MaxHealthyPercentage: 134, SkipMatching: true });
  });

  test('monitors no alarm, because a firing alarm would block fixes and rollbacks', () => {
    expect(preferences).not.toHaveProperty('AlarmSpecification');
    expect(resourcesIn(webheads, 'AWS::CloudWatch::Alarm')).toEqual([]);
  });
});

describe('load', () => {
  test('scales webheads to a CPU target of 50 percent', () =>
    expect(onlyIn(webheads, 'AWS::AutoScaling::ScalingPolicy').Properties).toMatchObject({
      PolicyType: 'TargetTrackingScaling',
      TargetTrackingConfiguration: {
        PredefinedMetricSpecification: { PredefinedMetricType: 'ASGAverageCPUUtilization' },
        TargetValue: 50,
      },
    }));

  test.each([
    ['dbwriter', 'c7g.medium', 50, false],
    ['dbwriter', 't4g.small', 25, false],
    ['dbwriter', 'c7g.xlarge', 12.5, true],
    ['webhead', 'c7g.xlarge', 50, false],
  ] as const)('scales a %s on %s at %d percent; warns of idle vCPUs: %s', (role, instanceType, target, warns) => {
    // Synthesis also prints the warning.
    using _printed = jest.spyOn(console, 'error').mockImplementation(() => undefined);
    const stack = stackWith(role === 'webhead' ? WEBHEAD : DBWRITER, { ...SIZE, instanceType });
    const policy = onlyIn(stack, 'AWS::AutoScaling::ScalingPolicy').Properties;
    expect(policy.TargetTrackingConfiguration.TargetValue).toBe(target);
    const warning = Match.stringLikeRegexp(`^${role} .* one thread, but ${instanceType} has`);
    expect(Annotations.fromStack(stack).findWarning('*', warning)).toHaveLength(warns ? 1 : 0);
  });

  test('does not scale keysigners', () =>
    expect(resourcesIn(keysigners, 'AWS::AutoScaling::ScalingPolicy')).toEqual([]));
});

describe('keysigners', () => {
  const [{ PolicyDocument: document } = { PolicyDocument: { Statement: [] } }] = onlyIn(keysigners, 'AWS::IAM::Role')
    .Properties.Policies;

  test('have no SSM permissions, and can read only three secrets and the log agent certificate', () =>
    expect(document.Statement).toEqual([
      {
        Effect: 'Allow',
        Action: ['secretsmanager:GetSecretValue'],
        Resource: [
          'arn:aws:secretsmanager:us-east-1:333333333333:secret:picl-idp/prod/idp-key-set-??????',
          'arn:aws:secretsmanager:us-east-1:333333333333:secret:picl-idp/prod/token-key-set-??????',
          'arn:aws:secretsmanager:us-east-1:333333333333:secret:picl-idp/prod/webhead-keysigner-??????',
        ],
      },
      {
        Effect: 'Allow',
        Action: ['secretsmanager:GetSecretValue'],
        Resource: ['arn:aws:secretsmanager:us-east-1:333333333333:secret:picl-idp/prod/log-agent-??????'],
      },
    ]));

  test('accept traffic only from their load balancer, and can reach only VPC endpoints', () => {
    const ingress = resourcesIn(keysigners, 'AWS::EC2::SecurityGroupIngress').filter(({ Properties }) =>
      Properties.GroupId['Fn::GetAtt'][0].includes('MachinesGroup'),
    );
    const egress = resourcesIn(keysigners, 'AWS::EC2::SecurityGroupEgress').filter(({ Properties }) =>
      Properties.GroupId['Fn::GetAtt'][0].includes('MachinesGroup'),
    );
    expect(
      ingress.map(({ Properties: { FromPort, SourceSecurityGroupId: from } }) => [FromPort, from['Fn::GetAtt'][0]]),
    ).toEqual([[8443, expect.stringMatching(/^ClusterBalancerGroup/)]]);
    expect(
      egress.map(({ Properties: { FromPort, DestinationSecurityGroupId: to } }) => [FromPort, to['Fn::GetAtt'][0]]),
    ).toEqual([[443, expect.stringMatching(/^Endpoints/)]]);
  });

  test('have a private DNS record, unlike webheads', () => {
    expect(onlyIn(keysigners, 'AWS::Route53::RecordSet').Properties.Name).toBe('keysigner.internal.idp.example.org');
    expect(resourcesIn(webheads, 'AWS::Route53::RecordSet')).toEqual([]);
  });
});

test('webheads allow SSM sessions', () => {
  const actions = JSON.stringify(onlyIn(webheads, 'AWS::IAM::Role').Properties.Policies);
  expect(actions).toContain('ssmmessages:OpenDataChannel');
});

test('a plan is enough to create a new public cluster with its certificate', () => {
  const stack = stackIn(PROD, REGION);
  const network = new RegionNetwork(stack, 'Network', { environment: PROD, region: REGION, natGateways: 'one' });
  const endpoints = new SecurityGroup(stack, 'Endpoints', { vpcId: network.vpcId, name: 'endpoints' });
  const plan: ClusterPlan = {
    role: 'webhead',
    subnets: 'webhead',
    settings: WEBHEAD.settings,
    statements: [allowed(['sqs:ReceiveMessage'], ['arn:aws:sqs:us-east-1:333333333333:tokens'])],
    sessions: true,
    exposure: 'public',
    domainNames: ['token.idp.example.org'],
    scalesWithLoad: true,
  };
  new Cluster(stack, 'Tokenserver', {
    environment: PROD,
    region: REGION,
    network,
    plan,
    size: SIZE,
    image: IMAGE,
    endpoints,
  });
  expect(onlyIn(stack, 'AWS::ElasticLoadBalancingV2::LoadBalancer').Properties.Scheme).toBe('internet-facing');
  expect(onlyIn(stack, 'AWS::CertificateManager::Certificate').Properties.DomainName).toBe('token.idp.example.org');
});

describe('the construct rejects', () => {
  test('a subnet kind that the region does not have', () =>
    expect(() => stackWith({ ...KEYSIGNER, subnets: 'box' })).toThrow(
      new RangeError('us-east-1 has no box subnet in us-east-1a'),
    ));

  test('a setting value that is unsafe in user data', () =>
    expect(() => stackWith({ ...KEYSIGNER, settings: { KEYSIGNER_DOMAIN: 'a\nb' } })).toThrow(
      /^KEYSIGNER_DOMAIN: got "a\nb"/,
    ));
});
