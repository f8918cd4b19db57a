/**
 * Updates CloudFormation resources in place in moto (the AWS API mock). It supports the changes that a rolling
 * deployment needs.
 */

import { isDeepStrictEqual } from 'node:util';
import { asArray, asObject, type Properties } from '../../cli/topology/assembly.ts';
import { recordChange } from './handlers/dns.ts';
import { type CreateResult, type ResourceContext, valueAtPath } from './handlers/resource-handler.ts';
import type { CreatedResource } from './resource-registry.ts';

interface UpdateRule {
  /** The properties that may change. Other changes are rejected, because their effect on AWS is not emulated. */
  readonly allowed: readonly string[] | 'all';
  /** The properties whose change replaces the resource. `others` means all that are not `allowed`. */
  readonly replacedBy?: readonly string[] | 'others';
  /**
   * Applies the change in moto and returns the new ID and attributes.
   * @default - only the resource registry is updated, from which `npm run rehearse` configures its emulated services
   */
  readonly apply?: (context: ResourceContext, existing: CreatedResource, declared: Properties) => Promise<CreateResult>;
}

/** The new resource gets a content-derived name, and the old one is then deleted. */
const ALWAYS_REPLACED: UpdateRule = { allowed: [], replacedBy: 'others' };

const UPDATE_RULES: Readonly<Record<string, UpdateRule>> = {
  'AWS::EC2::LaunchTemplate': {
    allowed: ['LaunchTemplateData', 'TagSpecifications'],
    apply: async (context, { physicalId, attributes }, declared) => {
      const response = await context.call('ec2:CreateLaunchTemplateVersion', {
        LaunchTemplateId: physicalId,
        LaunchTemplateData: declared['LaunchTemplateData'],
      });
      const version = String(valueAtPath(response, 'LaunchTemplateVersion.VersionNumber'));
      // Moto tags new instances with the default version, regardless of the version that the group uses.
      await context.call('ec2:ModifyLaunchTemplate', { LaunchTemplateId: physicalId, DefaultVersion: version });
      return { physicalId, attributes: { ...attributes, LatestVersionNumber: version } };
    },
  },
  'AWS::AutoScaling::AutoScalingGroup': {
    allowed: [
      'MinSize',
      'MaxSize',
      'LaunchTemplate',
      'HealthCheckGracePeriod',
      'DefaultInstanceWarmup',
      'InstanceMaintenancePolicy',
    ],
    apply: async (context, { physicalId, attributes }, declared) => {
      const { MinSize, MaxSize, LaunchTemplate, HealthCheckGracePeriod } = declared;
      await context.call('autoscaling:UpdateAutoScalingGroup', {
        AutoScalingGroupName: physicalId,
        MinSize,
        MaxSize,
        LaunchTemplate,
        HealthCheckGracePeriod,
      });
      return { physicalId, attributes };
    },
  },
  'AWS::AutoScaling::ScalingPolicy': {
    allowed: ['TargetTrackingConfiguration'],
    apply: async ({ call }, { physicalId, attributes }, declared) => {
      const [, PolicyName] = physicalId.split(':policyName/');
      await call('autoscaling:PutScalingPolicy', { PolicyName, ...declared });
      return { physicalId, attributes };
    },
  },
  'AWS::SecretsManager::Secret': {
    allowed: ['ReplicaRegions'],
    apply: async ({ call }, existing, declared) => {
      const { physicalId, attributes } = existing;
      const RemoveReplicaRegions = asArray(existing.declared['ReplicaRegions']).map((one) => asObject(one)['Region']);
      const AddReplicaRegions = asArray(declared['ReplicaRegions']);
      if (RemoveReplicaRegions.length > 0)
        await call('secretsmanager:RemoveRegionsFromReplication', { SecretId: physicalId, RemoveReplicaRegions });
      if (AddReplicaRegions.length > 0)
        await call('secretsmanager:ReplicateSecretToRegions', { SecretId: physicalId, AddReplicaRegions });
      return { physicalId, attributes };
    },
  },
  'AWS::SNS::TopicPolicy': { allowed: ['PolicyDocument'] },
  'AWS::SSM::Parameter': ALWAYS_REPLACED,
  'AWS::WAFv2::WebACL': { allowed: ['Rules', 'CustomResponseBodies'] },
  'AWS::RDS::DBClusterParameterGroup': { allowed: ['Parameters'] },
  'AWS::Backup::BackupPlan': { allowed: ['BackupPlan'] },
  'AWS::KMS::Key': { allowed: ['KeyPolicy'] },
  'AWS::RDS::DBCluster': {
    allowed: ['DeleteAutomatedBackups', 'PreferredMaintenanceWindow', 'PreferredBackupWindow', 'StorageType'],
  },
  'AWS::RDS::DBInstance': { allowed: ['PreferredMaintenanceWindow'] },
  'AWS::SecretsManager::ResourcePolicy': { allowed: ['ResourcePolicy'] },
  'AWS::CloudWatch::Dashboard': { allowed: ['DashboardBody'] },
  'AWS::Scheduler::Schedule': { allowed: ['ScheduleExpression'] },
  'AWS::IAM::Role': {
    allowed: [
      'Policies',
      'ManagedPolicyArns',
      'Description',
      'AssumeRolePolicyDocument',
      'PermissionsBoundary',
      'Tags',
    ],
    apply: async ({ call }, existing, declared) => {
      const { physicalId, attributes } = existing;
      const { PermissionsBoundary } = declared;
      if (PermissionsBoundary === undefined) await call('iam:DeleteRolePermissionsBoundary', { RoleName: physicalId });
      else await call('iam:PutRolePermissionsBoundary', { RoleName: physicalId, PermissionsBoundary });
      for (const PolicyArn of asArray(existing.declared['ManagedPolicyArns']))
        await call('iam:DetachRolePolicy', { RoleName: physicalId, PolicyArn });
      for (const PolicyArn of asArray(declared['ManagedPolicyArns']))
        await call('iam:AttachRolePolicy', { RoleName: physicalId, PolicyArn });
      return { physicalId, attributes };
    },
  },
  'AWS::Budgets::Budget': { allowed: ['Budget'] },
  'AWS::CloudWatch::Alarm': { allowed: 'all', replacedBy: ['AlarmName'] },
  'AWS::EC2::SecurityGroupIngress': { allowed: ['Description'], replacedBy: 'others' },
  'AWS::EC2::SecurityGroupEgress': { allowed: ['Description'], replacedBy: 'others' },
  'AWS::EC2::VPCEndpoint': { allowed: ['PolicyDocument', 'SubnetIds'] },
  'AWS::Route53::RecordSet': {
    allowed: ['TTL', 'AliasTarget'],
    apply: async ({ call }, { physicalId, attributes }, declared) => {
      await call('route53:ChangeResourceRecordSets', recordChange('UPSERT', declared));
      return { physicalId, attributes };
    },
  },
  'AWS::Route53::HealthCheck': { allowed: ['HealthCheckConfig'] },
  'AWS::EC2::Volume': { allowed: ['Size', 'Iops', 'Throughput'] },
  'AWS::Logs::LogGroup': { allowed: ['RetentionInDays'], replacedBy: ['LogGroupName'] },
  'AWS::OpenSearchService::Domain': { allowed: ['ClusterConfig', 'VPCOptions'] },
  'AWS::ImageBuilder::Component': ALWAYS_REPLACED,
  'AWS::ImageBuilder::Image': ALWAYS_REPLACED,
  'AWS::ImageBuilder::ImageRecipe': ALWAYS_REPLACED,
  'AWS::ImageBuilder::ImagePipeline': { allowed: 'all', replacedBy: ['Name'] },
  'AWS::ImageBuilder::InfrastructureConfiguration': { allowed: 'all', replacedBy: ['Name'] },
  // The change applies to the next image that is built.
  'AWS::ImageBuilder::DistributionConfiguration': { allowed: ['Distributions', 'Description'] },
  'AWS::ElasticLoadBalancingV2::LoadBalancer': { allowed: ['LoadBalancerAttributes'] },
  'AWS::ElasticLoadBalancingV2::Listener': { allowed: ['DefaultActions', 'Certificates', 'SslPolicy'] },
  'AWS::ElasticLoadBalancingV2::ListenerRule': { allowed: ['Actions', 'Conditions', 'Priority'] },
  'AWS::ElasticLoadBalancingV2::TargetGroup': {
    allowed: [
      'TargetGroupAttributes',
      'Matcher',
      'HealthCheckEnabled',
      'HealthCheckIntervalSeconds',
      'HealthCheckPath',
      'HealthCheckPort',
      'HealthCheckProtocol',
      'HealthCheckTimeoutSeconds',
      'HealthyThresholdCount',
      'UnhealthyThresholdCount',
    ],
  },
};

