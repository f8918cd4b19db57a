/** The IAM role and instance profile for a group of instances. */

import { Stack } from 'aws-cdk-lib';
import { CfnInstanceProfile } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import type { Environment } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { SECRET_READER_TAG, sessionLogName } from '../model/names.ts';
import { allowed, assumedBy, type PolicyStatement } from '../model/policy.ts';
import { ProtectedRole } from './protected-role.ts';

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
  /** Determines whether the instances record those sessions. @default - they do not */
  readonly environment?: Environment;
  /** The name by which the secrets' resource policies know this role. @default - the secrets have no policies */
  readonly secretReader?: string | undefined;
}

/** Resources: an IAM role with one inline policy, and its instance profile. */
export class InstanceRole extends Construct {
  readonly arn: string;
  readonly roleName: string;
  readonly profileArn: string;

  constructor(
    scope: Construct,
    id: string,
    { name, statements, sessions, environment, secretReader }: InstanceRoleProps,
  ) {
    super(scope, id);
    const allStatements = [...statements, ...(sessions ? SESSION_MANAGER_STATEMENTS : [])];
    if (sessions && environment?.security?.recordSessions) allStatements.push(...this.recordsSessions(environment));
    const role = new ProtectedRole(this, 'Role', {
      description: name,
      assumeRolePolicyDocument: assumedBy('ec2.amazonaws.com'),
      ...(secretReader === undefined ? {} : { tags: [{ key: SECRET_READER_TAG, value: secretReader }] }),
      policyName: 'machine',
      statements: allStatements,
    });
    if (sessions)
      acknowledge(role, {
        'AwsSolutions-IAM5[Resource::*]': 'Session Manager actions have no resource-level permissions.',
      });
    this.arn = role.attrArn;
    this.roleName = role.ref;
    this.profileArn = new CfnInstanceProfile(this, 'Profile', { roles: [role.ref] }).attrArn;
  }

  /** Lets the SSM agent append to the session log, but not read it. */
  private recordsSessions(environment: Environment): readonly PolicyStatement[] {
    const { region } = Stack.of(this);
    const streams = `arn:aws:logs:${region}:${environment.account}:log-group:${sessionLogName(environment)}:*`;
    acknowledge(this, { [`AwsSolutions-IAM5[Resource::${streams}]`]: 'Each session has a log stream of its own.' });
    return [
      allowed(['logs:CreateLogStream', 'logs:DescribeLogStreams', 'logs:PutLogEvents'], [streams]),
      // The agent records nothing unless it finds the log group in this listing.
      allowed(['logs:DescribeLogGroups'], ['*']),
    ];
  }
}
