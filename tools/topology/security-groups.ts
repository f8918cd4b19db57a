/** Reads security groups, with their members, subnets and rules, from templates. */

import {
  type AssembledStack,
  items,
  keyOf,
  members,
  type Properties,
  resourcesOf,
  type StackResource,
  type TemplateValue,
} from '../../operator/assembly.ts';
import type { Machines } from './machines.ts';
import type { Networks, Subnet } from './network.ts';
import type { Values } from './values.ts';

/** A resource that a security group is attached to. */
interface GroupMember extends StackResource {
  readonly subnets: readonly Subnet[];
}

export interface SecurityGroup extends StackResource {
  readonly key: string;
  /** The group's description, for example `keysigner machines`. */
  readonly name: string;
  readonly bearers: readonly GroupMember[];
  /** Subnets of its members. */
  readonly subnets: readonly Subnet[];
  readonly rules: readonly Rule[];
}

/** A rule's peer: a security group key, a CIDR block or a prefix list. */
type Peer = { readonly group: string } | { readonly cidr: string } | { readonly prefixList: string };

export interface Rule extends StackResource {
  readonly way: 'in' | 'out';
  readonly group: string;
  readonly peer: Peer;
  readonly protocol: string;
  readonly fromPort: number;
  readonly toPort: number;
  readonly why: string;
}

const RULES: Readonly<Record<string, Rule['way']>> = {
  'AWS::EC2::SecurityGroupIngress': 'in',
  'AWS::EC2::SecurityGroupEgress': 'out',
};

export function readSecurityGroups(
  stacks: readonly AssembledStack[],
  values: Values,
  { networks, machines }: { readonly networks: Networks; readonly machines: readonly Machines[] },
): readonly SecurityGroup[] {
  const bearers = [...bearersOfMachines(machines), ...otherBearers(stacks, values, networks)];
  const rules = [...rulesBeside(stacks, values), ...rulesWithin(stacks, values)];
  return resourcesOf(stacks, 'AWS::EC2::SecurityGroup').map((place) => {
    const key = keyOf(place);
    const own = bearers.filter(({ groups }) => groups.includes(key));
    return {
      ...place,
      key,
      name: String(place.resource.Properties?.['GroupDescription']),
      bearers: own,
      subnets: [...new Set(own.flatMap(({ subnets }) => subnets))],
      rules: rules.filter(({ group }) => group === key),
    };
  });
}

type MemberOfGroups = GroupMember & { readonly groups: readonly string[] };

function bearersOfMachines(machines: readonly Machines[]): readonly MemberOfGroups[] {
  return machines.map((machine) => ({ ...machine, groups: machine.groups.map(keyOf) }));
}

/** Extracts the subnets and security groups of each resource type. */
const BEARERS: Readonly<Record<string, (properties: Properties) => readonly [TemplateValue[], TemplateValue[]]>> = {
  'AWS::ElasticLoadBalancingV2::LoadBalancer': (balancer) => [
    [...items(balancer['Subnets']), ...items(balancer['SubnetMappings']).map((one) => members(one)['SubnetId'] ?? '')],
    [...items(balancer['SecurityGroups'])],
  ],
  'AWS::EC2::VPCEndpoint': ({ SubnetIds: subnets, SecurityGroupIds: groups }) => [
    [...items(subnets)],
    [...items(groups)],
  ],
  'AWS::EC2::NetworkInterface': ({ SubnetId: subnet, GroupSet: groups }) => [[subnet ?? ''], [...items(groups)]],
  'AWS::OpenSearchService::Domain': ({ VPCOptions: options }) => [
    [...items(members(options)['SubnetIds'])],
    [...items(members(options)['SecurityGroupIds'])],
  ],
  'AWS::ImageBuilder::InfrastructureConfiguration': ({ SubnetId: subnet, SecurityGroupIds: groups }) => [
    [subnet ?? ''],
    [...items(groups)],
  ],
};

function otherBearers(
  stacks: readonly AssembledStack[],
  values: Values,
  networks: Networks,
): readonly MemberOfGroups[] {
  return resourcesOf(stacks, ...Object.keys(BEARERS)).map((place) => {
    const [subnets, groups] = BEARERS[place.resource.Type]?.(place.resource.Properties ?? {}) ?? [[], []];
    return {
      ...place,
      subnets: subnets.map((one) => networks.subnet(one, place.stack)),
      groups: groups.flatMap((one) => {
        const target = values.target(one, place.stack);
        return target === undefined ? [] : [keyOf(target)];
      }),
    };
  });
}

/** Reads standalone ingress and egress resources. */
function rulesBeside(stacks: readonly AssembledStack[], values: Values): readonly Rule[] {
  return resourcesOf(stacks, ...Object.keys(RULES)).map((place) => {
    const properties = place.resource.Properties ?? {};
    const way = RULES[place.resource.Type] ?? 'in';
    return readRule({ place, way, properties, group: groupKey(properties['GroupId'], place.stack, values) }, values);
  });
}

/** Reads inline rules, except the dummy egress rule that blocks all outbound traffic. */
function rulesWithin(stacks: readonly AssembledStack[], values: Values): readonly Rule[] {
  return resourcesOf(stacks, 'AWS::EC2::SecurityGroup').flatMap((place) => {
    const { SecurityGroupIngress: ingress, SecurityGroupEgress: egress } = place.resource.Properties ?? {};
    const read = (way: Rule['way']) => (rule: TemplateValue) =>
      readRule({ place, way, properties: members(rule), group: keyOf(place) }, values);
    // A group without egress rules allows all outbound traffic.
    const unsaid: Properties = { IpProtocol: '-1', CidrIp: '0.0.0.0/0', Description: 'default egress rule' };
    const out = egress === undefined ? [unsaid] : items(egress).filter((rule) => !letsNothingOut(members(rule)));
    return [...items(ingress).map(read('in')), ...out.map(read('out'))];
  });
}

function letsNothingOut({ CidrIp: cidr, IpProtocol: protocol }: Properties): boolean {
  return cidr === '255.255.255.255/32' && protocol === 'icmp';
}

interface Written {
  readonly place: StackResource;
  readonly way: Rule['way'];
  readonly properties: Properties;
  readonly group: string;
}

function readRule({ place, way, properties, group }: Written, values: Values): Rule {
  const protocol = String(properties['IpProtocol']);
  return {
    ...place,
    way,
    group,
    peer: peerOf(way, properties, place.stack, values),
    protocol,
    fromPort: protocol === '-1' ? 0 : Number(properties['FromPort']),
    toPort: protocol === '-1' ? 65_535 : Number(properties['ToPort']),
    why: String(properties['Description'] ?? ''),
  };
}

function peerOf(way: Rule['way'], properties: Properties, stack: AssembledStack, values: Values): Peer {
  const side = way === 'in' ? 'Source' : 'Destination';
  const group = properties[`${side}SecurityGroupId`];
  if (group !== undefined) return { group: groupKey(group, stack, values) };
  const prefixList = properties[`${side}PrefixListId`];
  if (prefixList !== undefined) return { prefixList: values.text(prefixList, stack) };
  return { cidr: values.text(properties['CidrIp'], stack) };
}

function groupKey(value: TemplateValue | undefined, stack: AssembledStack, values: Values): string {
  const target = values.target(value, stack);
  if (target === undefined) throw new RangeError(`${stack.name} refers to a security group outside these stacks`);
  return keyOf(target);
}
