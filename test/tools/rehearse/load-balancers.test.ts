/** Tests how load balancers are read from templates and translated to HAProxy configuration. */

import { expect, test } from '@jest/globals';
import { type LoadBalancer, readLoadBalancers } from '../../../tools/rehearse/load-balancers/declared.ts';
import {
  type HaproxyFiles,
  renderHaproxyConfig,
  serverOptions,
} from '../../../tools/rehearse/load-balancers/haproxy-config.ts';
import { EAST, edgeRegistry } from './support/edge-fixtures.ts';

const FILES: HaproxyFiles = {
  control: '/c',
  state: '/s',
  unreachableResponse: '/u',
  certificate: (port) => `/${port}.pem`,
};

test('a load balancer gets an unreserved address in each of its subnets', () => {
  const [east] = readLoadBalancers(edgeRegistry());
  expect(east?.name).toBe('web-balancer.us-east-1');
  expect(east?.links).toEqual([
    expect.objectContaining({ subnetId: 'subnet-1', isPublic: true, securityGroupIds: ['sg-web'] }),
    expect.objectContaining({ subnetId: 'subnet-2', region: EAST }),
  ]);
  // 128 to 191 are reserved, and 255 is for broadcasts.
  const [first = '', second = ''] = east?.links.map(({ address }) => address) ?? [];
  expect(Number(/^10\.40\.0\.(\d+)$/.exec(first)?.[1])).toBeGreaterThan(191);
  expect(Number(/^10\.40\.1\.(\d+)$/.exec(second)?.[1])).toBeGreaterThan(127);
});

test('adding a load balancer does not change the addresses of an existing one', () => {
  const other = {
    type: 'AWS::ElasticLoadBalancingV2::LoadBalancer',
    Type: 'application',
    Subnets: ['subnet-1', 'subnet-2'],
  };
  const [before] = readLoadBalancers(edgeRegistry());
  const [after, added] = readLoadBalancers(edgeRegistry({ OtherBalancer01234567: other }));
  expect(after?.links).toEqual(before?.links);
  expect(added?.links[0]?.address).not.toBe(before?.links[0]?.address);
});

test('an NLB uses the fixed addresses from its template', () => {
  const ring = {
    type: 'AWS::ElasticLoadBalancingV2::LoadBalancer',
    Type: 'network',
    SubnetMappings: [{ SubnetId: 'subnet-1', PrivateIPv4Address: '10.40.0.130' }],
  };
  const [, found] = readLoadBalancers(edgeRegistry({ RingBalancer01234567: ring }));
  expect(found).toMatchObject({ kind: 'network', links: [{ address: '10.40.0.130', isPublic: false }] });
});

test('rejects an unsupported rule condition by name', () => {
  const rule = {
    type: 'AWS::ElasticLoadBalancingV2::ListenerRule',
    ListenerArn: 'us-east-1:listener/443',
    Conditions: [{ Field: 'host-header' }],
  };
  expect(() => readLoadBalancers(edgeRegistry({ 'rule/2': rule }))).toThrow(
    'condition of a listener rule: got "host-header", allowed: path-pattern',
  );
});

test('does not retry a failed request on another target', () => {
  expect(linesOf('defaults')).toContain('retries 0');
  expect(renderHaproxyConfig(web(), FILES, { checksAsDeclared: true })).not.toMatch(/redispatch|retry-on/);
});

test('health checks use the declared interval, or a shortened one of at least 5 s', () => {
  const targets = new Map([['web', [{ address: '10.40.8.4', port: 8443 }]]]);
  const server = (checksAsDeclared: boolean) =>
    /server 10\.40\.8\.4:8443 .* check .*/.exec(renderHaproxyConfig(web(), FILES, { checksAsDeclared }, targets))?.[0];
  expect(server(true)).toContain('check inter 7500 fastinter 2500 rise 2 fall 3');
  expect(server(false)).toContain('check inter 5000 rise 2 fall 3');
});

test('the checks of a silent target add up to two intervals and one timeout, as on AWS', () => {
  const [options] = web().groups.map((group) => {
    const check = { ...group.check, intervalSeconds: 5, timeoutSeconds: 3, unhealthyThreshold: 2 };
    return serverOptions({ ...group, check }, { address: '10.40.8.4', port: 8443 }, { checksAsDeclared: false }, true);
  });
  // 13 s: 4 s until the next check, a 4 s connection attempt, a 1 s pause, and a second attempt.
  expect(options).toContain('check inter 4000 fastinter 1000 rise 2 fall 2');
});

test('each rule routes to its target group, and fails open if no target is healthy', () => {
  expect(linesOf('frontend port-443').filter((line) => /use_backend|path/.test(line))).toEqual([
    'http-request set-var(txn.rule) int(1) if { path -m reg "^(/__heartbeat__)\\$" }',
    'use_backend web if { var(txn.rule) -m int 0 } { nbsrv(web) gt 0 }',
    'use_backend web if { var(txn.rule) -m int 0 } { stopping }',
    'use_backend web-all if { var(txn.rule) -m int 0 }',
    'use_backend heartbeat if { var(txn.rule) -m int 1 } { nbsrv(heartbeat) gt 0 }',
    'use_backend heartbeat if { var(txn.rule) -m int 1 } { stopping }',
    'use_backend heartbeat-all if { var(txn.rule) -m int 1 }',
  ]);
});

function web(): LoadBalancer {
  const [balancer] = readLoadBalancers(edgeRegistry());
  if (balancer === undefined) throw new RangeError('the fixture has no load balancer');
  return balancer;
}

function linesOf(section: string): readonly string[] {
  const text = renderHaproxyConfig(web(), FILES, { checksAsDeclared: true });
  const found = text.split('\n\n').find((one) => one.startsWith(`${section}\n`));
  return found?.split('\n').map((line) => line.trim()) ?? [];
}
