/** Finds out whether an account's deploy policy, permissions boundary and CDK bootstrap suffice, and updates the policies. */

import { STS } from '@aws-sdk/client-sts';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { boundaryArn } from '../../lib/model/names.ts';
import { policy } from '../../lib/model/policy.ts';
import type { AssembledStack, StackResource } from '../topology/assembly.ts';
import { type Advice, type BootstrapState, readBootstrap } from './bootstrap.ts';
import { bootstrapArguments, bootstrapShellCommand, executionPolicies } from './bootstrap-command.ts';
import { TOOLKIT_STACK } from './bootstrap-stack.ts';
import { boundaryRequirement, boundaryStatements, requiresBoundary, rolesByBoundary } from './boundary.ts';
import { DEPLOY_POLICY_CHARACTERS_MAX, deployPolicy, rolePathAdvice, uncoveredResources } from './deploy-policy.ts';
import {
  addPolicyVersion,
  createPolicy,
  deployPolicyArn,
  findUnboundedRoles,
  isAdministrator,
  nameInArn,
  readPolicy,
} from './iam.ts';
import { findLockedOut } from './lock-out.ts';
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
  /** The start of the advice if the policy is too large. */
  readonly sizeAdvice?: string;
}

export interface AccountSetup {
  readonly account: string;
  /** Also `current` if every region is bootstrapped with other policies instead. */
  readonly policy: 'current' | 'missing' | 'outdated';
  /** Also `current` if no role has the boundary. */
  readonly boundary: 'current' | 'missing' | 'outdated';
  readonly bootstraps: readonly NeededBootstrap[];
  /** Why the stacks cannot use a bootstrap that this project may not change or create. */
  readonly bootstrapObstacles: readonly string[];
  readonly bootstrapWarnings: readonly string[];
  /** Always false if nothing must change. */
  readonly isAdministrator: boolean;
  readonly needs: PolicyNeeds;
  readonly boundaryNeeds: PolicyNeeds;
  /** The stacks whose roles lack the boundary although the deploy policy requires it. */
  readonly unboundedStacks: readonly string[];
  /** The resources that the deploy policy does not cover, in regions whose bootstrap has no other policy. */
  readonly uncovered: readonly StackResource[];
  /** The caller's ARN, if the secrets' resource policies would deny it. */
  readonly lockedOut: string | undefined;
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
  const callerArn = caller.Arn ?? '';
  const foreign = stacks.find((stack) => stack.account !== account);
  if (foreign) throw new Error(`${foreign.name} needs credentials for account ${foreign.account}, got ${account}`);

  const regions = [...new Set(stacks.map(({ region }) => region))];
  const statePerRegion = await Promise.all(regions.map((region) => readBootstrap(stacks, region)));
  const states = statePerRegion.filter((state) => state !== undefined);
  const bootstraps = states.flatMap((state) => {
    if (state.kind !== 'needed') return [];
    const stackName = state.stack?.StackName ?? TOOLKIT_STACK;
    return {
      region: state.region,
      stackName,
      command: bootstrapShellCommand(state),
      cdkArguments: bootstrapArguments(state),
    };
  });

