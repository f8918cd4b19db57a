/** Reads the state of a region's CDK bootstrap. */

import type { Stack } from '@aws-sdk/client-cloudformation';
import { isAwsError } from '../../app/platform/aws/aws.ts';
import { BOOTSTRAP_QUALIFIER } from '../../lib/model/app-protocol.ts';
import { findDependentProject, readOptionalJson } from '../project/root.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { type FoundBootstrap, findBootstrap, isCreated, TOOLKIT_STACK, versionParameterOf } from './bootstrap-stack.ts';
import { nameInArn, readAttachedPolicies } from './iam.ts';
import { describeRisks, findObstacle } from './shared-bootstrap.ts';

export const ADMIN_POLICY = 'AdministratorAccess';
export const QUALIFIER_KEY = '@aws-cdk/core:bootstrapQualifier';
/** Every CDK app that sets no qualifier uses this one. */
const DEFAULT_QUALIFIER = 'hnb659fds';
/** Deployed stacks, their assets and the deploy record belong to the qualifier that they were deployed with. */
const USE_OURS = `Only before the first deploy, you can instead set ${QUALIFIER_KEY} in cdk.json to ${BOOTSTRAP_QUALIFIER} for a separate bootstrap`;

export interface Bootstrap {
  readonly account: string;
  readonly region: string;
  readonly qualifier: string;
  readonly stack?: Stack | undefined;
  readonly version?: number | undefined;
  /** The ARNs of the CloudFormation execution role's policies. */
  readonly policies?: readonly string[];
}

type Verdict =
  /** It is ours, and needs no change. */
  | { readonly kind: 'ready' }
  /** It is ours, and `cdk bootstrap` must create or update it. `warning` says whom a new one may affect. */
  | { readonly kind: 'needed'; readonly problem: string; readonly warning: Advice | undefined }
  /** It is not ours, and the stacks can use it. `warning` says what it does not protect. */
  | { readonly kind: 'shared'; readonly warning: Advice }
  /** The stacks cannot use it, and this project may not change or create it. */
  | { readonly kind: 'unusable'; readonly obstacle: Advice };

export type BootstrapState = Bootstrap & Verdict;

export interface Advice {
  readonly detail: string;
  readonly remedy: string;
}

/** What the stacks of one region need. */
interface Requirement {
  readonly versionMin: number;
  readonly executionRoleArn: string;
}

/** The qualifier is part of the names of the bootstrap's resources. A dependent project's own is for its other stacks. */
export function bootstrapQualifier(): string {
  if (findDependentProject() !== undefined) return BOOTSTRAP_QUALIFIER;
  return readOptionalJson('cdk.json').context?.[QUALIFIER_KEY] ?? BOOTSTRAP_QUALIFIER;
}

/** @param allStacks the stacks to deploy, in all regions. @returns undefined if those in `region` need no bootstrap. */
export async function readBootstrap(
  allStacks: readonly AssembledStack[],
  region: string,
): Promise<BootstrapState | undefined> {
  const stacks = allStacks.filter((stack) => stack.region === region);
  const [first] = stacks;
  if (first?.bootstrap === undefined || first.executionRoleArn === undefined) return undefined;
  const { account, executionRoleArn, bootstrap } = first;
  const qualifier = bootstrapQualifier();
  const location = { account, region, qualifier };

  // The deploy record, rollbacks and the generated policies all derive the bootstrap's names from the qualifier.
  if (bootstrap.versionParameter !== versionParameterOf(qualifier)) {
    const detail = `the stacks read ${bootstrap.versionParameter}, but this project's qualifier is ${qualifier}`;
    const remedy = `set ${QUALIFIER_KEY} in cdk.json to the stacks' qualifier`;
    return { ...location, kind: 'unusable', obstacle: { detail, remedy } };
  }

  const found = await findBootstrap(region, qualifier);
  const state = { ...location, stack: found.stack, version: found.version };
  const versionMin = Math.max(...stacks.map((stack) => stack.bootstrap?.versionMin ?? 0));
  const requirement = { versionMin, executionRoleArn };
  if (found.isShared) return judgeShared(state, requirement);
  const own = await judgeOwn(state, requirement);
  if (own.kind !== 'needed' || found.stack !== undefined) return own;
  const obstacle = await findCreationObstacle(state, found, allStacks);
  if (obstacle !== undefined) return { ...state, kind: 'unusable', obstacle };
  if (qualifier === BOOTSTRAP_QUALIFIER) return own;
  const detail = `the new bootstrap takes the qualifier ${qualifier}, and the deploy policy restricts it`;
  return {
    ...own,
    warning: { detail, remedy: `if other CDK apps use ${qualifier}, have its owner bootstrap instead` },
  };
}

