/** Judges a CDK bootstrap that is not ours: whether the stacks can use it as it is, and which protections it lacks. */

import type { Stack } from '@aws-sdk/client-cloudformation';
import { parameterOf } from './bootstrap-stack.ts';
import { deployPolicyArn, nameInArn } from './iam.ts';

export interface SharedBootstrap {
  readonly account: string;
  readonly region: string;
  readonly qualifier: string;
  readonly stack: Stack | undefined;
  /** The ARNs of the CloudFormation execution role's managed policies. */
  readonly policies: readonly string[];
}

/** @returns why a deploy through this bootstrap would fail, or undefined if nothing shows that it would. */
export function findObstacle({ account, region, qualifier, stack }: SharedBootstrap): string | undefined {
  const bucket = parameterOf(stack, 'FileAssetsBucketName');
  const expectedBucket = `cdk-${qualifier}-assets-${account}-${region}`;
  return bucket === '' || bucket === expectedBucket ? undefined : `its bucket is ${bucket}, expected ${expectedBucket}`;
}

/** Names the protections that are missing. */
export function describeRisks({ account, stack, policies }: SharedBootstrap): string {
  const policyNames = policies.map(nameInArn).join(', ') || 'no managed policy';
  const trusted = parameterOf(stack, 'TrustedAccounts');
  const deployers = trusted === '' ? '' : `, also from the accounts ${trusted},`;
  const sentences = [
    policies.includes(deployPolicyArn(account))
      ? 'Its execution role has the deploy policy, which also restricts any other app that uses it'
      : `CloudFormation runs with ${policyNames}, so the deploy policy neither limits it nor requires the permissions boundary`,
    `Any principal that can deploy through it${deployers} can read the secrets and alter the release that a rollback restores`,
    "This project's deployers can change the other apps' stacks",
  ];
  return sentences.join('. ');
}
