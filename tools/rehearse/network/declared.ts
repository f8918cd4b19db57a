/**
 * Reads each region's VPC, with its subnets, routes and security groups, from the resources deployed in a rehearsal
 * (the local emulation of AWS).
 */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/topology/assembly.ts';
import type { CreatedResource, ResourceRegistry } from '../../trial/resource-registry.ts';

export type RouteTarget =
  | { readonly kind: 'internet' }
  /** `subnetId` is the NAT gateway's subnet. The gateway fails when that subnet's zone does. */
  | { readonly kind: 'nat'; readonly elasticAddress: string; readonly subnetId: string }
  | { readonly kind: 'peering'; readonly peeringId: string };

export interface Route {
  readonly destination: string;
  readonly target: RouteTarget;
}

export interface Subnet {
  readonly id: string;
  readonly range: string;
  /** For example us-east-1a. */
  readonly zone: string;
  readonly routes: readonly Route[];
  /** Whether the subnet has a route to an S3 gateway endpoint. */
  readonly reachesS3: boolean;
}

/** The source or destination of a rule: a security group, a CIDR block or an AWS-managed prefix list. */
export type Peer = { readonly groupId: string } | { readonly range: string } | { readonly prefixListId: string };

export interface SecurityGroupRule {
  readonly direction: 'in' | 'out';
  readonly groupId: string;
  readonly peer: Peer;
  /** `tcp`, `udp`, `icmp`, or `-1` for all. */
  readonly protocol: string;
  readonly fromPort: number;
  readonly toPort: number;
}

export interface InterfaceEndpoint {
  readonly id: string;
  /** For example `com.amazonaws.us-east-1.secretsmanager`. */
  readonly serviceName: string;
  readonly subnetIds: readonly string[];
  readonly groupIds: readonly string[];
}

export interface RegionNetwork {
  readonly region: string;
  readonly vpcId: string;
  readonly range: string;
  readonly subnets: readonly Subnet[];
  readonly groupIds: readonly string[];
  readonly rules: readonly SecurityGroupRule[];
  readonly endpoints: readonly InterfaceEndpoint[];
  readonly elasticAddresses: readonly string[];
}

export interface Peering {
  readonly id: string;
  readonly regions: readonly [string, string];
}

/** A security group without egress rules allows all outbound traffic. */
const ALLOW_ALL: Properties = { IpProtocol: '-1', CidrIp: '0.0.0.0/0' };
/** The placeholder destination that the CDK uses to disallow all outbound traffic. */
const NO_TRAFFIC_CIDR = '255.255.255.255/32';

/** @throws RangeError if a region has several VPCs or a route has an unsupported target. */
export function readRegionNetworks(registry: ResourceRegistry): readonly RegionNetwork[] {
  const networks = registry.ofType('AWS::EC2::VPC').map((vpc) => readRegionNetwork(registry, vpc));
  const regions = new Set(networks.map(({ region }) => region));
  if (regions.size < networks.length) throw new RangeError('a rehearsal supports at most one VPC per region');
  return networks;
}

export function readPeerings(registry: ResourceRegistry): readonly Peering[] {
  return registry.ofType('AWS::EC2::VPCPeeringConnection').map(({ physicalId, stack, declared }) => ({
    id: physicalId,
    regions: [stack.region, String(declared['PeerRegion'] ?? stack.region)],
  }));
}

