/**
 * The AWS uniqueness constraints that `picl-idp guard` checks, by resource type: a name, an IP address, or an
 * attachment that a parent resource can have only once.
 */

import {
  type AssembledStack,
  asArray,
  asObject,
  type Properties,
  type Resource,
  type StackResource,
  type TemplateValue,
} from '../topology/assembly.ts';
import type { ValueResolver } from '../topology/values.ts';

interface UniqueConstraint {
  /** The label used in messages. */
  readonly label: string;
  /** The properties that together must be unique. */
  readonly keyProperties: readonly string[];
  /** A list property whose items must each be unique. */
  readonly listProperty?: string;
  /** Whether the constraint applies to a resource. @default - always */
  readonly appliesTo?: (properties: Properties) => boolean;
  /** Set if a duplicate silently overwrites the original, so that deleting the original removes both. */
  readonly isOverwritten?: true;
}

const uniqueName = (...keyProperties: readonly string[]): UniqueConstraint => ({ label: 'name', keyProperties });
const overwritingConstraint = (label: string, property: string, isList = false): UniqueConstraint => ({
  label,
  ...(isList ? { keyProperties: [], listProperty: property } : { keyProperties: [property] }),
  isOverwritten: true,
});

/**
 * Based on the CloudFormation and service API documentation. The entries for policies, WAF and EC2's one-per-parent
 * resources were not checked against it.
 */
const CONSTRAINTS: Readonly<Record<string, UniqueConstraint | readonly UniqueConstraint[]>> = {
  'AWS::Backup::BackupVault': uniqueName('BackupVaultName'),
  'AWS::Budgets::Budget': uniqueName('Budget.BudgetName'),
  'AWS::CloudTrail::Trail': uniqueName('TrailName'),
  'AWS::CloudWatch::Alarm': uniqueName('AlarmName'),
  'AWS::CloudWatch::Dashboard': uniqueName('DashboardName'),
  'AWS::EC2::FlowLog': {
    label: 'destination',
    keyProperties: ['ResourceId', 'TrafficType', 'LogGroupName', 'LogDestination'],
  },
  'AWS::EC2::NetworkInterface': { label: 'address', keyProperties: ['SubnetId', 'PrivateIpAddress'] },
  'AWS::EC2::Route': { label: 'destination', keyProperties: ['RouteTableId', 'DestinationCidrBlock'] },
  'AWS::EC2::SecurityGroupEgress': { label: 'rule', keyProperties: securityGroupRuleKey('Destination') },
  'AWS::EC2::SecurityGroupIngress': { label: 'rule', keyProperties: securityGroupRuleKey('Source') },
  'AWS::EC2::Subnet': { label: 'range', keyProperties: ['VpcId', 'CidrBlock'] },
  'AWS::EC2::SubnetCidrReservation': { label: 'range', keyProperties: ['SubnetId', 'Cidr'] },
  'AWS::EC2::SubnetRouteTableAssociation': { label: 'subnet', keyProperties: ['SubnetId'] },
  'AWS::EC2::VPCEndpoint': [
    {
      label: 'private DNS name',
      keyProperties: ['VpcId', 'ServiceName'],
      appliesTo: ({ PrivateDnsEnabled: isPrivate }) => isPrivate === true,
    },
    { label: 'route', keyProperties: ['ServiceName'], listProperty: 'RouteTableIds' },
  ],
  'AWS::EC2::VPCGatewayAttachment': { label: 'network', keyProperties: ['VpcId'] },
  'AWS::EC2::VPCPeeringConnection': { label: 'pair of VPCs', keyProperties: ['VpcId', 'PeerVpcId'] },
  'AWS::ElasticLoadBalancingV2::Listener': { label: 'port', keyProperties: ['LoadBalancerArn', 'Port'] },
  'AWS::ElasticLoadBalancingV2::ListenerRule': { label: 'priority', keyProperties: ['ListenerArn', 'Priority'] },
  'AWS::ImageBuilder::DistributionConfiguration': uniqueName('Name'),
  'AWS::ImageBuilder::ImagePipeline': uniqueName('Name'),
  'AWS::ImageBuilder::InfrastructureConfiguration': uniqueName('Name'),
  'AWS::ImageBuilder::LifecyclePolicy': uniqueName('Name'),
  'AWS::KMS::Alias': uniqueName('AliasName'),
  'AWS::Logs::LogGroup': uniqueName('LogGroupName'),
  'AWS::Logs::ResourcePolicy': uniqueName('PolicyName'),
  'AWS::OpenSearchService::Domain': uniqueName('DomainName'),
  'AWS::RDS::DBCluster': uniqueName('DBClusterIdentifier'),
  'AWS::RDS::DBInstance': uniqueName('DBInstanceIdentifier'),
  'AWS::RDS::GlobalCluster': uniqueName('GlobalClusterIdentifier'),
  'AWS::Route53::RecordSet': uniqueName('HostedZoneId', 'Name', 'Type', 'SetIdentifier'),
  'AWS::S3::Bucket': uniqueName('BucketName'),
  'AWS::S3::BucketPolicy': { label: 'bucket', keyProperties: ['Bucket'] },
  'AWS::SES::ConfigurationSet': uniqueName('Name'),
  'AWS::SES::EmailIdentity': uniqueName('EmailIdentity'),
  'AWS::SNS::Topic': uniqueName('TopicName'),
  'AWS::SNS::TopicPolicy': overwritingConstraint('topic', 'Topics', true),
  'AWS::SQS::Queue': uniqueName('QueueName'),
  'AWS::SQS::QueuePolicy': overwritingConstraint('queue', 'Queues', true),
  'AWS::SSM::Document': uniqueName('Name'),
  'AWS::Scheduler::ScheduleGroup': uniqueName('Name'),
  'AWS::SecretsManager::ResourcePolicy': { label: 'secret', keyProperties: ['SecretId'] },
  'AWS::SecretsManager::Secret': uniqueName('Name'),
  'AWS::WAFv2::IPSet': uniqueName('Name', 'Scope'),
  'AWS::WAFv2::LoggingConfiguration': { label: 'firewall', keyProperties: ['ResourceArn'] },
  'AWS::WAFv2::WebACL': uniqueName('Name', 'Scope'),
  'AWS::WAFv2::WebACLAssociation': overwritingConstraint('load balancer', 'ResourceArn'),
};
/** Properties that may be absent from a unique key. */
const OPTIONAL_PROPERTIES = ['SetIdentifier', 'CidrIp', 'FromPort', 'ToPort', 'LogGroupName', 'LogDestination'];
/** Types whose names are unique across regions. */
const GLOBAL_TYPES = ['AWS::Budgets::Budget', 'AWS::Route53::RecordSet', 'AWS::S3::Bucket'];
/**
 * The text that replaces content hashes in the compared templates. Names that contain it are not checked, because they
 * can look equal even though their hashes differ.
 */
