/** A registry fixture with two small peered VPCs. */

import type { Properties } from '../../../../cli/topology/assembly.ts';
import { createResourceRegistry, type WritableRegistry } from '../../../../tools/trial/resource-registry.ts';
import { registryWith } from '../support/aws-fixtures.ts';

type Declared = Properties & { readonly type: string };

const EAST: Readonly<Record<string, Declared>> = {
  'vpc-1': { type: 'AWS::EC2::VPC', CidrBlock: '10.40.0.0/16' },
  'subnet-public': subnet('10.40.0.0/24'),
  'subnet-webhead': subnet('10.40.8.0/24'),
  'subnet-ring': subnet('10.40.40.0/28'),
  'rtbassoc-1': {
    type: 'AWS::EC2::SubnetRouteTableAssociation',
    SubnetId: 'subnet-public',
    RouteTableId: 'rtb-public',
  },
  'rtbassoc-2': {
    type: 'AWS::EC2::SubnetRouteTableAssociation',
    SubnetId: 'subnet-webhead',
    RouteTableId: 'rtb-webhead',
  },
  'rtbassoc-3': { type: 'AWS::EC2::SubnetRouteTableAssociation', SubnetId: 'subnet-ring', RouteTableId: 'rtb-ring' },
  'rtb-public|0.0.0.0/0': { ...route('rtb-public', '0.0.0.0/0'), GatewayId: 'igw-1' },
  'rtb-webhead|0.0.0.0/0': { ...route('rtb-webhead', '0.0.0.0/0'), NatGatewayId: 'nat-1' },
  'rtb-ring|10.41.40.0/21': { ...route('rtb-ring', '10.41.40.0/21'), VpcPeeringConnectionId: 'pcx-1' },
  'nat-1': { type: 'AWS::EC2::NatGateway', SubnetId: 'subnet-public', AllocationId: 'eipalloc-1' },
  '54.214.0.7': { type: 'AWS::EC2::EIP' },
  'pcx-1': { type: 'AWS::EC2::VPCPeeringConnection', VpcId: 'vpc-1', PeerVpcId: 'vpc-2', PeerRegion: 'us-west-2' },
  'scr-1': { type: 'AWS::EC2::SubnetCidrReservation', SubnetId: 'subnet-ring', Cidr: '10.40.40.12/30' },
  'eni-1': { type: 'AWS::EC2::NetworkInterface', SubnetId: 'subnet-ring', PrivateIpAddress: '10.40.40.11' },
  'vpce-1': {
    type: 'AWS::EC2::VPCEndpoint',
    VpcEndpointType: 'Interface',
    ServiceName: 'com.amazonaws.us-east-1.ssm',
    SubnetIds: ['subnet-ring', 'subnet-public'],
    SecurityGroupIds: ['sg-endpoints'],
  },
  'sg-endpoints': {
    type: 'AWS::EC2::SecurityGroup',
    SecurityGroupEgress: [{ IpProtocol: 'icmp', CidrIp: '255.255.255.255/32' }],
  },
  'sg-webhead': {
    type: 'AWS::EC2::SecurityGroup',
    SecurityGroupIngress: [{ IpProtocol: 'tcp', FromPort: 8000, ToPort: 8010, CidrIp: '10.40.0.0/24' }],
  },
  'sgr-1': {
    type: 'AWS::EC2::SecurityGroupIngress',
    GroupId: 'sg-endpoints',
    SourceSecurityGroupId: 'sg-webhead',
    IpProtocol: 'tcp',
    FromPort: 443,
    ToPort: 443,
  },
};

const WEST: Readonly<Record<string, Declared>> = {
  'vpc-2': { type: 'AWS::EC2::VPC', CidrBlock: '10.41.0.0/16' },
};

export function twoRegions(): WritableRegistry {
  const registry = createResourceRegistry();
  for (const one of registryWith(EAST, 'loadtest-us-east-1-network').resources) {
    registry.add(one.resource.Type === 'AWS::EC2::EIP' ? { ...one, attributes: { AllocationId: 'eipalloc-1' } } : one);
  }
  for (const one of registryWith(WEST, 'loadtest-us-west-2-network').resources) {
    registry.add({ ...one, stack: { ...one.stack, region: 'us-west-2' } });
  }
  return registry;
}

function subnet(range: string): Declared {
  return { type: 'AWS::EC2::Subnet', CidrBlock: range, AvailabilityZone: 'us-east-1a' };
}

function route(table: string, destination: string): Declared {
  return { type: 'AWS::EC2::Route', RouteTableId: table, DestinationCidrBlock: destination };
}
