/** Finds out whether the secrets' resource policies would deny the caller of a deploy. */

import { READERS_SID } from '../../lib/model/secret-policy.ts';
import { type AssembledStack, asArray, asObject, resourcesOf } from '../topology/assembly.ts';
import { listRoleArns, nameInArn } from './iam.ts';

/**
 * @param callerArn as STS reports it.
 * @returns the ARN of the caller's role or user if a policy in `stacks` denies it.
 */
export async function findLockedOut(callerArn: string, stacks: readonly AssembledStack[]): Promise<string | undefined> {
  const allowLists = resourcesOf(stacks, 'AWS::SecretsManager::ResourcePolicy')
    .flatMap(({ resource }) => asArray(asObject(resource.Properties?.['ResourcePolicy'])['Statement']).map(asObject))
    .filter(({ Sid }) => Sid === READERS_SID)
    .map(({ Condition }) => asArray(asObject(asObject(Condition)['ArnNotLike'])['aws:PrincipalArn']).map(String));
  if (allowLists.length === 0) return undefined;
  // The policy compares the role's ARN, whose path is not part of a session's ARN.
  const roleName = /:assumed-role\/([^/]+)\//.exec(callerArn)?.[1];
  const roleArns = roleName === undefined ? [] : await listRoleArns();
  const principal = roleArns.find((arn) => nameInArn(arn) === roleName) ?? callerArn;
  const isListed = (patterns: readonly string[]) => patterns.some((pattern) => matchesRole(pattern, principal));
  return allowLists.every(isListed) ? undefined : principal;
}

/** Case-sensitive, as IAM is. `security.roles` allows a wildcard only at the end. */
export function matchesRole(pattern: string, arn: string): boolean {
  return pattern.endsWith('*') ? arn.startsWith(pattern.slice(0, -1)) : arn === pattern;
}