  const accountStacks = [...new Set([...allStacks.filter((stack) => stack.account === account), ...stacks])];
  const boundaryNeeds = { required: boundaryStatements(stacks), preferred: boundaryStatements(accountStacks) };
  const boundaryChange = await planPolicyChange(boundaryArn(account), boundaryNeeds);
  const policiesOf = (state: BootstrapState) =>
    state.kind === 'needed' ? executionPolicies(state) : (state.policies ?? []);
  const isPolicyUsed = states.flatMap(policiesOf).includes(deployPolicyArn(account));
  const hasOnlyOurPolicy = ({ region }: AssembledStack) =>
    states.some((state) => state.region === region && policiesOf(state).join() === deployPolicyArn(account));
  const deployed = (isPolicyUsed ? await readPolicy(deployPolicyArn(account)) : undefined) ?? [];
  const isRequired = requiresBoundary(deployed);
  // The requirement waits until every role has the boundary, and never holds up a deploy by another caller. With a
  // shared bootstrap, it would also apply to the roles of other apps.
  const addsRequirement =
    isPolicyUsed &&
    states.every(({ kind }) => kind === 'ready' || kind === 'needed') &&
    !isRequired &&
    boundaryNeeds.required.length > 0 &&
    rolesByBoundary(accountStacks).unbounded.length === 0 &&
    (await isAdministrator(callerArn)) &&
    (await findUnboundedRoles(account, [...deployed, ...statementsFor(accountStacks)])).length === 0;
  const requirement = addsRequirement ? boundaryRequirement(account) : [];
  const needs = {
    required: [...statementsFor(stacks), ...requirement],
    preferred: [...statementsFor(accountStacks), ...requirement],
    sizeAdvice: rolePathAdvice(stacks),
  };
  const change = isPolicyUsed ? await planPolicyChange(deployPolicyArn(account), needs) : undefined;
  const mustChange = change !== undefined || boundaryChange !== undefined || bootstraps.length > 0;
  const rejectedRoles = isRequired ? rolesByBoundary(stacks).unbounded : [];
  return {
    account,
    policy: change?.state ?? 'current',
    boundary: boundaryChange?.state ?? 'current',
    bootstraps,
    bootstrapObstacles: adviceLines(states, (state) => (state.kind === 'unusable' ? state.obstacle : undefined)),
    bootstrapWarnings: adviceLines(states, (state) => ('warning' in state ? state.warning : undefined)),
    isAdministrator: mustChange && (await isAdministrator(callerArn)),
    needs,
    boundaryNeeds,
    unboundedStacks: [...new Set(rejectedRoles.map(({ stack }) => stack.name))],
    uncovered: uncoveredResources(stacks.filter(hasOnlyOurPolicy)),
    lockedOut: await findLockedOut(callerArn, stacks),
  };
}

/** Regions with the same advice share a line. */
function adviceLines(
  states: readonly BootstrapState[],
  adviceOf: (state: BootstrapState) => Advice | undefined,
): readonly string[] {
  const advised = states.flatMap((state) => {
    const advice = adviceOf(state);
    return advice === undefined ? [] : { region: state.region, text: `${advice.detail} -> ${advice.remedy}` };
  });
  return [...Map.groupBy(advised, ({ text }) => text)].map(
    ([text, group]) => `bootstrap ${group.map(({ region }) => region).join(', ')}: ${text}`,
  );
}

export async function applyDeployPolicy(setup: AccountSetup): Promise<void> {
  if (setup.policy !== 'current') await applyPolicy(setup, deployPolicyArn(setup.account), setup.needs);
}

export async function applyBoundaryPolicy(setup: AccountSetup): Promise<void> {
  await applyPolicy(setup, boundaryArn(setup.account), setup.boundaryNeeds);
}

/** Creates or extends a policy. It reads the policy again, because another deploy may have changed it since. */
async function applyPolicy(setup: AccountSetup, arn: string, needs: PolicyNeeds): Promise<void> {
  const change = await planPolicyChange(arn, needs);
  if (change === undefined) return;
  if (!setup.isAdministrator)
    throw new Error(`the policy ${nameInArn(arn)} is ${change.state}: deploy once with administrator credentials`);
  if (change.state === 'missing') await createPolicy(nameInArn(arn), change.document);
  else await addPolicyVersion(arn, change.document);
}

async function planPolicyChange(arn: string, { required, preferred, sizeAdvice = '' }: PolicyNeeds) {
  if (required.length === 0) return undefined;
  const deployed = await readPolicy(arn);
  if (deployed !== undefined && covers(deployed, required)) return undefined;
  const documentWith = (needed: readonly Statement[]) =>
    JSON.stringify({ ...policy([]), Statement: mergeStatements(deployed ?? [], needed) });
  const document = [preferred, required].map(documentWith).find(({ length }) => length <= DEPLOY_POLICY_CHARACTERS_MAX);
  if (document === undefined) {
    throw new RangeError(
      `the policy ${nameInArn(arn)} would have ${documentWith(required).length} characters, IAM allows ${DEPLOY_POLICY_CHARACTERS_MAX}: ` +
        `${sizeAdvice}edit it in IAM to remove the roles of environments that this account does not have, or use another account`,
    );
  }
  return { state: deployed === undefined ? 'missing' : 'outdated', document } as const;
}

function statementsFor(stacks: readonly AssembledStack[]): readonly Statement[] {
  return deployPolicy(stacks).Statement as readonly Statement[];
}