const HASH_MASK = '<hash>';

export const NAMED_TYPES = Object.keys(CONSTRAINTS);

/** A unique name that a resource occupies in one account and region. */
export interface TakenName extends Pick<UniqueConstraint, 'label' | 'isOverwritten'> {
  /** Equal for two resources that cannot coexist. */
  readonly key: string;
}

/** Whether a property is part of the unique key. If so, a replacement caused by changing it does not conflict. */
export function isInUniqueKey({ Type: type }: Resource, property: string): boolean {
  return constraintsFor(type).some(
    ({ keyProperties, listProperty }) => keyProperties.includes(property) || listProperty === property,
  );
}

/** Lists the unique names that a resource occupies, including those of a secret's replicas in other regions. */
export function takenNames(entry: StackResource, values: ValueResolver): readonly TakenName[] {
  return constraintsFor(entry.resource.Type).flatMap((constraint) =>
    buildUniqueKeys(constraint, entry, values).map((key) => ({ ...constraint, key })),
  );
}

function constraintsFor(type: string): readonly UniqueConstraint[] {
  const constraints = CONSTRAINTS[type] ?? [];
  return 'label' in constraints ? [constraints] : constraints;
}

function buildUniqueKeys(
  { label, keyProperties, listProperty, appliesTo }: UniqueConstraint,
  entry: StackResource,
  values: ValueResolver,
): readonly string[] {
  const { stack, resource } = entry;
  const { Type: type, Properties: properties = {} } = resource;
  if (appliesTo?.(properties) === false) return [];
  const keyValues = keyProperties.map((path) => {
    const value = path.split('.').reduce<TemplateValue | undefined>((inner, key) => asObject(inner)[key], properties);
    if (value !== undefined) return resolveText(value, stack, values);
    return isOptional(path) ? '' : undefined;
  });
  // AWS generates a unique name if the template gives none.
  if (keyValues.includes(undefined)) return [];
  const listItems =
    listProperty === undefined
      ? ['']
      : asArray(properties[listProperty]).map((item) => resolveText(item, stack, values));
  const keyTexts = listItems.map((item) => [...keyValues, item].join(' ')).filter((text) => !text.includes(HASH_MASK));
  const replicaRegions = asArray(properties['ReplicaRegions']).map((replica) => String(asObject(replica)['Region']));
  const regions = GLOBAL_TYPES.includes(type) ? ['all'] : [stack.region, ...replicaRegions];
  return regions.flatMap((region) => keyTexts.map((text) => [type, label, stack.account, region, text].join(' ')));
}

/**
 * Whether a key property may be absent. A security group rule sets only one of its source or destination properties.
 */
function isOptional(property: string): boolean {
  return OPTIONAL_PROPERTIES.includes(property) || /^(Source|Destination)/.test(property);
}

function securityGroupRuleKey(side: 'Source' | 'Destination'): readonly string[] {
  const peers = ['CidrIp', `${side}SecurityGroupId`, `${side}PrefixListId`];
  return ['GroupId', 'IpProtocol', 'FromPort', 'ToPort', ...peers];
}

function resolveText(value: TemplateValue, stack: AssembledStack, values: ValueResolver): string {
  try {
    return values.text(value, stack);
  } catch (error) {
    // Dangling references are reported elsewhere.
    if (error instanceof RangeError) return JSON.stringify(value);
    throw error;
  }
}
