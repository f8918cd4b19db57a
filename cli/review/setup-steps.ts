/** Plans the account setup before a deploy: the deploy policy, a bootstrap in each region, and baked images. */

import { BAKE_COMMAND } from '../../regions/baked-images.ts';
import type { AssembledStack } from '../assembly.ts';
import { bootstrapCommand } from '../doctor/bootstrap.ts';
import { needsBake } from './images.ts';
import type { DeployContext } from './operator-steps.ts';
import type { DeployStep } from './recorded-images.ts';

const POLICY = 'picl-idp-deploy';
const POLICY_DOCUMENT = '--policy-document file://docs/deploy-policy.json';

/** @param stacks of one environment, after the change. */
export function accountSteps(stacks: readonly AssembledStack[], parts: DeployContext): readonly DeployStep[] {
  const [first] = stacks;
  if (first === undefined) return [];
  const { account } = first;
  const arn = `arn:aws:iam::${account}:policy/${POLICY}`;
  const used = new Set(parts.comparison.before.flatMap((stack) => (stack.account === account ? stack.region : [])));
  const regions = [...new Set(stacks.map(({ region }) => region))].filter((region) => !used.has(region));
  const update = `aws iam create-policy-version --policy-arn ${arn} --set-as-default ${POLICY_DOCUMENT}`;
  const commands = [
    // The policy names the regions that it allows.
    ...(regions.length > 0 ? ['npm run docs'] : []),
    ...(used.size === 0 ? [`aws iam create-policy --policy-name ${POLICY} ${POLICY_DOCUMENT}`] : []),
    ...(used.size > 0 && (regions.length > 0 || parts.sources.isDeployPolicyChanged) ? [update] : []),
    ...regions.map((region) => bootstrapCommand(account, region)),
  ];
  return commands.map((command) => ({ commands: [command], account }));
}

/** @param stacks of one environment, after the change. */
export function bakeSteps(stacks: readonly AssembledStack[], { comparison }: DeployContext): readonly DeployStep[] {
  if (!needsBake(stacks)) return [];
  const bakers = new Set(
    comparison.after.flatMap(({ environment, account }) => (environment === undefined ? account : [])),
  );
  const isElsewhere = !stacks.some(({ account }) => bakers.has(account)) && bakers.size > 0;
  const credentials = isElsewhere ? ` (with credentials of account ${[...bakers].join(', ')})` : '';
  return [
    {
      commands: [BAKE_COMMAND, 'npm run snapshots'],
      afterwards: `images are not baked yet, and the deploy fails without this bake${credentials}; commit the recorded image ids`,
    },
  ];
}

/** Environments may share an account, which is set up once: by the first plan that needs it. */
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
