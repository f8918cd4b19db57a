/** Plans what precedes the stacks: the IAM deploy policy, the CDK bootstrap, and the bake of recorded images. */

import { DEPLOY_POLICY, deployPolicyArn } from '../account-setup/iam.ts';
import { type AssembledStack, accountAndRegionOf } from '../assembly.ts';
import { manualStep, type PlanInput, type SetupNeeds, type Step } from './step.ts';

export function accountSteps(stacks: readonly AssembledStack[], setup: SetupNeeds): readonly Step[] {
  const { account } = accountAndRegionOf(stacks);
  const upload =
    setup.policy === 'missing'
      ? `create-policy --policy-name ${DEPLOY_POLICY}`
      : `create-policy-version --policy-arn ${deployPolicyArn(account)} --set-as-default`;
  const policy: Step = {
    title: `${setup.policy === 'missing' ? 'create' : 'update'} the deploy policy`,
    minutes: 1,
    commands: ['npm run docs', `aws iam ${upload} --policy-document file://${setup.policyFile}`],
    account,
    action: { kind: 'policy' },
  };
  const bootstraps = setup.bootstraps.map(
    ({ region, command }): Step => ({
      title: `bootstrap ${region}`,
      minutes: 2,
      commands: [command],
      account,
      action: { kind: 'bootstrap', region },
    }),
  );
  return setup.policy === 'current' ? bootstraps : [policy, ...bootstraps];
}

export function bakeSteps({ name, after, bakes }: PlanInput): readonly Step[] {
  const [first] = bakes;
  if (first === undefined) return [];
  const title = `bake images in ${bakes.map(({ region }) => region).join(', ')}`;
  const commands = [
    `npm run cdk:release -- deploy ${bakes.map(({ region }) => `release-${region}`).join(' ')}`,
    `npm run release -- bake --environment ${name}`,
    'npm run snapshots',
  ];
  const afterwards = 'commit the recorded image ids and the snapshots';
  if (first.account === accountAndRegionOf(after).account)
    return [{ title, minutes: 35, commands, afterwards, action: { kind: 'bake' } }];
  return [manualStep(title, commands, `bake with credentials of account ${first.account}, then ${afterwards}`)];
}
