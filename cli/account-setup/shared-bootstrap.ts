/** Judges a CDK bootstrap that is not ours: whether the stacks can use it as it is, and which protections it lacks. */

import type { Stack } from '@aws-sdk/client-cloudformation';
import { type AssembledStack, resourcesOf } from '../topology/assembly.ts';
import { parameterOf } from './bootstrap-stack.ts';
import { deployPolicyArn, nameInArn, readPolicy } from './iam.ts';
import { matches, type Statement } from './policy-document.ts';

export const ADMIN_POLICY = 'AdministratorAccess';
const CREATE_ROLE = 'iam:CreateRole';
/** With these values of `FileAssetsBucketKmsKeyId`, every role of the account may use the key through S3. */
const ACCOUNT_WIDE_KEYS = ['', 'AWS_MANAGED_KEY'];

export interface SharedBootstrap {
  readonly account: string;
  readonly region: string;
  readonly qualifier: string;
  readonly stack: Stack | undefined;
  /** The ARNs of the CloudFormation execution role's managed policies. */
  readonly policies: readonly string[];
}

/** @returns why a deploy through this bootstrap would fail, or undefined if nothing shows that it would. */
export async function findObstacle(bootstrap: SharedBootstrap): Promise<string | undefined> {
  const { account, region, qualifier, stack, policies } = bootstrap;
  const bucket = parameterOf(stack, 'FileAssetsBucketName');
  const expectedBucket = `cdk-${qualifier}-assets-${account}-${region}`;
  if (bucket !== '' && bucket !== expectedBucket) return `its bucket is ${bucket}, expected ${expectedBucket}`;
  if (policies.map(nameInArn).includes(ADMIN_POLICY)) return undefined;
  const statements = (await Promise.all(policies.map(readPolicy))).flatMap((policy) => policy ?? []);
  if (statements.some(mayCreateRoles)) return undefined;
  return `the CloudFormation execution role has ${listPolicies(policies)}, expected one that allows ${CREATE_ROLE}`;
}

/** Resources, conditions and denials are ignored, so only `false` is certain. */
function mayCreateRoles({ Effect, Action, NotAction }: Statement & { NotAction?: Statement['Action'] }): boolean {
  if (Effect !== 'Allow') return false;
  return NotAction === undefined ? matches(Action, CREATE_ROLE) : !matches(NotAction, CREATE_ROLE);
}

/** Names the protections that are missing, and the settings that may still fail a deploy of `stacks`. */
export function describeRisks(bootstrap: SharedBootstrap, stacks: readonly AssembledStack[]): string {
  const { account, stack, policies } = bootstrap;
  const trusted = parameterOf(stack, 'TrustedAccounts');
  const deployers = trusted === '' ? '' : `, also from the accounts ${trusted},`;
  const sentences = [
    policies.includes(deployPolicyArn(account))
      ? 'Its execution role has the deploy policy, which also restricts any other app that uses it'
      : `CloudFormation runs with ${listPolicies(policies)}, so the deploy policy neither limits it nor requires the permissions boundary`,
    `Any principal that can deploy through it${deployers} can read the secrets and alter the release that a rollback restores`,
    "This project's deployers can change the other apps' stacks",
  ];
  const key = parameterOf(stack, 'FileAssetsBucketKmsKeyId');
  if (!ACCOUNT_WIDE_KEYS.includes(key))
    sentences.push(`Deploys and bakes fail unless the policy of its KMS key ${key} admits their roles through S3`);
  const boundary = parameterOf(stack, 'InputPermissionsBoundary');
  const hasBoundary = resourcesOf(stacks, 'AWS::IAM::Role').every(({ resource }) =>
    JSON.stringify(resource.Properties?.['PermissionsBoundary'] ?? '').includes(`/${boundary}"`),
  );
  if (boundary !== '' && !hasBoundary)
    sentences.push(
      `If its boundary ${boundary} must be on new roles, set @aws-cdk/core:permissionsBoundary in cdk.json`,
    );
  return sentences.join('. ');
}

function listPolicies(policies: readonly string[]): string {
  return policies.map(nameInArn).join(', ') || 'no policy';
}