function findDefect({ stack, version }: Bootstrap, { versionMin }: Requirement): string | undefined {
  if (version === undefined) return 'the region is not bootstrapped';
  if (stack !== undefined && !isCreated(stack)) return `the stack ${stack.StackName} is ${stack.StackStatus}`;
  return version < versionMin ? `it has version ${version}, the templates need ${versionMin} or later` : undefined;
}

async function judgeOwn(state: Bootstrap, requirement: Requirement): Promise<BootstrapState> {
  const needed = (problem: string): BootstrapState => ({ ...state, kind: 'needed', problem, warning: undefined });
  const problem = findDefect(state, requirement);
  if (problem !== undefined) return needed(problem);
  const policies = await readAttachedPolicies(requirement.executionRoleArn);
  if (isRestricted(policies)) return { ...state, kind: 'ready', policies };
  const actualPolicy = policies.length === 0 ? 'no policy' : ADMIN_POLICY;
  return needed(`the CloudFormation execution role has ${actualPolicy}, expected a custom policy`);
}

async function judgeShared(state: Bootstrap, requirement: Requirement): Promise<BootstrapState> {
  const { qualifier, stack } = state;
  const name = stack === undefined ? 'the bootstrap' : stack.StackName;
  const subject = `${name} (qualifier ${qualifier}) is shared with other CDK apps, so picl-idp never changes it`;
  const refuse = (reason: string): BootstrapState => ({
    ...state,
    kind: 'unusable',
    obstacle: {
      detail: `${subject}. The stacks cannot use it, because ${reason}`,
      remedy: `ask its owner. ${USE_OURS}`,
    },
  });
  const defect = findDefect(state, requirement);
  if (defect !== undefined) return refuse(defect);
  const policies = await readAttachedPolicies(requirement.executionRoleArn).catch((error: unknown) =>
    isAwsError(error, 'NoSuchEntityException') ? undefined : Promise.reject(error),
  );
  if (policies === undefined) return refuse(`it has no role ${nameInArn(requirement.executionRoleArn)}`);
  const shared = { ...state, stack, policies };
  const obstacle = findObstacle(shared);
  if (obstacle !== undefined) return { ...refuse(obstacle), policies };
  const detail = `${subject}. ${describeRisks(shared)}`;
  return {
    ...shared,
    kind: 'shared',
    warning: { detail, remedy: 'see "A shared CDK bootstrap" in docs/aws/company-account.md' },
  };
}

/** A new stack must neither take the names that other apps need, nor rename the roles of deployed stacks. */
async function findCreationObstacle(
  { region, qualifier }: Bootstrap,
  { otherQualifier }: FoundBootstrap,
  allStacks: readonly AssembledStack[],
): Promise<Advice | undefined> {
  const otherRegions = [...new Set(allStacks.map((stack) => stack.region))].filter((other) => other !== region);
  if (await isSharedQualifier(qualifier, otherRegions))
    return {
      detail: `the region has no bootstrap with the qualifier ${qualifier}, which is shared with other CDK apps`,
      remedy: `have the owner of that qualifier bootstrap ${region}. ${USE_OURS}`,
    };
  if (otherQualifier === undefined) return undefined;
  return {
    detail: `${TOOLKIT_STACK} has the qualifier ${otherQualifier}, and changing it to ${qualifier} would delete the roles that deployed stacks use`,
    remedy: `use the qualifier ${otherQualifier} in a clone's cdk.json, or delete that stack once no stack uses its roles`,
  };
}

async function isSharedQualifier(qualifier: string, regions: readonly string[]): Promise<boolean> {
  if (qualifier === BOOTSTRAP_QUALIFIER) return false;
  const bootstraps = await Promise.all(regions.map((region) => findBootstrap(region, qualifier)));
  return qualifier === DEFAULT_QUALIFIER || bootstraps.some(({ isShared }) => isShared);
}

/** Whether these policies of an execution role limit CloudFormation. */
export function isRestricted(policies: readonly string[]): boolean {
  return policies.length > 0 && !policies.map(nameInArn).includes(ADMIN_POLICY);
}
