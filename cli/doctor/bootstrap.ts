/**
 * `picl-idp doctor` check that each region has a recent enough CDK bootstrap stack with a restricted execution policy.
 */

import { bootstrapCommand, DEFAULT_TOOLKIT_STACK, readBootstrap } from '../account-setup/bootstrap.ts';
import { nameInArn } from '../account-setup/iam.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { type Check, checkEach, type Finding, regionsOf } from './finding.ts';

export const bootstrapCheck: Check = {
  name: 'bootstrap',
  async run({ stacks }) {
    const stacksPerRegion = regionsOf(stacks).map((region) => stacks.filter((stack) => stack.region === region));
    return checkEach(stacksPerRegion, { subject: ([stack]) => `bootstrap ${stack?.region}`, find: checkBootstrap });
  },
};

async function checkBootstrap(stacks: readonly AssembledStack[]): Promise<Finding> {
  const subject = `bootstrap ${stacks[0]?.region}`;
  const state = await readBootstrap(stacks);
  if (state === undefined) return { subject, verdict: 'ok', detail: 'not required by the templates' };
  const { problem, stack, version, policies = [] } = state;
  if (problem !== undefined) return { subject, verdict: 'fault', detail: problem, remedy: bootstrapCommand(state) };
  const hint =
    stack?.StackName === DEFAULT_TOOLKIT_STACK
      ? `; cdk bootstrap and cdk gc need --toolkit-stack-name ${DEFAULT_TOOLKIT_STACK} here`
      : '';
  const detail = `version ${version}, the CloudFormation execution role has ${policies.map(nameInArn).join(', ')}${hint}`;
  return { subject, verdict: 'ok', detail };
}
