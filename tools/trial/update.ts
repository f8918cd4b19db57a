/**
 * Updates CloudFormation resources in place in moto (the AWS API mock). It supports the changes that a rolling
 * deployment needs.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Properties } from '../../cli/assembly.ts';
import { type CreateResult, type ResourceContext, valueAtPath } from './handlers/resource-handler.ts';
import type { CreatedResource } from './resource-registry.ts';

interface UpdateRule {
  /** The properties that may change. Other changes are rejected, because their effect on AWS is not emulated. */
  readonly allowed: readonly string[];
  /**
   * Applies the change in moto and returns the new ID and attributes.
   * @default - only the resource registry is updated, from which `npm run rehearse` configures its emulated services
   */
  readonly apply?: (context: ResourceContext, existing: CreatedResource, declared: Properties) => Promise<CreateResult>;
}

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
    allowed: ['MinSize', 'MaxSize', 'LaunchTemplate', 'HealthCheckGracePeriod', 'DefaultInstanceWarmup'],
    apply: async (context, { physicalId, attributes }, declared) => {
      const { MinSize, MaxSize, LaunchTemplate, HealthCheckGracePeriod } = declared;
      await context.call('autoscaling:UpdateAutoScalingGroup', {
        AutoScalingGroupName: physicalId,
        ...{ MinSize, MaxSize, LaunchTemplate, HealthCheckGracePeriod },
      });
      return { physicalId, attributes };
    },
  },
  'AWS::CloudWatch::Dashboard': { allowed: ['DashboardBody'] },
  'AWS::Scheduler::Schedule': { allowed: ['ScheduleExpression'] },
  'AWS::IAM::Role': { allowed: ['Policies', 'ManagedPolicyArns', 'Description', 'AssumeRolePolicyDocument'] },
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

/**
 * Types that are updated by replacement: the new resource gets a content-derived name, and the old one is then deleted.
 */
export const REPLACED_TYPES: readonly string[] = [
  'AWS::ImageBuilder::Component',
  'AWS::ImageBuilder::Image',
  'AWS::ImageBuilder::ImageRecipe',
  'AWS::EC2::SecurityGroupIngress',
  'AWS::EC2::SecurityGroupEgress',
];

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
  const unsupported = changed.filter((name) => rule?.allowed.includes(name) !== true);
  if (unsupported.length > 0)
    throw new RangeError(`${unsupported.join(', ')}: changed, but the emulator does not support this update`);
  const { physicalId, attributes } = existing;
  return rule?.apply?.(context, existing, declared) ?? { physicalId, attributes };
}

function changedPropertyNames(previous: Properties, declared: Properties): readonly string[] {
  const names = new Set([...Object.keys(previous), ...Object.keys(declared)]);
  return [...names].filter((name) => !isDeepStrictEqual(previous[name], declared[name]));
}
