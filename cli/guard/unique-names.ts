/**
 * The AWS uniqueness constraints that `npm run guard` checks, by resource type: a name, an IP address, or an attachment
 * that a parent resource can have only once.
 */

import {
  type AssembledStack,
  asArray,
  asObject,
  type Properties,
  type Resource,
  type StackResource,
  type TemplateValue,
} from '../assembly.ts';
import type { ValueResolver } from '../topology/values.ts';

interface UniqueConstraint {
  /** The label used in messages. */
  readonly called: string;
  /** The properties that together must be unique. */
  readonly of: readonly string[];
  /** A list property whose items must each be unique. */
  readonly each?: string;
  /** Whether the constraint applies to a resource. @default - always */
  readonly isGiven?: (properties: Properties) => boolean;
  /** Set if a duplicate silently overwrites the original, so that deleting the original removes both. */
  readonly isOverwritten?: true;
}

const name = (...of: readonly string[]): UniqueConstraint => ({ called: 'name', of });
const overwritten = (called: string, property: string, isList = false): UniqueConstraint => ({
  called,
  ...(isList ? { of: [], each: property } : { of: [property] }),
  isOverwritten: true,
});

/**
 * Based on the CloudFormation and service API documentation. The entries for policies, WAF and EC2's one-per-parent
 * resources were written from memory.
 */
const CONSTRAINTS: Readonly<Record<string, UniqueConstraint | readonly UniqueConstraint[]>> = {
  'AWS::Backup::BackupVault': name('BackupVaultName'),
  'AWS::Budgets::Budget': name('Budget.BudgetName'),
  'AWS::CloudWatch::Alarm': name('AlarmName'),
  'AWS::CloudWatch::Dashboard': name('DashboardName'),
  'AWS::EC2::FlowLog': { called: 'destination', of: ['ResourceId', 'TrafficType', 'LogGroupName', 'LogDestination'] },
  'AWS::EC2::NetworkInterface': { called: 'address', of: ['SubnetId', 'PrivateIpAddress'] },
  'AWS::EC2::Route': { called: 'destination', of: ['RouteTableId', 'DestinationCidrBlock'] },
  'AWS::EC2::SecurityGroupEgress': { called: 'rule', of: ruleOf('Destination') },
  'AWS::EC2::SecurityGroupIngress': { called: 'rule', of: ruleOf('Source') },
  'AWS::EC2::Subnet': { called: 'range', of: ['VpcId', 'CidrBlock'] },
  'AWS::EC2::SubnetCidrReservation': { called: 'range', of: ['SubnetId', 'Cidr'] },
  'AWS::EC2::SubnetRouteTableAssociation': { called: 'subnet', of: ['SubnetId'] },
  'AWS::EC2::VPCEndpoint': [
    {
      called: 'private DNS name',
      of: ['VpcId', 'ServiceName'],
      isGiven: ({ PrivateDnsEnabled: isPrivate }) => isPrivate === true,
    },
    { called: 'route', of: ['ServiceName'], each: 'RouteTableIds' },
  ],
  'AWS::EC2::VPCGatewayAttachment': { called: 'network', of: ['VpcId'] },
  'AWS::EC2::VPCPeeringConnection': { called: 'pair of VPCs', of: ['VpcId', 'PeerVpcId'] },
  'AWS::ElasticLoadBalancingV2::Listener': { called: 'port', of: ['LoadBalancerArn', 'Port'] },
  'AWS::ElasticLoadBalancingV2::ListenerRule': { called: 'priority', of: ['ListenerArn', 'Priority'] },
  'AWS::ImageBuilder::DistributionConfiguration': name('Name'),
  'AWS::ImageBuilder::ImagePipeline': name('Name'),
  'AWS::ImageBuilder::InfrastructureConfiguration': name('Name'),
  'AWS::ImageBuilder::LifecyclePolicy': name('Name'),
  'AWS::KMS::Alias': name('AliasName'),
  'AWS::Logs::LogGroup': name('LogGroupName'),
  'AWS::Logs::ResourcePolicy': name('PolicyName'),
  'AWS::OpenSearchService::Domain': name('DomainName'),
  'AWS::Route53::RecordSet': name('HostedZoneId', 'Name', 'Type', 'SetIdentifier'),
  'AWS::S3::Bucket': name('BucketName'),
  'AWS::S3::BucketPolicy': { called: 'bucket', of: ['Bucket'] },
  'AWS::SES::ConfigurationSet': name('Name'),
  'AWS::SES::EmailIdentity': name('EmailIdentity'),
  'AWS::SNS::Topic': name('TopicName'),
  'AWS::SNS::TopicPolicy': overwritten('topic', 'Topics', true),
  'AWS::SQS::Queue': name('QueueName'),
  'AWS::SQS::QueuePolicy': overwritten('queue', 'Queues', true),
  'AWS::SSM::Document': name('Name'),
  'AWS::Scheduler::ScheduleGroup': name('Name'),
  'AWS::SecretsManager::Secret': name('Name'),
  'AWS::WAFv2::IPSet': name('Name', 'Scope'),
  'AWS::WAFv2::LoggingConfiguration': { called: 'firewall', of: ['ResourceArn'] },
  'AWS::WAFv2::WebACL': name('Name', 'Scope'),
  'AWS::WAFv2::WebACLAssociation': overwritten('load balancer', 'ResourceArn'),
};
/** Properties that may be absent from a unique key. */
const OPTIONAL = ['SetIdentifier', 'CidrIp', 'FromPort', 'ToPort', 'LogGroupName', 'LogDestination'];
/** Types whose names are unique across regions. */
const GLOBAL = ['AWS::Budgets::Budget', 'AWS::Route53::RecordSet', 'AWS::S3::Bucket'];
/** Snapshots mask release hashes, so two names that contain the mask may really differ. */
const MASKED = '<hash>';

