/** The IAM role and instance profile for a group of instances. */

import { CfnInstanceProfile, CfnRole } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import { acknowledge } from '../acknowledge.ts';
import { allowed, assumedBy, type PolicyStatement, policy } from './policy.ts';

/** The SSM agent's permissions. Session Manager needs no inbound port, SSH key or public address. */
const SESSION_MANAGER_STATEMENTS: readonly PolicyStatement[] = [
  allowed(
    [
      'ssm:UpdateInstanceInformation',
      'ssmmessages:CreateControlChannel',
      'ssmmessages:CreateDataChannel',
      'ssmmessages:OpenControlChannel',
      'ssmmessages:OpenDataChannel',
    ],
    // These actions cannot be limited to resources.
    ['*'],
  ),
];

export interface InstanceRoleProps {
  /** The role's description, for example `prod keysigner`. */
  readonly name: string;
  readonly statements: readonly PolicyStatement[];
  /** Whether operators may open SSM sessions on the instances. */
  readonly sessions: boolean;
}

/** Resources: an IAM role with one inline policy, and its instance profile. */
export class InstanceRole extends Construct {
  readonly profileArn: string;

  constructor(scope: Construct, id: string, { name, statements, sessions }: InstanceRoleProps) {
    super(scope, id);
    const allStatements = [...statements, ...(sessions ? SESSION_MANAGER_STATEMENTS : [])];
    const role = new CfnRole(this, 'Role', {
      description: name,
      assumeRolePolicyDocument: assumedBy('ec2.amazonaws.com'),
      ...(allStatements.length === 0
        ? {}
        : { policies: [{ policyName: 'machine', policyDocument: policy(allStatements) }] }),
    });
    if (sessions)
      acknowledge(role, {
        'AwsSolutions-IAM5[Resource::*]': 'Session Manager actions have no resource-level permissions.',
      });
    this.profileArn = new CfnInstanceProfile(this, 'Profile', { roles: [role.ref] }).attrArn;
  }
}
