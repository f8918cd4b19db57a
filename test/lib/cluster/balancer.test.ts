/** Tests the Application Load Balancer construct: listeners, certificate, target groups and attributes. */

import { describe, expect, test } from '@jest/globals';
import type { Stack } from 'aws-cdk-lib';
import { Balancer, type BalancerProps } from '../../../lib/cluster/balancer.ts';
import { SecurityGroup } from '../../../lib/network/security-group.ts';
import { onlyIn, PROD, regionOf, resourcesIn, stackIn } from '../../support/construct-stack.ts';

function stackWith(options: Partial<BalancerProps>): Stack {
  const stack = stackIn(PROD, regionOf(PROD, 0));
  new Balancer(stack, 'Balancer', {
    exposure: 'public',
    subnetIds: ['subnet-1', 'subnet-2'],
    securityGroup: new SecurityGroup(stack, 'Group', { vpcId: 'vpc-1', name: 'balancer' }),
    vpcId: 'vpc-1',
    domainNames: ['accounts.idp.example.org', 'us-east-1.accounts.idp.example.org'],
    publicZoneId: 'Z0PROD789ABCDEFGHIJK',
    instancePort: 8443,
    deletionProtection: true,
    drainSeconds: 30,
    ...options,
  });
  return stack;
}

const publicStack = stackWith({});
const internalStack = stackWith({ exposure: 'internal', domainNames: ['keysigner.internal.idp.example.org'] });
const listeners = (stack: Stack) =>
  resourcesIn(stack, 'AWS::ElasticLoadBalancingV2::Listener').map(({ Properties }) => Properties);

describe('listeners', () => {
  test('a public load balancer redirects HTTP with a 301 and forwards HTTPS', () =>
    expect(listeners(publicStack)).toMatchObject([
      {
        Port: 80,
        Protocol: 'HTTP',
        DefaultActions: [
          { Type: 'redirect', RedirectConfig: { Protocol: 'HTTPS', Port: '443', StatusCode: 'HTTP_301' } },
        ],
      },
      { Port: 443, Protocol: 'HTTPS', DefaultActions: [{ Type: 'forward' }] },
    ]));

  test('an internal load balancer has only an HTTPS listener', () =>
    expect(listeners(internalStack).map(({ Port, Protocol }) => [Port, Protocol])).toEqual([[443, 'HTTPS']]));

  test.each([
    ['public', publicStack],
    ['internal', internalStack],
  ] as const)('the %s load balancer requires TLS 1.2 or later', (_, stack) =>
    expect(listeners(stack).find(({ Port }) => Port === 443)?.SslPolicy).toBe(
      'ELBSecurityPolicy-TLS13-1-2-Res-PQ-2025-09',
    ),
  );

  test('an internal load balancer is not internet-facing', () =>
    expect(onlyIn(internalStack, 'AWS::ElasticLoadBalancingV2::LoadBalancer').Properties.Scheme).toBe('internal'));
});

describe('the certificate', () => {
  test('covers all domain names and validates each in the public zone', () =>
    expect(onlyIn(publicStack, 'AWS::CertificateManager::Certificate').Properties).toMatchObject({
      DomainName: 'accounts.idp.example.org',
      SubjectAlternativeNames: ['us-east-1.accounts.idp.example.org'],
      ValidationMethod: 'DNS',
      DomainValidationOptions: [
        { DomainName: 'accounts.idp.example.org', HostedZoneId: 'Z0PROD789ABCDEFGHIJK' },
        { DomainName: 'us-east-1.accounts.idp.example.org', HostedZoneId: 'Z0PROD789ABCDEFGHIJK' },
      ],
    }));

  test('has no alternative names if there is only one domain name', () =>
    expect(onlyIn(internalStack, 'AWS::CertificateManager::Certificate').Properties).not.toHaveProperty(
      'SubjectAlternativeNames',
    ));
});

