/** Applies an environment's access controls to every IAM role of a stack. */

import { Aspects, type Stack, Tags } from 'aws-cdk-lib';
import { CfnInstanceProfile, CfnRole } from 'aws-cdk-lib/aws-iam';
import type { Environment } from '../regions/schema.ts';
import { acknowledge } from './acknowledge.ts';
import { ProtectedRole } from './instance/protected-role.ts';
import { boundaryArn, ROLE_METADATA, SECRET_READER_TAG } from './model/names.ts';

/** Lower than the priority of the tags in a resource's properties. */
const DEFAULT_TAG_PRIORITY = 10;

export function applyAccessControls(stack: Stack, { security }: Environment): void {
  if (security?.permissionsBoundary === true) applyBoundary(stack);
  applyRoleSettings(stack, security);
  // An instance role overrides this value.
  if (security?.roles !== undefined)
    Tags.of(stack).add(SECRET_READER_TAG, 'none', {
      includeResourceTypes: [CfnRole.CFN_RESOURCE_TYPE_NAME],
      priority: DEFAULT_TAG_PRIORITY,
    });
}

/** `picl-idp deploy` creates the boundary, because CloudFormation must not be able to change it. One in cdk.json wins. */
export function applyBoundary(stack: Stack): void {
  Aspects.of(stack).add({
    visit: (node) => {
      if (node instanceof CfnRole) node.permissionsBoundary = boundaryArn(stack.account);
    },
  });
}

/** The commands generate the policies from templates, also of older commits, so the roles' metadata records the settings. */
export function applyRoleSettings(
  stack: Stack,
  { rolePath = '/', managedPolicies, boundaryAllows }: Environment['security'] = {},
): void {
  if (rolePath === '/' && managedPolicies === undefined && boundaryAllows === undefined) return;
  Aspects.of(stack).add({
    visit: (node) => {
      if (node instanceof CfnInstanceProfile && rolePath !== '/') node.path = rolePath;
      if (!(node instanceof CfnRole)) return;
      if (rolePath !== '/') {
        node.path = rolePath;
        node.addMetadata(ROLE_METADATA.path, rolePath);
      }
      if (boundaryAllows !== undefined) node.addMetadata(ROLE_METADATA.boundaryAllows, boundaryAllows);
      if (!(node instanceof ProtectedRole)) return;
      node.expectsPolicies = managedPolicies !== undefined || boundaryAllows !== undefined;
      attachPolicies(node, managedPolicies);
    },
  });
}

function attachPolicies(role: CfnRole, arns: readonly string[] = []): void {
  for (const arn of arns) {
    const attached = role.managedPolicyArns ?? [];
    if (attached.includes(arn)) continue;
    role.managedPolicyArns = [...attached, arn];
    if (arn.startsWith('arn:aws:iam::aws:'))
      acknowledge(role, { [`AwsSolutions-IAM4[Policy::${arn}]`]: 'security.managedPolicies lists this policy.' });
  }
}
