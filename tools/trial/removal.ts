/** Deletes a stack's resources from moto (the AWS API mock) in reverse creation order, as CloudFormation does. */

import { type AssembledStack, asArray, asObject, type Properties } from '../../cli/assembly.ts';
import type { Moto } from '../moto/moto.ts';
import { resourcesInOrder } from './order.ts';
import type { Outputs } from './outputs.ts';
import type { CreatedResource, WritableRegistry } from './resource-registry.ts';

/** The state of the emulated AWS account that stacks are deployed to. */
export interface Account {
  readonly moto: Moto;
  readonly registry: WritableRegistry;
  readonly outputs: Outputs;
  /** Stack IDs by stack name. */
  readonly stackIds: Map<string, string>;
  /** Resource names that existed before the deployment, by region and type. */
  readonly taken: Map<string, Promise<readonly string[]>>;
  readonly onChange: (resource: CreatedResource) => Promise<void>;
}

interface Removal {
  readonly operation: string;
  readonly parameters: (resource: CreatedResource) => object;
}

/** Describes a delete operation that takes the physical ID in the parameter `name`. */
function byId(operation: string, name: string, others: Properties = {}): Removal {
  return { operation, parameters: ({ physicalId }) => ({ [name]: physicalId, ...others }) };
}

/**
 * The types whose deletion is observable, for example because instances terminate or a name becomes free. Other types
 * are only removed from the registry, or are deleted with their parent.
 */
const REMOVALS: Readonly<Record<string, Removal>> = {
  'AWS::AutoScaling::AutoScalingGroup': byId('autoscaling:DeleteAutoScalingGroup', 'AutoScalingGroupName', {
    ForceDelete: true,
  }),
  'AWS::EC2::LaunchTemplate': byId('ec2:DeleteLaunchTemplate', 'LaunchTemplateId'),
  'AWS::EC2::NetworkInterface': byId('ec2:DeleteNetworkInterface', 'NetworkInterfaceId'),
  'AWS::EC2::Subnet': byId('ec2:DeleteSubnet', 'SubnetId'),
  'AWS::EC2::Volume': byId('ec2:DeleteVolume', 'VolumeId'),
  'AWS::ElasticLoadBalancingV2::Listener': byId('elbv2:DeleteListener', 'ListenerArn'),
  'AWS::ElasticLoadBalancingV2::ListenerRule': byId('elbv2:DeleteRule', 'RuleArn'),
  'AWS::ElasticLoadBalancingV2::LoadBalancer': byId('elbv2:DeleteLoadBalancer', 'LoadBalancerArn'),
  'AWS::ElasticLoadBalancingV2::TargetGroup': byId('elbv2:DeleteTargetGroup', 'TargetGroupArn'),
  'AWS::KMS::Alias': byId('kms:DeleteAlias', 'AliasName'),
  'AWS::Logs::LogGroup': byId('logs:DeleteLogGroup', 'logGroupName'),
  'AWS::OpenSearchService::Domain': byId('opensearch:DeleteDomain', 'DomainName'),
  'AWS::SNS::Topic': byId('sns:DeleteTopic', 'TopicArn'),
  'AWS::SQS::Queue': byId('sqs:DeleteQueue', 'QueueUrl'),
  'AWS::SSM::Document': byId('ssm:DeleteDocument', 'Name'),
  'AWS::SecretsManager::Secret': byId('secretsmanager:DeleteSecret', 'SecretId', { ForceDeleteWithoutRecovery: true }),
};

/**
 * @throws Error if another stack imports one of the stack's exports.
 * @throws MotoRefused if a resource is still in use.
 */
export async function removeStack(stack: AssembledStack, account: Account): Promise<void> {
  const [used] = account.outputs.inUse(stack);
  if (used !== undefined)
    throw new Error(`Export ${used.name} cannot be deleted as it is in use by ${used.by.join(', ')}`);
  for (const id of [...resourcesInOrder(stack.template)].reverse()) {
    const resource = account.registry.byLogicalId(stack.name, id);
    if (resource !== undefined) await removeResource(resource, account);
  }
  account.outputs.remove(stack);
  account.stackIds.delete(stack.name);
}

/** After an update, deletes the resources that the new template no longer declares. */
export async function removeObsoleteResources({ name, template }: AssembledStack, account: Account): Promise<void> {
  const gone = account.registry.resources.filter(({ stack, id }) => stack.name === name && !(id in template.Resources));
  for (const resource of [...gone].reverse()) await removeResource(resource, account);
}

export async function removeResource(resource: CreatedResource, { moto, registry }: Account): Promise<void> {
  const removal = REMOVALS[resource.resource.Type];
  const { region } = resource.stack;
  const call = (name: string, parameters: object) => {
    const [service = '', operation = ''] = name.split(':');
    return moto.call({ service, region, operation, parameters });
  };
  const replicas = asArray(resource.declared['ReplicaRegions']).map((one) => String(asObject(one)['Region']));
  if (replicas.length > 0) {
    // A secret with replicas cannot be deleted, so CloudFormation removes the replicas first.
    const copies = { SecretId: resource.physicalId, RemoveReplicaRegions: replicas };
    await call('secretsmanager:RemoveRegionsFromReplication', copies);
  }
  if (removal !== undefined) await call(removal.operation, removal.parameters(resource));
  registry.remove(resource);
}
