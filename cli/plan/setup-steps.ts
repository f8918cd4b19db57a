/** Plans what precedes the stacks: the IAM policies, the CDK bootstrap, and the bake of recorded images. */

import { boundaryArn } from '../../lib/names.ts';
import { BOUNDARY_FILE } from '../account-setup/boundary.ts';
import { deployPolicyArn, nameInArn } from '../account-setup/iam.ts';
import { type AssembledStack, accountAndRegionOf } from '../topology/assembly.ts';
import { manualStep, type PlanInput, type SetupNeeds, type Step } from './step.ts';

export function accountSteps(stacks: readonly AssembledStack[], setup: SetupNeeds): readonly Step[] {
  const { account } = accountAndRegionOf(stacks);
  const policies = [
    {
      kind: 'policy',
      title: 'deploy policy',
      state: setup.policy,
      arn: deployPolicyArn(account),
      file: setup.policyFile,
    },
    {
      kind: 'boundary',
      title: 'permissions boundary',
      state: setup.boundary,
      arn: boundaryArn(account),
      file: BOUNDARY_FILE,
    },
  ] as const;
  const uploads = policies.flatMap(({ kind, title, state = 'current', arn, file }): readonly Step[] => {
    if (state === 'current') return [];
    const [verb, upload] =
      state === 'missing'
        ? ['create', `create-policy --policy-name ${nameInArn(arn)}`]
        : ['update', `create-policy-version --policy-arn ${arn} --set-as-default`];
    const commands = ['npx picl-idp deploy-policy', `aws iam ${upload} --policy-document file://${file}`];
    return [{ title: `${verb} the ${title}`, minutes: 1, commands, account, action: { kind } }];
  });
  const bootstraps = setup.bootstraps.map(
    ({ region, command }): Step => ({
      title: `bootstrap ${region}`,
      minutes: 2,
      commands: [command],
      account,
      action: { kind: 'bootstrap', region },
    }),
  );
  return [...uploads, ...bootstraps];
}

export function bakeSteps({ name, after, bakes }: PlanInput): readonly Step[] {
  const [first] = bakes;
  if (first === undefined) return [];
  const title = `bake images in ${bakes.map(({ region }) => region).join(', ')}`;
  const commands = [
    `npx picl-idp release pipelines --region ${bakes.map(({ region }) => region).join(' ')}`,
    `npx picl-idp release bake --environment ${name}`,
    'npx picl-idp snapshots',
  ];
  const afterwards = 'commit the recorded image ids and the snapshots';
  if (first.account === accountAndRegionOf(after).account)
    return [{ title, minutes: 35, commands, afterwards, action: { kind: 'bake' } }];
  return [manualStep(title, commands, `bake with credentials of account ${first.account}, then ${afterwards}`)];
}
