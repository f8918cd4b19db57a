/** Applies an environment's `tags` to a stack, to its resources, and to what those resources launch. */

import { Aspects, type Stack, Tags } from 'aws-cdk-lib';
import { CfnBudget } from 'aws-cdk-lib/aws-budgets';
import { CfnLaunchTemplate } from 'aws-cdk-lib/aws-ec2';
import {
  CfnDistributionConfiguration,
  CfnImagePipeline,
  CfnInfrastructureConfiguration,
} from 'aws-cdk-lib/aws-imagebuilder';
import type { IConstruct } from 'constructs';
import { keyValues } from './key-values.ts';

type TagValues = Readonly<Record<string, string>>;

/** SES rejects a tag that a resource has both from its stack and from its own properties. */
const TAGGED_BY_STACK = ['AWS::SES::EmailIdentity', 'AWS::SES::ConfigurationSet'];

/**
 * Tags the stack and each of its resources. Stack tags alone are not enough, because CloudFormation does not propagate
 * them to every resource type or to anything that a resource launches. `createLaunchTemplate` tags instances, root
 * volumes and network interfaces. A launch template itself keeps its original tags, and the network interfaces that
 * AWS creates get none.
 */
export function applyTags(stack: Stack, tags: TagValues = {}): void {
  if (Object.keys(tags).length === 0) return;
  for (const [key, value] of Object.entries(tags)) {
    stack.addStackTag(key, value);
    Tags.of(stack).add(key, value, { applyToLaunchedInstances: false, excludeResourceTypes: TAGGED_BY_STACK });
  }
  Aspects.of(stack).add({ visit: (node) => tagOtherProperties(node, tags) });
}

/** Sets the tag properties that `Tags.of` does not support. Changing these properties never replaces a resource. */
function tagOtherProperties(node: IConstruct, tags: TagValues): void {
  const mergeInto = (
    resource: CfnInfrastructureConfiguration | CfnImagePipeline | CfnDistributionConfiguration,
    path: string,
  ) => {
    for (const [key, value] of Object.entries(tags))
      resource.addPropertyOverride(`${path}.${key.replaceAll('.', '\\.')}`, value);
  };
  if (node instanceof CfnLaunchTemplate)
    node.tagSpecifications = [{ resourceType: 'launch-template', tags: keyValues(tags) }];
  if (node instanceof CfnBudget) node.resourceTags = keyValues(tags);
  // Tag Image Builder's build instance, image resource and AMI.
  if (node instanceof CfnInfrastructureConfiguration) mergeInto(node, 'ResourceTags');
  if (node instanceof CfnImagePipeline) mergeInto(node, 'ImageTags');
  if (node instanceof CfnDistributionConfiguration)
    mergeInto(node, 'Distributions.0.AmiDistributionConfiguration.AmiTags');
}
