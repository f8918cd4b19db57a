/** An SSM State Manager association that reverts configuration drift on Cassandra ("ring") nodes every 30 minutes. */

import { CfnAssociation, CfnDocument } from 'aws-cdk-lib/aws-ssm';
import { Construct } from 'constructs';
import type { Environment, Region } from '../../regions/schema.ts';
import { ec2Arn } from '../model/names.ts';
import { allowed, type PolicyStatement } from '../model/policy.ts';

/** The command that reverts the drift. It reads the settings that the instance's user data wrote at first boot. */
const REVERT_DRIFT_COMMAND =
  '/opt/picl-idp/node/bin/node --env-file=/etc/picl-idp/ring-node.env /opt/picl-idp/release/cassandra-node.js configuration correct';
const TIMEOUT_SECONDS = 300;
/**
 * State Manager's shortest interval. This is a cron expression because a rate expression would also run immediately.
 */
const EVERY_HALF_HOUR = 'cron(0/30 * * * ? *)';

export interface RingConfigurationProps {
  readonly environment: Environment;
  readonly region: Region;
}

/** SSM reserves document names that start with `aws`, `amazon` or `amzn`. */
function documentName({ name }: Environment): string {
  return `${/^(aws|amazon|amzn)/.test(name) ? 'picl-idp-' : ''}${name}-ring-configuration`;
}

/**
 * Corrects the configuration files of a region's Cassandra nodes, one node at a time, and stops at the first error. It
 * never restarts Cassandra: some settings apply immediately, and the rest when an operator next restarts the node.
 * It runs only on schedule, not when the association changes or an instance registers, because Cassandra is still
 * starting at that point. The Auto Scaling groups start empty, so the first runs have no targets.
 * Resources: an SSM document, and an association that targets the environment's Cassandra instances by tag.
 * Failure behavior: a failed run skips the remaining nodes and is reported as noncompliant. Cassandra is not affected.
 */
export class RingConfiguration extends Construct {
  constructor(scope: Construct, id: string, { environment }: RingConfigurationProps) {
    super(scope, id);
    const document = new CfnDocument(this, 'Document', {
      name: documentName(environment),
      documentType: 'Command',
      documentFormat: 'JSON',
      targetType: '/AWS::EC2::Instance',
      updateMethod: 'NewVersion',
      content: {
        schemaVersion: '2.2',
        description: 'Brings a ring node back to its own configuration. Never restarts Cassandra.',
        mainSteps: [
          {
            action: 'aws:runShellScript',
            name: 'correct',
            inputs: { timeoutSeconds: String(TIMEOUT_SECONDS), runCommand: [REVERT_DRIFT_COMMAND] },
          },
        ],
      },
    });
    // Not verified on AWS: that State Manager keeps running associations without a dispatch role, which it plans to
    // require. If not, configuration drift stays until `ring roll`.
    new CfnAssociation(this, 'Association', {
      associationName: documentName(environment),
      name: document.ref,
      targets: [
        { key: 'tag:picl-idp:role', values: ['ring-node'] },
        { key: 'tag:picl-idp:environment', values: [environment.name] },
      ],
      scheduleExpression: EVERY_HALF_HOUR,
      applyOnlyAtCronInterval: true,
      maxConcurrency: '1',
      maxErrors: '0',
      complianceSeverity: 'HIGH',
    });
  }
}

/**
 * The permissions that the SSM agent needs for State Manager. A role with these permissions also needs the cdk-nag
 * suppressions from `configurationFindings`.
 */
export function configurationStatements({ environment, region }: RingConfigurationProps): readonly PolicyStatement[] {
  const documentArn = `arn:aws:ssm:${region.name}:${environment.account}:document/${documentName(environment)}`;
  return [
    // These actions cannot be limited to resources, or only to IDs that are unknown until the instance launches.
    allowed(['ssm:ListAssociations', 'ssm:ListInstanceAssociations', 'ssm:PutComplianceItems'], ['*']),
    allowed(['ssm:DescribeDocument', 'ssm:GetDocument'], [documentArn]),
    allowed(
      ['ssm:DescribeAssociation', 'ssm:UpdateAssociationStatus', 'ssm:UpdateInstanceAssociationStatus'],
      [documentArn, anyAssociationArn({ environment, region }), ec2Arn(environment, region, 'instance/*')],
    ),
  ];
}

/** The accepted cdk-nag findings for `configurationStatements`. */
export function configurationFindings(props: RingConfigurationProps): Readonly<Record<string, string>> {
  return {
    [`AwsSolutions-IAM5[Resource::${anyAssociationArn(props)}]`]: 'AWS generates the association ID.',
  };
}

function anyAssociationArn({ environment, region }: RingConfigurationProps): string {
  return `arn:aws:ssm:${region.name}:${environment.account}:association/*`;
}