function readRegionNetwork(registry: ResourceRegistry, vpc: CreatedResource): RegionNetwork {
  const { region } = vpc.stack;
  const inRegion = (type: string) => registry.ofType(type).filter(({ stack }) => stack.region === region);
  const endpoints = inRegion('AWS::EC2::VPCEndpoint');
  const groups = inRegion('AWS::EC2::SecurityGroup');
  const routeTableBySubnet = new Map(
    inRegion('AWS::EC2::SubnetRouteTableAssociation').map(({ declared }) => [
      String(declared['SubnetId']),
      String(declared['RouteTableId']),
    ]),
  );
  const routesByTable = Map.groupBy(inRegion('AWS::EC2::Route'), ({ declared }) => String(declared['RouteTableId']));
  const tablesWithS3Route = new Set(endpoints.flatMap(({ declared }) => asArray(declared['RouteTableIds'])));
  return {
    region,
    vpcId: vpc.physicalId,
    range: String(vpc.declared['CidrBlock']),
    subnets: inRegion('AWS::EC2::Subnet').map(({ physicalId: id, declared }) => {
      // A subnet without an association uses the main route table, which has only the local route.
      const table = routeTableBySubnet.get(id) ?? '';
      return {
        id,
        range: String(declared['CidrBlock']),
        zone: String(declared['AvailabilityZone']),
        routes: (routesByTable.get(table) ?? []).map((route) => readRoute(route, registry)),
        reachesS3: tablesWithS3Route.has(table),
      };
    }),
    groupIds: groups.map(({ physicalId }) => physicalId),
    rules: [
      ...groups.flatMap(inlineRules),
      ...inRegion('AWS::EC2::SecurityGroupIngress').map(({ declared }) => readRule('in', declared)),
      ...inRegion('AWS::EC2::SecurityGroupEgress').map(({ declared }) => readRule('out', declared)),
    ].filter(({ peer }) => !('range' in peer && peer.range === NO_TRAFFIC_CIDR)),
    elasticAddresses: inRegion('AWS::EC2::EIP').map(({ physicalId }) => physicalId),
    endpoints: endpoints
      .filter(({ declared }) => declared['VpcEndpointType'] === 'Interface')
      .map(({ physicalId: id, declared }) => ({
        id,
        serviceName: String(declared['ServiceName']),
        subnetIds: asArray(declared['SubnetIds']).map(String),
        groupIds: asArray(declared['SecurityGroupIds']).map(String),
      })),
  };
}

function readRoute({ stack, physicalId, declared }: CreatedResource, registry: ResourceRegistry): Route {
  const { GatewayId: gateway, NatGatewayId: nat, VpcPeeringConnectionId: peering } = declared;
  const destination = String(declared['DestinationCidrBlock']);
  if (gateway !== undefined) return { destination, target: { kind: 'internet' } };
  if (peering !== undefined) return { destination, target: { kind: 'peering', peeringId: String(peering) } };
  if (nat === undefined) throw new RangeError(`${physicalId} has an unsupported route target`);
  const { SubnetId: subnetId, AllocationId: allocationId } =
    registry.byPhysicalId(String(nat), stack.region)?.declared ?? {};
  const address = registry
    .ofType('AWS::EC2::EIP')
    .find(({ attributes }) => attributes['AllocationId'] === allocationId);
  if (address === undefined) throw new RangeError(`NAT gateway ${nat} has no Elastic IP address`);
  return { destination, target: { kind: 'nat', elasticAddress: address.physicalId, subnetId: String(subnetId) } };
}

/** Returns a security group's inline rules. */
function inlineRules({ physicalId: groupId, declared }: CreatedResource): readonly SecurityGroupRule[] {
  const { SecurityGroupIngress: ingress, SecurityGroupEgress: egress = [ALLOW_ALL] } = declared;
  const ruleReader = (direction: SecurityGroupRule['direction']) => (rule: TemplateValue) =>
    readRule(direction, { ...asObject(rule), GroupId: groupId });
  return [...asArray(ingress).map(ruleReader('in')), ...asArray(egress).map(ruleReader('out'))];
}

function readRule(direction: SecurityGroupRule['direction'], declared: Properties): SecurityGroupRule {
  const protocol = String(declared['IpProtocol']);
  return {
    direction,
    groupId: String(declared['GroupId']),
    peer: readPeer(direction === 'in' ? 'Source' : 'Destination', declared),
    protocol,
    fromPort: Number(declared['FromPort'] ?? 0),
    toPort: Number(declared['ToPort'] ?? 65_535),
  };
}

function readPeer(side: 'Source' | 'Destination', declared: Properties): Peer {
  const { [`${side}SecurityGroupId`]: groupId, [`${side}PrefixListId`]: prefixListId, CidrIp: range } = declared;
  if (groupId !== undefined) return { groupId: String(groupId) };
  if (prefixListId !== undefined) return { prefixListId: String(prefixListId) };
  // IPv6 is not emulated, so an IPv6 rule matches nothing.
  return { range: String(range ?? NO_TRAFFIC_CIDR) };
}
