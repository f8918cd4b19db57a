/** Presents an environment's L1 resources as the CDK's standard interfaces, in a stack of the adopter. */

import { Names, Stack } from 'aws-cdk-lib';
import { type ISecurityGroup, type IVpc, SecurityGroup, Vpc } from 'aws-cdk-lib/aws-ec2';
import { type IRole, Role } from 'aws-cdk-lib/aws-iam';
import { type ITopic, Topic } from 'aws-cdk-lib/aws-sns';
import { Construct, type IConstruct } from 'constructs';
import { type SubnetKind, subnetCidr } from '../../regions/network-plan.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { Box } from '../box/box.ts';
import { Cluster } from '../cluster/cluster.ts';
import { AccountEvents } from '../events/account-events.ts';
import { InstanceRole } from '../instance/instance-role.ts';
import { stackRoleArn } from '../model/names.ts';
import { OperatorsTopic } from '../monitoring/operators-topic.ts';
import { RegionEndpoints } from '../network/region-endpoints.ts';
import { RegionNetwork } from '../network/region-network.ts';
import { type Reach, subnetKinds } from '../network/subnets.ts';

/** A single-instance environment has only `box`. */
export type ServiceName = 'webhead' | 'keysigner' | 'dbwriter' | 'tokenserver' | 'syncstorage' | 'box';

/**
 * An environment's resources in one region. Policies, rules and subscriptions that you add are created in your stack.
 * The environment's stacks change only by exporting the ids that your template refers to.
 * Each member throws a RangeError if the environment has no such resource in the region.
 */
export interface EnvironmentResources {
  /** Subnet groups are named after what they host, such as `public`, `webhead` or `box`. */
  readonly vpc: IVpc;
  /** Receives the region's alarms. */
  readonly alarmTopic: ITopic;
  /** Receives account events, such as password changes and deletions. A box has none. */
  readonly accountEventsTopic: ITopic;
  /** The role of a service's instances. With `security.permissionsBoundary`, the boundary limits what you grant. */
  role(service: ServiceName): IRole;
  /** The group of a service's instances, or of the VPC `endpoints`. It allows no traffic that you do not add. */
  securityGroup(name: ServiceName | 'endpoints'): ISecurityGroup;
}

/** Cassandra nodes need their fixed addresses, and Image Builder has a subnet in one zone only. */
const RESERVED_SUBNETS: readonly SubnetKind[] = ['ring', 'imageBuilder'];

/** @param stacks the environment's stacks. */
export function importResources(
  scope: Construct,
  environment: Environment,
  stacks: readonly Stack[],
): EnvironmentResources {
  const consumer = Stack.of(scope);
  const regionalStacks = stacks.filter((stack) => stack.environment === consumer.environment);
  if (regionalStacks.length === 0) {
    const allowed = [...new Set(stacks.map((stack) => stack.environment))].join(', ');
    throw new RangeError(`env of the stack ${consumer.node.path}: got ${consumer.environment}, allowed: ${allowed}`);
  }
  const imports = childOf(scope, `picl-idp-${environment.name}`, (id) => new Construct(scope, id));
  const constructs = regionalStacks.flatMap((stack) => stack.node.findAll());
  const required = <Value>(what: string, value: Value | undefined): Value => {
    if (value === undefined) throw new RangeError(`${environment.name} has no ${what} in ${consumer.region}`);
    return value;
  };
  const serviceNamed = (name: ServiceName) => {
    const services = constructs.filter((construct) => construct instanceof Cluster || construct instanceof Box);
    const found = services.find((service) => (service instanceof Box ? 'box' : service.plan.role) === name);
    return required(`service "${name}"`, found);
  };
  const topic = (id: string, arn: string) => childOf(imports, id, () => Topic.fromTopicArn(imports, id, arn));

  return {
    get vpc() {
      const network = required('VPC', firstOf(RegionNetwork, constructs));
      const region = required(
        'VPC',
        environment.regions.find(({ name }) => name === consumer.region),
      );
      return childOf(imports, 'Vpc', (id) =>
        Vpc.fromVpcAttributes(imports, id, vpcAttributes(network, environment, region)),
      );
    },
    get alarmTopic() {
      return topic('Alarms', required('alarm topic', firstOf(OperatorsTopic, constructs)).arn);
    },
    get accountEventsTopic() {
      return topic('AccountEvents', required('account events topic', firstOf(AccountEvents, constructs)).topicArn);
    },
    role: (service) => {
      const { roleName } = required('role', firstOf(InstanceRole, serviceNamed(service).node.findAll()));
      // Inline policies of the same name would overwrite each other if two stacks granted to the role.
      const defaultPolicyName = Names.uniqueResourceName(imports, { maxLength: 100 });
      const hasPath = environment.security?.rolePath !== undefined;
      return childOf(imports, `${service}Role`, (id) =>
        hasPath
          ? Role.fromRoleArn(imports, id, stackRoleArn(environment, roleName), { defaultPolicyName })
          : Role.fromRoleName(imports, id, roleName, { defaultPolicyName }),
      );
    },
    securityGroup: (name) => {
      const { groupId } =
        name === 'endpoints'
          ? required('VPC endpoints', firstOf(RegionEndpoints, constructs)).securityGroup
          : serviceNamed(name).instanceSecurityGroup;
      return childOf(imports, `${name}Group`, (id) =>
        SecurityGroup.fromSecurityGroupId(imports, id, groupId, { allowAllOutbound: false }),
      );
    },
  };
}

function vpcAttributes(network: RegionNetwork, environment: Environment, region: Region) {
  const subnetGroups = (prefix: 'public' | 'private' | 'isolated', reach: Reach) => {
    const kinds = [...subnetKinds(environment, region)]
      .filter(([kind, kindReach]) => kindReach === reach && !RESERVED_SUBNETS.includes(kind))
      .map(([kind]) => kind);
    if (kinds.length === 0) return {};
    const subnets = kinds.flatMap((kind) => region.zones.map((zone) => ({ kind, zone })));
    return {
      [`${prefix}SubnetNames`]: kinds,
      [`${prefix}SubnetIds`]: subnets.map(({ kind, zone }) => network.subnetId(kind, zone)),
      [`${prefix}SubnetIpv4CidrBlocks`]: subnets.map(({ kind, zone }) =>
        subnetCidr(region.cidr, { kind, slot: zone.slot }),
      ),
      [`${prefix}SubnetRouteTableIds`]: subnets.map(
        ({ kind, zone }) => network.routeTablesOf(kind).find(({ zones }) => zones.includes(zone))?.routeTableId,
      ),
    };
  };
  return {
    vpcId: network.vpcId,
    vpcCidrBlock: region.cidr,
    availabilityZones: region.zones.map(({ name }) => name),
    ...subnetGroups('public', 'internet'),
    ...subnetGroups('private', 'nat'),
    ...subnetGroups('isolated', 'none'),
  };
}

function firstOf<Type>(type: new (...args: never[]) => Type, constructs: readonly IConstruct[]): Type | undefined {
  return constructs.find((construct) => construct instanceof type) as Type | undefined;
}

/** Creates a child on first use. */
function childOf<Child extends IConstruct>(scope: Construct, id: string, create: (id: string) => Child): Child {
  return (scope.node.tryFindChild(id) as Child | undefined) ?? create(id);
}
