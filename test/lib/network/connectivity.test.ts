/** Tests VPC endpoints, cross-region routes, security group flows and address reservations. */

import { describe, expect, test } from '@jest/globals';
import { Stack } from 'aws-cdk-lib';
import { connectRegions, PeerRoutes } from '../../../lib/network/peering.ts';
import { PoolReservations } from '../../../lib/network/pool-reservations.ts';
import { RegionEndpoints } from '../../../lib/network/region-endpoints.ts';
import { RegionNetwork } from '../../../lib/network/region-network.ts';
import { allow, INTERNET, SecurityGroup } from '../../../lib/network/security-group.ts';
import type { Environment } from '../../../regions/schema.ts';
import { emptyApp, LOADTEST, onlyIn, PROD, regionOf, resourcesIn, stackIn } from '../../support/construct-stack.ts';

function regionIn(environment: Environment, index: number, scope = emptyApp()) {
  const region = regionOf(environment, index);
  const stack = stackIn(environment, region, scope);
  const primary = index === 0;
  return {
    stack,
    region,
    primary,
    network: new RegionNetwork(stack, 'Network', { environment, region, natGateways: 'one' }),
  };
}

describe('endpoints', () => {
  function endpointsOf(environment: Environment, index: number, zones: 'one' | 'all') {
    const { stack, region, network } = regionIn(environment, index);
    // endpoint-policies.test.ts covers the endpoints that `security` adds.
    new RegionEndpoints(stack, 'Endpoints', {
      environment: { ...environment, security: undefined },
      region,
      network,
      zones,
    });
    return resourcesIn(stack, 'AWS::EC2::VPCEndpoint').map(({ Properties }) => Properties);
  }

  const serviceOf = ({ ServiceName: name }: { ServiceName: string }) => name.replace('com.amazonaws.', '');

  test('in a serving region cover the AWS services that its roles call', () =>
    expect(endpointsOf(PROD, 1, 'all').map(serviceOf).sort()).toEqual([
      'us-west-2.ec2',
      'us-west-2.monitoring',
      'us-west-2.s3',
      'us-west-2.secretsmanager',
      'us-west-2.ssm',
      'us-west-2.ssmmessages',
    ]));

  test('in the witness region cover only what its Cassandra node needs', () =>
    expect(endpointsOf(PROD, 2, 'all').map(serviceOf).sort()).toEqual([
      'us-east-2.ec2',
      'us-east-2.secretsmanager',
      'us-east-2.ssm',
      'us-east-2.ssmmessages',
    ]));

  test.each([
    ['all', 3],
    ['one', 1],
  ] as const)('with zones set to %s use %i subnets each and enable private DNS', (zones, count) => {
    const ofInterfaces = endpointsOf(PROD, 0, zones).filter(({ VpcEndpointType: type }) => type === 'Interface');
    expect(ofInterfaces).toHaveLength(5);
    for (const { SubnetIds, PrivateDnsEnabled } of ofInterfaces) {
      expect(SubnetIds).toHaveLength(count);
      expect(PrivateDnsEnabled).toBe(true);
    }
  });

  test("include an S3 gateway only in the log routers' route tables", () => {
    const [gateway] = endpointsOf(PROD, 0, 'all').filter(({ VpcEndpointType: type }) => type === 'Gateway');
    const tables = gateway.RouteTableIds.map(({ 'Fn::GetAtt': [id] }: { 'Fn::GetAtt': [string] }) => id);
    expect(tables.length).toBeGreaterThan(0);
    expect(tables.filter((id: string) => !/^NetworklogRouter/.test(id))).toEqual([]);
  });
});