export const NAMED_TYPES = Object.keys(CONSTRAINTS);

/** A unique name that a resource occupies in one account and region. */
export interface TakenName extends Pick<UniqueConstraint, 'called' | 'isOverwritten'> {
  /** Equal for two resources that cannot coexist. */
  readonly key: string;
}

/** Whether a property is part of the unique key. If so, a replacement caused by changing it does not conflict. */
export function isInUniqueKey({ Type: type }: Resource, property: string): boolean {
  return constraintsFor(type).some(({ of, each }) => of.includes(property) || each === property);
}

/** Lists the unique names that a resource occupies, including those of a secret's replicas in other regions. */
export function takenNames(entry: StackResource, values: ValueResolver): readonly TakenName[] {
  return constraintsFor(entry.resource.Type).flatMap((one) =>
    keysOf(one, entry, values).map((key) => ({ ...one, key })),
  );
}

function constraintsFor(type: string): readonly UniqueConstraint[] {
  const found = CONSTRAINTS[type] ?? [];
  return 'called' in found ? [found] : found;
}

function keysOf(
  { called, of, each, isGiven }: UniqueConstraint,
  entry: StackResource,
  values: ValueResolver,
): readonly string[] {
  const { stack, resource } = entry;
  const { Type: type, Properties: properties = {} } = resource;
  if (isGiven?.(properties) === false) return [];
  const parts = of.map((path) => {
    const value = path.split('.').reduce<TemplateValue | undefined>((inner, key) => asObject(inner)[key], properties);
    if (value !== undefined) return textOf(value, stack, values);
    return isOptional(path) ? '' : undefined;
  });
  // AWS generates a unique name if the template gives none.
  if (parts.includes(undefined)) return [];
  const own = each === undefined ? [''] : asArray(properties[each]).map((item) => textOf(item, stack, values));
  const texts = own.map((item) => [...parts, item].join(' ')).filter((text) => !text.includes(MASKED));
  const copies = asArray(properties['ReplicaRegions']).map((copy) => String(asObject(copy)['Region']));
  const regions = GLOBAL.includes(type) ? ['all'] : [stack.region, ...copies];
  return regions.flatMap((region) => texts.map((text) => [type, called, stack.account, region, text].join(' ')));
}

/** A security group rule sets only one of its peer properties. */
function isOptional(property: string): boolean {
  return OPTIONAL.includes(property) || /^(Source|Destination)/.test(property);
}

function ruleOf(side: 'Source' | 'Destination'): readonly string[] {
  const peers = ['CidrIp', `${side}SecurityGroupId`, `${side}PrefixListId`];
  return ['GroupId', 'IpProtocol', 'FromPort', 'ToPort', ...peers];
}

function textOf(value: TemplateValue, stack: AssembledStack, values: ValueResolver): string {
  try {
    return values.text(value, stack);
  } catch (error) {
    // Dangling references are reported elsewhere.
    if (error instanceof RangeError) return JSON.stringify(value);
    throw error;
  }
}
