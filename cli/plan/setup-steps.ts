/** Plans what precedes the stacks: the IAM policies, the CDK bootstrap, and the bake of recorded images. */

import { boundaryArn } from '../../lib/model/names.ts';
import { BOUNDARY_FILE } from '../account-setup/boundary.ts';
import { deployPolicyArn, nameInArn } from '../account-setup/iam.ts';
import { type AssembledStack, accountAndRegionOf } from '../topology/assembly.ts';
import { manualStep, type PlanInput, type SetupNeeds, type Step } from './step.ts';

export function accountSteps(stacks: readonly AssembledStack[], setup: SetupNeeds): readonly Step[] {
  const { account } = accountAndRegionOf(stacks);
  const policies = [
    { kind: 'policy', title: 'deploy policy', state: setup.policy },
    { kind: 'boundary', title: 'permissions boundary', state: setup.boundary },
  ] as const;
  const uploads = policies.flatMap(({ kind, title, state = 'current' }): readonly Step[] => {
    if (state === 'current') return [];
    const verb = state === 'missing' ? 'create' : 'update';
    const instructions = uploadInstructions(kind, account, setup);
    return [{ title: `${verb} the ${title}`, minutes: 1, ...instructions, account, action: { kind } }];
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

/** Never replaces a policy with its file, which lacks the boundary requirement and the grants of other checkouts. */
function uploadInstructions(
  kind: 'policy' | 'boundary',
  account: string,
  setup: SetupNeeds,
): Pick<Step, 'commands' | 'afterwards'> {
  const { upload } = setup;
  if ('environment' in upload) return { commands: [`npx picl-idp deploy-policy --upload ${upload.environment}`] };
  const name = nameInArn(kind === 'policy' ? deployPolicyArn(account) : boundaryArn(account));
  const file = kind === 'policy' ? upload.policyFile : BOUNDARY_FILE;
  const write = 'npx picl-idp deploy-policy';
  if (setup[kind] === 'missing')
    return { commands: [write, `aws iam create-policy --policy-name ${name} --policy-document file://${file}`] };
  const afterwards = `in account ${account}, add the actions and resources of ${file} to the statements with the same Sid in the policy ${name}, and add any statement that it lacks`;
  return { commands: [write], afterwards };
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
