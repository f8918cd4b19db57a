/**
 * A registry fixture with two regions. Each has a public load balancer and a private hosted zone, and both share one
 * latency-routed name.
 */

import type { AssembledStack, Properties } from '../../../../cli/topology/assembly.ts';
import { createResourceRegistry, type WritableRegistry } from '../../../../tools/trial/resource-registry.ts';

export const EAST = 'us-east-1';
export const WEST = 'us-west-2';
const PUBLIC_ZONE = 'Z0PUBLIC';

type Resources = Readonly<Record<string, Properties & { readonly type: string; readonly attributes?: Properties }>>;

/** @param more additional resources for the first region, keyed by physical ID. */
export function edgeRegistry(more: Resources = {}): WritableRegistry {
  const registry = createResourceRegistry();
  const add = (region: string, resources: Resources) => {
    const stack = { name: `loadtest-${region}-services`, region, account: '222222222222' } as AssembledStack;
    for (const [physicalId, { type, attributes = {}, ...declared }] of Object.entries(resources)) {
      const id = physicalId.replace(/^.*:/, '').replaceAll(/\W/g, '');
      registry.add({ stack, id, resource: { Type: type }, coverage: 'made', physicalId, attributes, declared });
    }
  };
  add(EAST, { ...regionResources(EAST, '10.40'), ...more });
  add(WEST, regionResources(WEST, '10.41'));
  return registry;
}

function regionResources(region: string, range: string): Resources {
  const balancerName = `web-1.${region}.elb.amazonaws.com`;
  const own = (id: string) => (region === EAST ? id : `${id}-of-${region}`);
  const alias = (EvaluateTargetHealth: boolean) => ({ DNSName: balancerName, EvaluateTargetHealth, HostedZoneId: 'Z' });
  return {
    [own('vpc-1')]: { type: 'AWS::EC2::VPC', CidrBlock: `${range}.0.0/16` },
    [own('subnet-1')]: { type: 'AWS::EC2::Subnet', CidrBlock: `${range}.0.0/24`, VpcId: own('vpc-1') },
    [own('subnet-2')]: { type: 'AWS::EC2::Subnet', CidrBlock: `${range}.1.0/24`, VpcId: own('vpc-1') },
    [own('scr-1')]: { type: 'AWS::EC2::SubnetCidrReservation', SubnetId: own('subnet-1'), Cidr: `${range}.0.128/26` },
    [own('vpce-1')]: {
      type: 'AWS::EC2::VPCEndpoint',
      ServiceName: `com.amazonaws.${region}.secretsmanager`,
      VpcEndpointType: 'Interface',
      PrivateDnsEnabled: true,
      SubnetIds: [own('subnet-2')],
      VpcId: own('vpc-1'),
    },
    [`certificate/${region}`]: {
      type: 'AWS::CertificateManager::Certificate',
      DomainName: 'accounts.example.org',
      SubjectAlternativeNames: [`${region}.accounts.example.org`],
    },
    [`${region}:WebBalancer01234567`]: {
      type: 'AWS::ElasticLoadBalancingV2::LoadBalancer',
      attributes: { DNSName: balancerName },
      Type: 'application',
      Scheme: 'internet-facing',
      SecurityGroups: ['sg-web'],
      Subnets: [own('subnet-1'), own('subnet-2')],
      LoadBalancerAttributes: [
        { Key: 'idle_timeout.timeout_seconds', Value: '60' },
        { Key: 'routing.http.drop_invalid_header_fields.enabled', Value: 'true' },
      ],
    },
    'targetgroup/web/1': {
      type: 'AWS::ElasticLoadBalancingV2::TargetGroup',
      Protocol: 'HTTPS',
      Port: 8443,
      HealthCheckProtocol: 'HTTPS',
      HealthCheckPath: '/__lbheartbeat__',
      HealthCheckIntervalSeconds: 10,
      HealthyThresholdCount: 2,
      UnhealthyThresholdCount: 3,
      Matcher: { HttpCode: '200' },
      TargetGroupAttributes: [
        { Key: 'load_balancing.algorithm.type', Value: 'least_outstanding_requests' },
        { Key: 'deregistration_delay.timeout_seconds', Value: '30' },
      ],
    },
    'targetgroup/heartbeat/1': {
      type: 'AWS::ElasticLoadBalancingV2::TargetGroup',
      Protocol: 'HTTPS',
      Port: 8443,
      HealthCheckPath: '/',
    },
    [`${region}:listener/443`]: {
      type: 'AWS::ElasticLoadBalancingV2::Listener',
      LoadBalancerArn: `${region}:WebBalancer01234567`,
      Port: 443,
      Protocol: 'HTTPS',
      Certificates: [{ CertificateArn: `certificate/${region}` }],
      DefaultActions: [{ Type: 'forward', TargetGroupArn: 'targetgroup/web/1' }],
    },
    [`${region}:listener/80`]: {
      type: 'AWS::ElasticLoadBalancingV2::Listener',
      LoadBalancerArn: `${region}:WebBalancer01234567`,
      Port: 80,
      Protocol: 'HTTP',
      DefaultActions: [
        { Type: 'redirect', RedirectConfig: { Protocol: 'HTTPS', Port: '443', StatusCode: 'HTTP_301' } },
      ],
    },
    'rule/1': {
      type: 'AWS::ElasticLoadBalancingV2::ListenerRule',
      ListenerArn: `${region}:listener/443`,
      Priority: 1,
      Conditions: [{ Field: 'path-pattern', PathPatternConfig: { Values: ['/__heartbeat__'] } }],
      Actions: [{ Type: 'forward', TargetGroupArn: 'targetgroup/heartbeat/1' }],
    },
    [`zone-${region}`]: {
      type: 'AWS::Route53::HostedZone',
      Name: 'internal.example.org',
      VPCs: [{ VPCId: own('vpc-1'), VPCRegion: region }],
    },
    [`check-${region}`]: {
      type: 'AWS::Route53::HealthCheck',
      HealthCheckConfig: { Type: 'HTTPS', FullyQualifiedDomainName: `${region}.accounts.example.org`, Port: 443 },
    },
    'ring-1.internal.example.org': {
      type: 'AWS::Route53::RecordSet',
      HostedZoneId: `zone-${region}`,
      Name: 'ring-1.internal.example.org',
      Type: 'A',
      TTL: '300',
      ResourceRecords: [`${range}.40.20`],
    },
    'search.internal.example.org': {
      type: 'AWS::Route53::RecordSet',
      HostedZoneId: `zone-${region}`,
      Name: 'search.internal.example.org',
      Type: 'CNAME',
      TTL: '60',
      ResourceRecords: ['ring-1.internal.example.org'],
    },
    [`${region}.accounts.example.org`]: {
      type: 'AWS::Route53::RecordSet',
      HostedZoneId: PUBLIC_ZONE,
      Name: `${region}.accounts.example.org`,
      Type: 'A',
      AliasTarget: alias(false),
    },
    'accounts.example.org': {
      type: 'AWS::Route53::RecordSet',
      HostedZoneId: PUBLIC_ZONE,
      Name: 'accounts.example.org',
      Type: 'A',
      AliasTarget: alias(true),
      Region: region,
      SetIdentifier: region,
      HealthCheckId: `check-${region}`,
    },
  };
}
