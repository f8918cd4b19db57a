/** EventBridge schedules that delete a region's stacks. */

import { CfnRole } from 'aws-cdk-lib/aws-iam';
import { CfnSchedule, CfnScheduleGroup } from 'aws-cdk-lib/aws-scheduler';
import { Construct } from 'constructs';
import { acknowledge } from '../acknowledge.ts';
import type { DeletionPass } from '../model/deletion-passes.ts';
import { allowed, assumedBy, policy } from '../model/policy.ts';

const MAX_RETRY_ATTEMPTS = 3;
const MAX_EVENT_AGE_SECONDS = 600;

export interface NightlyDeletionProps {
  readonly environmentName: string;
  readonly account: string;
  readonly regionName: string;
  /** The deletion schedule of each stack in this region. */
  readonly passes: readonly DeletionPass[];
}

/**
 * Deletes a region's stacks every night. CloudFormation deletes each stack's resources with the role that deployed it.
 * Resources: a schedule per stack, a schedule group, and a role that can delete only these stacks.
 * Failure behavior: deleting a stack that is still in use fails. The next pass, or the next night, retries it.
 */
export class NightlyDeletion extends Construct {
  constructor(scope: Construct, id: string, { environmentName, account, regionName, passes }: NightlyDeletionProps) {
    super(scope, id);
    const arns = passes.map(({ stack }) => `arn:aws:cloudformation:${regionName}:${account}:stack/${stack}/*`);
    const role = new CfnRole(this, 'Role', {
      description: `deletes the stacks of ${environmentName} in ${regionName}`,
      assumeRolePolicyDocument: assumedBy('scheduler.amazonaws.com'),
      policies: [
        {
          policyName: 'delete',
          policyDocument: policy([allowed(['cloudformation:DeleteStack'], arns)]),
        },
      ],
    });
    acknowledge(
      role,
      Object.fromEntries(
        arns.map((arn) => [
          `AwsSolutions-IAM5[Resource::${arn}]`,
          'A stack ARN ends in an ID that is generated when the stack is created.',
        ]),
      ),
    );
    const group = new CfnScheduleGroup(this, 'Group', { name: `${environmentName}-lifetime` });
    for (const { stack, cron } of passes) {
      const schedule = new CfnSchedule(this, stack, {
        groupName: group.ref,
        description: `deletes ${stack}`,
        scheduleExpression: cron,
        scheduleExpressionTimezone: 'UTC',
        flexibleTimeWindow: { mode: 'OFF' },
        target: {
          arn: 'arn:aws:scheduler:::aws-sdk:cloudformation:deleteStack',
          roleArn: role.attrArn,
          input: JSON.stringify({ StackName: stack }),
          retryPolicy: { maximumRetryAttempts: MAX_RETRY_ATTEMPTS, maximumEventAgeInSeconds: MAX_EVENT_AGE_SECONDS },
        },
      });
      schedule.addResourceDependency(group);
    }
  }
}
