/** Reads from an environment's templates which stores it has, and which one its services use. */

import type { StoreKind } from '../../regions/schema.ts';
import { type AssembledStack, asObject, resourcesOf } from '../assembly.ts';
import { extractScript } from './user-data.ts';

export const AURORA_CLUSTER = 'AWS::RDS::DBCluster';

/** An account with Aurora needs a wider deploy policy, which the other accounts should not get. */
export const DEPLOY_POLICY_FILES = {
  default: 'docs/deploy-policy.json',
  mysql: 'docs/deploy-policy-mysql.json',
} as const;

export function hasAurora(stacks: readonly AssembledStack[]): boolean {
  return resourcesOf(stacks, AURORA_CLUSTER).length > 0;
}

/** @returns undefined if the stacks have no dbwriter cluster. */
export function storeInUse(stacks: readonly AssembledStack[]): StoreKind | undefined {
  const scripts = resourcesOf(stacks, 'AWS::EC2::LaunchTemplate').map(({ resource }) =>
    extractScript(asObject(resource.Properties?.['LaunchTemplateData'])['UserData']),
  );
  return /^DBWRITER_STORE=(cassandra|mysql)$/m.exec(scripts.join('\n'))?.[1] as StoreKind | undefined;
}

/** @param stacks the stacks of all environments. */
export function deployPolicyFile(account: string, stacks: readonly AssembledStack[]): string {
  return DEPLOY_POLICY_FILES[hasAurora(stacks.filter((stack) => stack.account === account)) ? 'mysql' : 'default'];
}