describe.each([
  ['clients', ({ id }: { readonly id: string }) => !id.includes('Heartbeat')],
  ['Route 53 health checks', ({ id }: { readonly id: string }) => id.includes('Heartbeat')],
] as const)('the target group for %s', (_, isOfGroup) => {
  const groups = resourcesIn(publicStack, 'AWS::ElasticLoadBalancingV2::TargetGroup').filter(isOfGroup);
  const targets = groups[0]?.Properties ?? {};

  test('exists once', () => expect(groups).toHaveLength(1));

  test('uses HTTPS', () => expect(targets).toMatchObject({ Protocol: 'HTTPS', Port: 8443 }));

  test('checks /__lbheartbeat__, which does not depend on the database', () =>
    expect(targets).toMatchObject({
      HealthCheckProtocol: 'HTTPS',
      HealthCheckPath: '/__lbheartbeat__',
      Matcher: { HttpCode: '200' },
      HealthCheckIntervalSeconds: 5,
      HealthCheckTimeoutSeconds: 3,
      UnhealthyThresholdCount: 2,
    }));

  test("drains for 30 seconds, matching the services' shutdown time", () =>
    expect(attributesOf(targets['TargetGroupAttributes'])).toMatchObject({
      'deregistration_delay.timeout_seconds': '30',
    }));
});

describe('Route 53 health checks', () => {
  test('use a separate target group, so that their failures do not count as client errors', () =>
    expect(onlyIn(publicStack, 'AWS::ElasticLoadBalancingV2::ListenerRule').Properties).toMatchObject({
      Conditions: [{ Field: 'path-pattern', PathPatternConfig: { Values: ['/__heartbeat__'] } }],
      Actions: [
        { Type: 'forward', TargetGroupArn: { 'Fn::GetAtt': [expect.stringContaining('Heartbeat'), 'TargetGroupArn'] } },
      ],
    }));

  test('have no listener rule on an internal load balancer', () => {
    expect(resourcesIn(internalStack, 'AWS::ElasticLoadBalancingV2::ListenerRule')).toEqual([]);
    expect(resourcesIn(internalStack, 'AWS::ElasticLoadBalancingV2::TargetGroup')).toHaveLength(1);
  });
});

describe('the load balancer', () => {
  const attributes = attributesOf(
    onlyIn(publicStack, 'AWS::ElasticLoadBalancingV2::LoadBalancer').Properties.LoadBalancerAttributes,
  );

  test('appends the client address to X-Forwarded-For and drops invalid headers', () =>
    expect(attributes).toMatchObject({
      'routing.http.xff_header_processing.mode': 'append',
      'routing.http.drop_invalid_header_fields.enabled': 'true',
    }));

  test.each([
    ['public', 'true'],
    ['internal', undefined],
  ] as const)('if %s, sets waf.fail_open.enabled to %s', (exposure, value) => {
    const { Properties } = onlyIn(stackWith({ exposure }), 'AWS::ElasticLoadBalancingV2::LoadBalancer');
    expect(attributesOf(Properties.LoadBalancerAttributes)['waf.fail_open.enabled']).toBe(value);
  });

  test('has no access logs, which would contain full URLs', () =>
    expect(Object.keys(attributes).filter((key) => key.startsWith('access_logs'))).toEqual([]));

  test('has deletion protection only if requested', () => {
    const unprotected = stackWith({ deletionProtection: false });
    expect(attributes['deletion_protection.enabled']).toBe('true');
    expect(
      attributesOf(onlyIn(unprotected, 'AWS::ElasticLoadBalancingV2::LoadBalancer').Properties.LoadBalancerAttributes),
    ).toMatchObject({ 'deletion_protection.enabled': 'false' });
  });
});

function attributesOf(list: readonly { Key: string; Value: string }[]): Readonly<Record<string, string>> {
  return Object.fromEntries(list.map(({ Key, Value }) => [Key, Value]));
}
