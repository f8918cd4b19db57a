/**
 * The KMS key for AMIs that other AWS accounts launch. An AMI that is encrypted with the AWS managed key cannot be
 * shared.
 */

import { RemovalPolicy, Stack } from 'aws-cdk-lib';
import { CfnAlias, CfnKey } from 'aws-cdk-lib/aws-kms';
import { Construct } from 'constructs';
import { autoScalingRoleArn, SHARED_IMAGE_KEY_ALIAS } from '../model/names.ts';
import { type PolicyStatement, policy } from '../model/policy.ts';

export interface SharedImageKeyProps {
  /** The IDs of the accounts that may launch the AMIs. */
  readonly sharedWith: readonly string[];
}

const KEY_USAGE_ACTIONS = [
  'kms:CreateGrant',
  'kms:Decrypt',
  'kms:DescribeKey',
  'kms:Encrypt',
  'kms:GenerateDataKey*',
  'kms:ReEncrypt*',
];

/**
 * Resources: a KMS key with yearly rotation, and its alias.
 * Auto Scaling in another account also needs a KMS grant. CloudFormation cannot create grants, so run
 * `picl-idp doctor --fix` to create it.
 * Failure behavior: existing AMIs cannot be launched without the key, so the key is retained if it is removed from the
 * stack.
 */
export class SharedImageKey extends Construct {
  readonly keyArn: string;

  constructor(scope: Construct, id: string, { sharedWith }: SharedImageKeyProps) {
    super(scope, id);
    const { account, region } = Stack.of(this);
    const key = new CfnKey(this, 'Key', {
      description: 'picl-idp machine images that are shared with other accounts',
      enableKeyRotation: true,
      keyPolicy: policy(keyPolicy(account, region, sharedWith)),
    });
    key.applyRemovalPolicy(RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE);
    new CfnAlias(this, 'Alias', { aliasName: SHARED_IMAGE_KEY_ALIAS, targetKeyId: key.attrKeyId });
    this.keyArn = key.attrArn;
  }
}

function keyPolicy(ownerAccount: string, region: string, sharedWith: readonly string[]): readonly PolicyStatement[] {
  const rootArn = (account: string) => `arn:aws:iam::${account}:root`;
  const otherAccounts = { AWS: sharedWith.map(rootArn) };
  const viaEc2 = { 'kms:ViaService': `ec2.${region}.amazonaws.com` };
  const statements: Omit<PolicyStatement, 'Effect' | 'Resource'>[] = [
    { Sid: 'OwnerAdministers', Principal: { AWS: rootArn(ownerAccount) }, Action: 'kms:*' },
    // This statement mirrors the policy of the AWS managed key for EBS. It covers the service-linked roles of Image
    // Builder and Auto Scaling without naming them, because they may not exist yet.
    {
      Sid: 'OwnerUsesThroughEc2',
      Principal: { AWS: '*' },
      Action: KEY_USAGE_ACTIONS,
      Condition: { StringEquals: { ...viaEc2, 'kms:CallerAccount': ownerAccount } },
    },
    {
      Sid: 'OthersUseThroughEc2',
      Principal: otherAccounts,
      Action: KEY_USAGE_ACTIONS,
      Condition: { StringEquals: viaEc2 },
    },
    { Sid: 'OthersInspect', Principal: otherAccounts, Action: ['kms:DescribeKey', 'kms:ListGrants'] },
    {
      Sid: 'OthersGrantToAutoScaling',
      Principal: otherAccounts,
      Action: 'kms:CreateGrant',
      Condition: { StringEquals: { 'kms:GranteePrincipal': sharedWith.map(autoScalingRoleArn) } },
    },
  ];
  return statements.map((statement) => ({ Effect: 'Allow', Resource: '*', ...statement }));
}