export function needsReplacement(existing: CreatedResource, declared: Properties): boolean {
  const rule = UPDATE_RULES[existing.resource.Type];
  return changedPropertyNames(existing.declared, declared).some((name) =>
    rule?.replacedBy === 'others' ? !isAllowed(rule, name) : rule?.replacedBy?.includes(name),
  );
}

function isAllowed(rule: UpdateRule | undefined, name: string): boolean {
  return rule !== undefined && (rule.allowed === 'all' || rule.allowed.includes(name));
}

/**
 * Updates a resource to its newly declared properties.
 * @throws RangeError that names the properties whose update is not supported.
 */
export async function updateResource(
  context: ResourceContext,
  existing: CreatedResource,
  declared: Properties,
): Promise<CreateResult> {
  const rule = UPDATE_RULES[existing.resource.Type];
  const changed = changedPropertyNames(existing.declared, declared);
  const unsupported = changed.filter((name) => !isAllowed(rule, name));
  if (unsupported.length > 0)
    throw new RangeError(`${unsupported.join(', ')}: changed, but the emulator does not support this update`);
  const { physicalId, attributes } = existing;
  return rule?.apply?.(context, existing, declared) ?? { physicalId, attributes };
}

export function changedPropertyNames(previous: Properties, declared: Properties): readonly string[] {
  const names = new Set([...Object.keys(previous), ...Object.keys(declared)]);
  return [...names].filter((name) => !isDeepStrictEqual(previous[name], declared[name]));
}
