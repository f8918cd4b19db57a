/** A VPC flow log of rejected traffic. */

import { CfnFlowLog } from 'aws-cdk-lib/aws-ec2';
import { CfnRole } from 'aws-cdk-lib/aws-iam';
import { CfnLogGroup } from 'aws-cdk-lib/aws-logs';
import { Construct } from 'constructs';
import type { Environment, Region } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { allowed, assumedBy, policy } from '../model/policy.ts';

const RETENTION_DAYS = 30;

export interface FlowLogProps {
  readonly environment: Environment;
  readonly region: Region;
  readonly vpcId: string;
}

/**
 * Logs the source and destination of rejected packets. Check it first when two instances cannot connect.
 * Resources: a flow log, its log group and a delivery role.
 */
export class FlowLog extends Construct {
  constructor(scope: Construct, id: string, { environment, region, vpcId }: FlowLogProps) {
    super(scope, id);
    const logGroupName = `/picl-idp/${environment.name}/refused-packets`;
    const logGroup = new CfnLogGroup(this, 'Log', { logGroupName, retentionInDays: RETENTION_DAYS });
    const arn = `arn:aws:logs:${region.name}:${environment.account}:log-group:${logGroupName}`;
    const role = new CfnRole(this, 'Role', {
      description: `writes refused packets of ${environment.name} in ${region.name}`,
      assumeRolePolicyDocument: assumedBy('vpc-flow-logs.amazonaws.com'),
      policies: [
        {
          policyName: 'write',
          policyDocument: policy([
            allowed(
              ['logs:CreateLogStream', 'logs:PutLogEvents', 'logs:DescribeLogStreams', 'logs:DescribeLogGroups'],
              [arn, `${arn}:*`],
            ),
          ]),
        },
      ],
    });
    acknowledge(role, {
      [`AwsSolutions-IAM5[Resource::${arn}:*]`]: 'VPC Flow Logs generates the stream names within this log group.',
    });
    const flowLog = new CfnFlowLog(this, 'Refused', {
      resourceId: vpcId,
      resourceType: 'VPC',
      trafficType: 'REJECT',
      logGroupName,
      deliverLogsPermissionArn: role.attrArn,
    });
    flowLog.addResourceDependency(logGroup);
  }
}
