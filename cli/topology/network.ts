/** Reads VPCs, subnets, routes, peering connections and VPC endpoints from templates. */

import {
  type AssembledStack,
  asArray,
  keyOf,
  type Properties,
  resourcesOf,
  type StackResource,
  type TemplateValue,
  tagOf,
} from './assembly.ts';
import { ANY_IPV4, covers, prefixLength } from './cidr.ts';
import type { Target, ValueResolver } from './values.ts';

interface Network extends StackResource {
  readonly key: string;
  readonly cidr: string;
}

/** The type of a route's target. */
type RouteKind = 'internet' | 'nat' | 'peering';

export interface Route extends StackResource {
  readonly destination: string;
  readonly kind: RouteKind;
  /** The route's target: an internet gateway, a NAT gateway or a peering connection. */
  readonly through: Target;
}

export interface Subnet extends StackResource {
  readonly key: string;
  /** The role of the subnet's instances, for example `keysigner`. */
  readonly kind: string;
  readonly cidr: string;
  /** For example `us-east-1a`. */
  readonly zone: string;
  readonly network: Network;
  readonly routes: readonly Route[];
}

export interface Peering extends StackResource {
  readonly key: string;
  readonly sides: readonly [Network, Network];
}

export interface Endpoint extends StackResource {
  /** The AWS service name, for example `secretsmanager`. */
  readonly service: string;
  readonly kind: 'Interface' | 'Gateway';
  readonly network: Network;
  /** The subnets of an interface endpoint, or the subnets that route to a gateway endpoint. */
  readonly subnets: readonly Subnet[];
}

export interface Networks {
  readonly networks: readonly Network[];
  readonly subnets: readonly Subnet[];
  readonly routes: readonly Route[];
  readonly peerings: readonly Peering[];
  readonly endpoints: readonly Endpoint[];
  /** Resolves a reference to a subnet. @throws RangeError if the value is not one. */
  subnet(value: TemplateValue | undefined, stack: AssembledStack): Subnet;
}

const ROUTE_TARGET_PROPERTIES: readonly (readonly [string, RouteKind])[] = [
  ['GatewayId', 'internet'],
  ['NatGatewayId', 'nat'],
  ['VpcPeeringConnectionId', 'peering'],
];

/** @throws RangeError for a subnet without a route table, or a route with an unsupported target. */
export function readNetworks(stacks: readonly AssembledStack[], values: ValueResolver): Networks {
  const networks = resourcesOf(stacks, 'AWS::EC2::VPC').map((entry) => ({
    ...entry,
    key: keyOf(entry),
    cidr: String(entry.resource.Properties?.['CidrBlock']),
  }));
  const resolveVpc = (value: TemplateValue | undefined, stack: AssembledStack) =>
    findByTarget(networks, values.target(value, stack), `a VPC in ${stack.name}`);
  const routes = resourcesOf(stacks, 'AWS::EC2::Route').map((entry) => readRoute(entry, values));
  const tables = routeTablesBySubnet(stacks, values);
  const subnets = resourcesOf(stacks, 'AWS::EC2::Subnet').map((entry) => {
    const properties = entry.resource.Properties ?? {};
    const table = tables.get(keyOf(entry));
    if (table === undefined) throw new RangeError(`${keyOf(entry)} has no route table`);
    return {
      ...entry,
      key: keyOf(entry),
      kind: tagOf(entry.resource, 'Name')?.split(' ')[0] ?? 'unnamed',
      cidr: String(properties['CidrBlock']),
      zone: String(properties['AvailabilityZone'] ?? 'any'),
      network: resolveVpc(properties['VpcId'], entry.stack),
      routes: routes.filter((route) => tableOf(route, values) === table),
    };
  });
  const subnet = (value: TemplateValue | undefined, stack: AssembledStack) =>
    findByTarget(subnets, values.target(value, stack), `a subnet in ${stack.name}`);
  const peerings = resourcesOf(stacks, 'AWS::EC2::VPCPeeringConnection').map((entry) => {
    const { VpcId: vpcId, PeerVpcId: peerVpcId } = entry.resource.Properties ?? {};
    const sides = [resolveVpc(vpcId, entry.stack), resolveVpc(peerVpcId, entry.stack)] as const;
    return { ...entry, key: keyOf(entry), sides };
  });
  const endpoints = resourcesOf(stacks, 'AWS::EC2::VPCEndpoint').map((entry) => {
    const properties = entry.resource.Properties ?? {};
    const kind = properties['VpcEndpointType'] === 'Gateway' ? ('Gateway' as const) : ('Interface' as const);
    const tableKeys = asArray(properties['RouteTableIds']).map((reference) =>
      targetKey(reference, entry.stack, values),
    );
    return {
      ...entry,
      service: String(properties['ServiceName']).split('.').slice(3).join('.'),
      kind,
      network: resolveVpc(properties['VpcId'], entry.stack),
      subnets:
        kind === 'Gateway'
          ? subnets.filter(({ key }) => tableKeys.includes(tables.get(key) ?? ''))
          : asArray(properties['SubnetIds']).map((reference) => subnet(reference, entry.stack)),
    };
  });
  return { networks, subnets, routes, peerings, endpoints, subnet };
}

