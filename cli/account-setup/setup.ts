/** Finds out whether an account's deploy policy and CDK bootstrap suffice for a deploy, and updates the policy. */

import { STS } from '@aws-sdk/client-sts';
import { timeoutOptions, withClient } from '../../app/cli/aws.ts';
import { policy } from '../../lib/machine/policy.ts';
import type { AssembledStack } from '../assembly.ts';
import { bootstrapArguments, bootstrapCommand, executionPolicies, readBootstrap, TOOLKIT_STACK } from './bootstrap.ts';
import { DEPLOY_POLICY_CHARACTERS_MAX, deployPolicy } from './deploy-policy.ts';
import {
  addPolicyVersion,
  createDeployPolicy,
  DEPLOY_POLICY,
  deployPolicyArn,
  isAdministrator,
  readPolicy,
} from './iam.ts';
import { covers, mergeStatements, type Statement } from './policy-document.ts';

export interface NeededBootstrap {
  readonly region: string;
  /** The bootstrap stack, which may be in progress or have failed on its first creation. */
  readonly stackName: string;
  readonly command: string;
  readonly cdkArguments: readonly string[];
}

interface PolicyNeeds {
  /** What the stacks to deploy need. */
  readonly required: readonly Statement[];
  /** What all of the app's stacks in the account need. */
  readonly preferred: readonly Statement[];
}

export interface AccountSetup {
  readonly account: string;
  /** Also `current` if every region is bootstrapped with the operator's own policies instead. */
  readonly policy: 'current' | 'missing' | 'outdated';
  readonly bootstraps: readonly NeededBootstrap[];
  /** Always false if nothing must change. */
  readonly isAdministrator: boolean;
  readonly needs: PolicyNeeds;
}

/**
 * Changes nothing.
 * @param stacks the stacks to deploy.
 * @param allStacks the stacks of the whole app.
 * @throws Error if a stack is not in the caller's account, or the policy would exceed IAM's size limit.
 */
export async function readAccountSetup(
  stacks: readonly AssembledStack[],
  allStacks: readonly AssembledStack[],
): Promise<AccountSetup> {
  const sts = new STS({ region: stacks[0]?.region ?? 'us-east-1' });
  const caller = await withClient(sts, () => sts.getCallerIdentity({}, timeoutOptions()));
  const account = caller.Account ?? '';
  const foreign = stacks.find((stack) => stack.account !== account);
  if (foreign) throw new Error(`${foreign.name} needs credentials for account ${foreign.account}, got ${account}`);

  const stacksPerRegion = [...Map.groupBy(stacks, ({ region }) => region).values()];
  const states = (await Promise.all(stacksPerRegion.map(readBootstrap))).filter((state) => state !== undefined);
  const bootstraps = states.flatMap((state) => {
    if (state.problem === undefined) return [];
    const stackName = state.stack?.StackName ?? TOOLKIT_STACK;
    return {
      region: state.region,
      stackName,
      command: bootstrapCommand(state),
      cdkArguments: bootstrapArguments(state),
    };
  });

  const accountStacks = allStacks.filter((stack) => stack.account === account);
  const needs = {
    required: statementsFor(stacks),
    preferred: statementsFor([...new Set([...accountStacks, ...stacks])]),
  };
  const isPolicyUsed = states.flatMap(executionPolicies).includes(deployPolicyArn(account));
  const change = isPolicyUsed ? await planPolicyChange(account, needs) : undefined;
  const mustChange = change !== undefined || bootstraps.length > 0;
  return {
    account,
    policy: change?.state ?? 'current',
    bootstraps,
    isAdministrator: mustChange && (await isAdministrator(caller.Arn ?? '')),
    needs,
  };
}

/** Creates or extends the policy. It reads the policy again, because another deploy may have changed it since. */
export async function applyDeployPolicy(setup: AccountSetup): Promise<void> {
  const change = setup.policy === 'current' ? undefined : await planPolicyChange(setup.account, setup.needs);
  if (change === undefined) return;
  if (!setup.isAdministrator)
    throw new Error(`the policy ${DEPLOY_POLICY} is ${change.state}: deploy once with administrator credentials`);
  if (change.state === 'missing') await createDeployPolicy(change.document);
  else await addPolicyVersion(deployPolicyArn(setup.account), change.document);
}

async function planPolicyChange(account: string, { required, preferred }: PolicyNeeds) {
  const deployed = await readPolicy(deployPolicyArn(account));
  if (deployed !== undefined && covers(deployed, required)) return undefined;
  const documentWith = (needed: readonly Statement[]) =>
    JSON.stringify({ ...policy([]), Statement: mergeStatements(deployed ?? [], needed) });
  const document = [preferred, required].map(documentWith).find(({ length }) => length <= DEPLOY_POLICY_CHARACTERS_MAX);
  if (document === undefined) {
    throw new RangeError(
      `the policy ${DEPLOY_POLICY} would have ${documentWith(required).length} characters, IAM allows ${DEPLOY_POLICY_CHARACTERS_MAX}: ` +
        'edit it in IAM to remove the roles of environments that this account does not have, or use another account',
    );
  }
  return { state: deployed === undefined ? 'missing' : 'outdated', document } as const;
}

function statementsFor(stacks: readonly AssembledStack[]): readonly Statement[] {
  return deployPolicy(stacks).Statement as readonly Statement[];
}