describe('routes between regions', () => {
  function routesOf(environment: Environment, [local, peer]: readonly [number, number]): readonly string[] {
    const scope = emptyApp();
    const from = regionIn(environment, local, scope);
    const to = regionIn(environment, peer, scope);
    new PeerRoutes(from.stack, 'Routes', { local: from, peer: to, connectionId: 'pcx-1' });
    const routes = resourcesIn(from.stack, 'AWS::EC2::Route').filter(
      ({ Properties }) => Properties.VpcPeeringConnectionId === 'pcx-1',
    );
    return resourcesIn(from.stack, 'AWS::EC2::SubnetRouteTableAssociation')
      .flatMap(({ Properties: { SubnetId: subnet, RouteTableId: table } }) => {
        const [, kind, slot] = /^Network(\w+)Slot(\d)/.exec(subnet['Fn::GetAtt'][0]) ?? [];
        return routes
          .filter(({ Properties }) => Properties.RouteTableId['Fn::GetAtt'][0] === table['Fn::GetAtt'][0])
          .map(({ Properties }) => `${kind} ${slot} to ${Properties.DestinationCidrBlock}`);
      })
      .sort();
  }

  test("connect the secondary region to the primary's Cassandra and OpenSearch subnets", () =>
    expect(routesOf(PROD, [1, 0])).toEqual([
      'logRouter 0 to 10.20.56.0/21',
      'logRouter 1 to 10.20.56.0/21',
      'logRouter 2 to 10.20.56.0/21',
      'ring 0 to 10.20.40.0/21',
      'ring 1 to 10.20.40.0/21',
      'ring 2 to 10.20.40.0/21',
    ]));

  test('include return routes from the primary region', () =>
    expect(routesOf(PROD, [0, 1])).toEqual([
      'ring 0 to 10.21.40.0/21',
      'ring 1 to 10.21.40.0/21',
      'ring 2 to 10.21.40.0/21',
      'search 0 to 10.21.48.0/21',
      'search 1 to 10.21.48.0/21',
      'search 2 to 10.21.48.0/21',
    ]));

  test("connect the witness to the primary's Cassandra and log router subnets", () =>
    expect(routesOf(PROD, [2, 0])).toEqual(['ring 0 to 10.20.40.0/21', 'ring 0 to 10.20.48.0/21']));

  test('connect the witness to log routers only in the primary region, in both directions', () => {
    expect(routesOf(PROD, [2, 1])).toEqual(['ring 0 to 10.21.40.0/21']);
    expect(routesOf(PROD, [1, 2])).toHaveLength(3);
    expect(routesOf(PROD, [1, 2]).filter((route) => !route.startsWith('ring'))).toEqual([]);
    expect(routesOf(PROD, [0, 2]).filter((route) => route.startsWith('logRouter'))).toHaveLength(3);
  });

  test('connect dbwriters to the mail sink in loadtest, but not in prod', () => {
    expect(routesOf(LOADTEST, [1, 0]).filter((route) => route.startsWith('dbwriter'))).toEqual([
      'dbwriter 0 to 10.40.80.0/21',
      'dbwriter 1 to 10.40.80.0/21',
      'dbwriter 2 to 10.40.80.0/21',
    ]);
    expect(routesOf(PROD, [1, 0]).length).toBeGreaterThan(0);
    expect(routesOf(PROD, [1, 0]).filter((route) => route.startsWith('dbwriter'))).toEqual([]);
  });

  test('never include keysigner subnets', () => {
    const all = [...routesOf(PROD, [0, 1]), ...routesOf(PROD, [1, 0]), ...routesOf(LOADTEST, [0, 1])];
    expect(all.length).toBeGreaterThan(0);
    expect(all.filter((route) => /keysigner|10\.\d+\.16\.0/.test(route))).toEqual([]);
  });

  test('use a peering connection that reads the peer VPC id without an export or a custom resource', () => {
    const scope = emptyApp();
    const local = regionIn(PROD, 0, scope);
    const peer = regionIn(PROD, 1, scope);
    connectRegions(local.stack, 'ToWest', { local, peer });
    const { Properties } = onlyIn(local.stack, 'AWS::EC2::VPCPeeringConnection');
    expect(Properties.PeerRegion).toBe('us-west-2');
    expect(Properties.PeerVpcId).toMatchObject({ 'Fn::GetStackOutput': { Region: 'us-west-2' } });
    expect(JSON.stringify(Properties)).not.toContain('Fn::ImportValue');
  });
});

describe('flows', () => {
  function withFlow(make: (stack: Stack, groups: { webheads: SecurityGroup; ring: SecurityGroup }) => void): Stack {
    const stack = new Stack(emptyApp(), 'Flows');
    make(stack, {
      webheads: new SecurityGroup(stack, 'Webheads', { vpcId: 'vpc-1', name: 'webheads' }),
      ring: new SecurityGroup(stack, 'Ring', { vpcId: 'vpc-1', name: 'ring nodes' }),
    });
    return stack;
  }

  test('create an egress and an ingress rule for one port, with a description', () => {
    const stack = withFlow((scope, { webheads, ring }) =>
      allow(scope, 'Read', { from: webheads, to: ring, port: 9042, reason: 'webheads read' }),
    );
    const rule = { IpProtocol: 'tcp', FromPort: 9042, ToPort: 9042, Description: 'webheads read' };
    expect(onlyIn(stack, 'AWS::EC2::SecurityGroupEgress').Properties).toMatchObject(rule);
    expect(onlyIn(stack, 'AWS::EC2::SecurityGroupIngress').Properties).toMatchObject(rule);
  });

  test('to the internet create only an egress rule', () => {
    const stack = withFlow((scope, { webheads }) =>
      allow(scope, 'Push', { from: webheads, to: INTERNET, port: 443, reason: 'pushes' }),
    );
    expect(onlyIn(stack, 'AWS::EC2::SecurityGroupEgress').Properties.CidrIp).toBe('0.0.0.0/0');
    expect(resourcesIn(stack, 'AWS::EC2::SecurityGroupIngress')).toEqual([]);
  });

  test('are denied by default in both directions', () => {
    const stack = withFlow(() => undefined);
    const groups = resourcesIn(stack, 'AWS::EC2::SecurityGroup');
    expect(groups).toHaveLength(2);
    for (const { Properties } of groups) {
      expect(Properties).not.toHaveProperty('SecurityGroupIngress');
      expect(Properties.SecurityGroupEgress).toMatchObject([{ CidrIp: '255.255.255.255/32', IpProtocol: 'icmp' }]);
    }
    expect(resourcesIn(stack, 'AWS::EC2::SecurityGroupEgress')).toEqual([]);
  });
});

describe('fixed addresses', () => {
  function reservedIn(environment: Environment, index: number): readonly string[] {
    const { stack, region, network } = regionIn(environment, index);
    new PoolReservations(stack, 'Reservations', { network, region });
    return resourcesIn(stack, 'AWS::EC2::SubnetCidrReservation').map(({ Properties }) => Properties.Cidr);
  }

  test('are reserved for Cassandra nodes and load balancers', () => {
    const reserved = reservedIn(PROD, 0);
    expect(reserved).toHaveLength(9);
    expect(reserved).toEqual(expect.arrayContaining(['10.20.40.16/28', '10.20.41.8/29', '10.20.50.8/29']));
  });

  test('are also reserved in the witness region', () =>
    expect(reservedIn(PROD, 2)).toEqual(['10.22.40.8/29', '10.22.40.16/28']));
});