/** Classifies a subnet's internet access: `internet` (public), `nat` (outbound only) or `none` (isolated). */
export function internetAccessOf({ routes }: Subnet): 'internet' | 'nat' | 'none' {
  const defaultRoute = routes.find(({ destination }) => destination === ANY_IPV4);
  return defaultRoute === undefined || defaultRoute.kind === 'peering' ? 'none' : defaultRoute.kind;
}

/**
 * Whether one subnet can route to another. Across VPCs, the longest matching route must use the right peering
 * connection.
 */
export function hasRoute({ peerings }: Networks, from: Subnet, to: Subnet): boolean {
  if (from.network === to.network) return true;
  const [route] = from.routes
    .filter(({ destination }) => covers(destination, to.cidr))
    .sort((left, right) => prefixLength(right.destination) - prefixLength(left.destination));
  if (route?.kind !== 'peering') return false;
  const peering = peerings.find(({ key }) => key === keyOf(route.through));
  return peering?.sides.includes(from.network) === true && peering.sides.includes(to.network);
}

function readRoute(entry: StackResource, values: ValueResolver): Route {
  const properties = entry.resource.Properties ?? {};
  for (const [property, kind] of ROUTE_TARGET_PROPERTIES) {
    const through = values.target(properties[property], entry.stack);
    if (through !== undefined)
      return { ...entry, destination: String(properties['DestinationCidrBlock']), kind, through };
  }
  throw new RangeError(`${keyOf(entry)} has no supported route target: ${Object.keys(properties).join(', ')}`);
}

function routeTablesBySubnet(stacks: readonly AssembledStack[], values: ValueResolver): ReadonlyMap<string, string> {
  return new Map(
    resourcesOf(stacks, 'AWS::EC2::SubnetRouteTableAssociation').map(({ stack, resource }) => {
      const { SubnetId: subnetId, RouteTableId: tableId }: Properties = resource.Properties ?? {};
      return [targetKey(subnetId, stack, values), targetKey(tableId, stack, values)] as const;
    }),
  );
}

function tableOf({ resource, stack }: Route, values: ValueResolver): string {
  return targetKey(resource.Properties?.['RouteTableId'], stack, values);
}

function targetKey(value: TemplateValue | undefined, stack: AssembledStack, values: ValueResolver): string {
  const target = values.target(value, stack);
  return target === undefined ? '' : keyOf(target);
}

function findByTarget<Kind extends { readonly key: string }>(
  candidates: readonly Kind[],
  target: Target | undefined,
  expectedDescription: string,
): Kind {
  const match = target === undefined ? undefined : candidates.find(({ key }) => key === keyOf(target));
  if (match === undefined)
    throw new RangeError(`expected ${expectedDescription}, got ${target === undefined ? 'a literal' : keyOf(target)}`);
  return match;
}
