/** `picl-idp doctor` check that each region has a CDK bootstrap that the stacks can use, and that is restricted if it is ours. */

import { readBootstrap } from '../account-setup/bootstrap.ts';
import { bootstrapShellCommand } from '../account-setup/bootstrap-command.ts';
import { TOOLKIT_STACK } from '../account-setup/bootstrap-stack.ts';
import { nameInArn } from '../account-setup/iam.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { type Check, checkEach, fault, ok, type Result, regionsOf } from './finding.ts';

export const bootstrapCheck: Check = {
  name: 'bootstrap',
  async run({ stacks }) {
    const subject = (region: string) => `bootstrap ${region}`;
    const find = async (region: string) => ({ subject: subject(region), ...(await checkBootstrap(stacks, region)) });
    return checkEach(regionsOf(stacks), { subject, find });
  },
};

async function checkBootstrap(stacks: readonly AssembledStack[], region: string): Promise<Result> {
  const state = await readBootstrap(stacks, region);
  if (state === undefined) return ok('not required by the templates');
  if (state.kind === 'unusable') return { verdict: 'fault', ...state.obstacle };
  if (state.kind === 'shared') return { verdict: 'warning', ...state.warning };
  if (state.kind === 'needed') {
    const { problem, warning } = state;
    return fault(warning === undefined ? problem : `${problem}; ${warning.remedy}`, bootstrapShellCommand(state));
  }
  const { stack, version, policies = [] } = state;
  const name = stack?.StackName ?? TOOLKIT_STACK;
  const hint = name === TOOLKIT_STACK ? '' : `; cdk bootstrap and cdk gc need --toolkit-stack-name ${name} here`;
  return ok(`version ${version}, the CloudFormation execution role has ${policies.map(nameInArn).join(', ')}${hint}`);
}
