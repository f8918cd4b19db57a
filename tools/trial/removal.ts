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
  readonly preexistingIdCache: Map<string, Promise<readonly string[]>>;
  readonly onChange: (resource: CreatedResource) => Promise<void>;
}

interface Removal {
  readonly operation: string;
  readonly parameters: (resource: CreatedResource) => object;
}

/** Describes a delete operation that takes the physical ID in the parameter `name`. */
function deleteById(operation: string, name: string, extraParameters: Properties = {}): Removal {
  return { operation, parameters: ({ physicalId }) => ({ [name]: physicalId, ...extraParameters }) };
}

/**
 * The types whose deletion is observable, for example because instances terminate or a name becomes free. Other types
 * are only removed from the registry, or are deleted with their parent.
 */
const REMOVALS: Readonly<Record<string, Removal>> = {
  'AWS::AutoScaling::AutoScalingGroup': deleteById('autoscaling:DeleteAutoScalingGroup', 'AutoScalingGroupName', {
    ForceDelete: true,
  }),
  'AWS::EC2::LaunchTemplate': deleteById('ec2:DeleteLaunchTemplate', 'LaunchTemplateId'),
  'AWS::EC2::NetworkInterface': deleteById('ec2:DeleteNetworkInterface', 'NetworkInterfaceId'),
  'AWS::EC2::Subnet': deleteById('ec2:DeleteSubnet', 'SubnetId'),
  'AWS::EC2::Volume': deleteById('ec2:DeleteVolume', 'VolumeId'),
  'AWS::ElasticLoadBalancingV2::Listener': deleteById('elbv2:DeleteListener', 'ListenerArn'),
  'AWS::ElasticLoadBalancingV2::ListenerRule': deleteById('elbv2:DeleteRule', 'RuleArn'),
  'AWS::ElasticLoadBalancingV2::LoadBalancer': deleteById('elbv2:DeleteLoadBalancer', 'LoadBalancerArn'),
  'AWS::ElasticLoadBalancingV2::TargetGroup': deleteById('elbv2:DeleteTargetGroup', 'TargetGroupArn'),
  'AWS::KMS::Alias': deleteById('kms:DeleteAlias', 'AliasName'),
  'AWS::Logs::LogGroup': deleteById('logs:DeleteLogGroup', 'logGroupName'),
  'AWS::OpenSearchService::Domain': deleteById('opensearch:DeleteDomain', 'DomainName'),
  'AWS::SNS::Topic': deleteById('sns:DeleteTopic', 'TopicArn'),
  'AWS::SQS::Queue': deleteById('sqs:DeleteQueue', 'QueueUrl'),
  'AWS::SSM::Document': deleteById('ssm:DeleteDocument', 'Name'),
  'AWS::SecretsManager::Secret': deleteById('secretsmanager:DeleteSecret', 'SecretId', {
    ForceDeleteWithoutRecovery: true,
  }),
};

/**
 * @throws Error if another stack imports one of the stack's exports.
 * @throws MotoRefused if a resource is still in use.
 */
export async function removeStack(stack: AssembledStack, account: Account): Promise<void> {
  const [exportInUse] = account.outputs.inUse(stack);
  if (exportInUse !== undefined)
    throw new Error(`Export ${exportInUse.name} cannot be deleted as it is in use by ${exportInUse.by.join(', ')}`);
  for (const id of [...resourcesInOrder(stack.template)].reverse()) {
    const resource = account.registry.byLogicalId(stack.name, id);
    if (resource !== undefined) await removeResource(resource, account);
  }
  account.outputs.remove(stack);
  account.stackIds.delete(stack.name);
}

/** After an update, deletes the resources that the new template no longer declares. */
export async function removeObsoleteResources({ name, template }: AssembledStack, account: Account): Promise<void> {
  const obsolete = account.registry.resources.filter(
    ({ stack, id }) => stack.name === name && !(id in template.Resources),
  );
  for (const resource of [...obsolete].reverse()) await removeResource(resource, account);
}

export async function removeResource(resource: CreatedResource, { moto, registry }: Account): Promise<void> {
  const removal = REMOVALS[resource.resource.Type];
  const { region } = resource.stack;
  const call = (name: string, parameters: object) => {
    const [service = '', operation = ''] = name.split(':');
    return moto.call({ service, region, operation, parameters });
  };
  const replicas = asArray(resource.declared['ReplicaRegions']).map((replica) => String(asObject(replica)['Region']));
  if (replicas.length > 0) {
    // A secret with replicas cannot be deleted, so CloudFormation removes the replicas first.
    const replicaParameters = { SecretId: resource.physicalId, RemoveReplicaRegions: replicas };
    await call('secretsmanager:RemoveRegionsFromReplication', replicaParameters);
  }
  if (removal !== undefined) await call(removal.operation, removal.parameters(resource));
  registry.remove(resource);
}
