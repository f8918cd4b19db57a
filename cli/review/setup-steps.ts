/**
 * Plans the account setup that `npm run review` lists before a deploy: the IAM deploy policy, a CDK bootstrap in each
 * new region, and a bake (AMI build).
 */

import { BAKE_COMMAND } from '../../regions/baked-images.ts';
import type { AssembledStack } from '../assembly.ts';
import { bootstrapCommand } from '../doctor/bootstrap.ts';
import { DEPLOY_POLICY_FILES, deployPolicyFile } from '../topology/stores.ts';
import { hasPlaceholderAmi } from './images.ts';
import type { DeployContext } from './operator-steps.ts';
import type { DeployStep } from './recorded-images.ts';

const POLICY = 'picl-idp-deploy';

/** Plans the deploy policy and bootstrap commands. @param stacks one environment's stacks after the change. */
export function accountSteps(stacks: readonly AssembledStack[], context: DeployContext): readonly DeployStep[] {
  const [first] = stacks;
  if (first === undefined) return [];
  const { account } = first;
  const arn = `arn:aws:iam::${account}:policy/${POLICY}`;
  const deployedRegions = new Set(
    context.comparison.before.flatMap((stack) => (stack.account === account ? stack.region : [])),
  );
  const newRegions = [...new Set(stacks.map(({ region }) => region))].filter((region) => !deployedRegions.has(region));
  const file = deployPolicyFile(account, context.comparison.after);
  const document = `--policy-document file://${file}`;
  const { isDeployPolicyChanged, isMysqlPolicyChanged } = context.sources;
  const isPolicyChanged =
    file !== deployPolicyFile(account, context.comparison.before) ||
    (file === DEPLOY_POLICY_FILES.mysql ? isMysqlPolicyChanged : isDeployPolicyChanged);
  const updatePolicyCommand = `aws iam create-policy-version --policy-arn ${arn} --set-as-default ${document}`;
  const commands = [
    // The policy lists the regions that it allows, so `npm run docs` must regenerate it for a new region.
    ...(newRegions.length > 0 ? ['npm run docs'] : []),
    ...(deployedRegions.size === 0 ? [`aws iam create-policy --policy-name ${POLICY} ${document}`] : []),
    ...(deployedRegions.size > 0 && (newRegions.length > 0 || isPolicyChanged) ? [updatePolicyCommand] : []),
    ...newRegions.map((region) => bootstrapCommand(account, region)),
  ];
  return commands.map((command) => ({ commands: [command], account }));
}

/** Plans a bake if the environment lacks AMIs. @param stacks one environment's stacks after the change. */
export function bakeSteps(stacks: readonly AssembledStack[], { comparison }: DeployContext): readonly DeployStep[] {
  if (!hasPlaceholderAmi(stacks)) return [];
  // The stacks that bake AMIs belong to no environment.
  const bakingAccounts = new Set(
    comparison.after.flatMap(({ environment, account }) => (environment === undefined ? account : [])),
  );
  const bakesInOtherAccount = !stacks.some(({ account }) => bakingAccounts.has(account)) && bakingAccounts.size > 0;
  const credentialsHint = bakesInOtherAccount ? ` (with credentials of account ${[...bakingAccounts].join(', ')})` : '';
  return [
    {
      commands: [BAKE_COMMAND, 'npm run snapshots'],
      afterwards: `images are not baked yet, and the deploy fails without this bake${credentialsHint}; commit the recorded image ids`,
    },
  ];
}

/**
 * Removes duplicate account setup steps. If environments share an account, only the first plan that needs a step keeps
 * it.
 */
export function withoutRepeatedSetup<Plan extends { readonly steps: readonly DeployStep[] }>(
  plans: readonly Plan[],
): readonly Plan[] {
  const seen = new Set<string>();
  const isFirst = ({ account, commands }: DeployStep) => {
    const key = JSON.stringify([account, commands]);
    if (account !== undefined && seen.has(key)) return false;
    seen.add(key);
    return true;
  };
  return plans.map((plan) => ({ ...plan, steps: plan.steps.filter(isFirst) }));
}
