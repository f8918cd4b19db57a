/** Reads the state of a region's CDK bootstrap, and builds the `cdk bootstrap` arguments that create or update ours. */

import type { Stack } from '@aws-sdk/client-cloudformation';
import { isAwsError } from '../../app/platform/aws.ts';
import { BOOTSTRAP_QUALIFIER } from '../../lib/cdk/protocol.ts';
import { quoteForShell } from '../project/child.ts';
import { cdkSettingsFiles, findDependentProject, readOptionalJson } from '../project/root.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import {
  type FoundBootstrap,
  findBootstrap,
  isCreated,
  parameterOf,
  TOOLKIT_STACK,
  versionParameterOf,
} from './bootstrap-stack.ts';
import { deployPolicyArn, nameInArn, readAttachedPolicies } from './iam.ts';
import { describeRisks, findObstacle } from './shared-bootstrap.ts';

const ADMIN_POLICY = 'AdministratorAccess';
const QUALIFIER_KEY = '@aws-cdk/core:bootstrapQualifier';
/** Every CDK app that sets no qualifier uses this one. */
const DEFAULT_QUALIFIER = 'hnb659fds';
/** Deployed stacks, their assets and the deploy record belong to the qualifier that they were deployed with. */
const USE_OURS = `Only before the first deploy, you can instead set ${QUALIFIER_KEY} in cdk.json to ${BOOTSTRAP_QUALIFIER} for a separate bootstrap`;

export interface BootstrapState {
  readonly account: string;
  readonly region: string;
  readonly qualifier: string;
  readonly stack?: Stack | undefined;
  readonly version?: number | undefined;
  /** The ARNs of the CloudFormation execution role's policies. */
  readonly policies?: readonly string[];
  /** Whether other CDK apps may use the bootstrap. It then never has a `problem`. */
  readonly isShared?: boolean;
  /** Why `cdk bootstrap` must run, if it must. */
  readonly problem?: string;
  /** Why the stacks cannot be deployed, if this project may not repair it. */
  readonly obstacle?: Advice;
  /** What a shared bootstrap does not protect, or whom a new one may affect. */
  readonly warning?: Advice;
}

interface Advice {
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
    return { ...location, obstacle: { detail, remedy } };
  }

  const found = await findBootstrap(region, qualifier);
  const state = { ...location, stack: found.stack, version: found.version };
  const versionMin = Math.max(...stacks.map((stack) => stack.bootstrap?.versionMin ?? 0));
  const requirement = { versionMin, executionRoleArn };
  if (found.isShared) return judgeShared({ ...state, isShared: true }, requirement);
  const own = await judgeOwn(state, requirement);
  if (own.problem === undefined || found.stack !== undefined) return own;
  const obstacle = await findCreationObstacle(state, found, allStacks);
  if (obstacle !== undefined) return { ...state, obstacle };
  if (qualifier === BOOTSTRAP_QUALIFIER) return own;
  const detail = `the new bootstrap takes the qualifier ${qualifier}, and the deploy policy restricts it`;
  return {
    ...own,
    warning: { detail, remedy: `if other CDK apps use ${qualifier}, have its owner bootstrap instead` },
  };
}

function findDefect({ stack, version }: BootstrapState, { versionMin }: Requirement): string | undefined {
  if (version === undefined) return 'the region is not bootstrapped';
  if (stack !== undefined && !isCreated(stack)) return `the stack ${stack.StackName} is ${stack.StackStatus}`;
  return version < versionMin ? `has version ${version}, the templates need ${versionMin} or later` : undefined;
}

async function judgeOwn(state: BootstrapState, requirement: Requirement): Promise<BootstrapState> {
  const problem = findDefect(state, requirement);
  if (problem !== undefined) return { ...state, problem };
  const policies = await readAttachedPolicies(requirement.executionRoleArn);
  if (isRestricted(policies)) return { ...state, policies };
  const actualPolicy = policies.length === 0 ? 'no policy' : ADMIN_POLICY;
  return { ...state, problem: `the CloudFormation execution role has ${actualPolicy}, expected a custom policy` };
}

async function judgeShared(state: BootstrapState, requirement: Requirement): Promise<BootstrapState> {
  const { qualifier, stack } = state;
  const name = stack === undefined ? 'the bootstrap' : stack.StackName;
  const subject = `${name} (qualifier ${qualifier}) is shared with other CDK apps, so picl-idp never changes it`;
  const refuse = (reason: string): BootstrapState => ({
    ...state,
    obstacle: {
      detail: `${subject}. The stacks cannot use it, because ${reason}`,
      remedy: `ask its owner. ${USE_OURS}`,
    },
  });
  const defect = findDefect(state, requirement);
  if (defect !== undefined) return refuse(defect.replace(/^has /, 'it has '));
  const policies = await readAttachedPolicies(requirement.executionRoleArn).catch((error: unknown) =>
    isAwsError(error, 'NoSuchEntityException') ? undefined : Promise.reject(error),
  );
  if (policies === undefined) return refuse(`it has no role ${nameInArn(requirement.executionRoleArn)}`);
  const shared = { ...state, stack, policies };
  const obstacle = findObstacle(shared);
  if (obstacle !== undefined) return { ...refuse(obstacle), policies };
  const detail = `${subject}. ${describeRisks(shared)}`;
  return { ...shared, warning: { detail, remedy: 'see "A shared CDK bootstrap" in docs/aws/company-account.md' } };
}

/** A new stack must neither take the names that other apps need, nor rename the roles of deployed stacks. */
async function findCreationObstacle(
  { region, qualifier }: BootstrapState,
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

/**
 * The CDK CLI keeps trusted accounts, and never downgrades without `--force`. Execution policies, the permissions
 * boundary and tags are repeated here, because it would replace them.
 */
export function bootstrapArguments(state: BootstrapState): readonly string[] {
  const { account, region, qualifier, stack } = state;
  const boundary = parameterOf(stack, 'InputPermissionsBoundary');
  const stackName = stack?.StackName ?? TOOLKIT_STACK;
  // The CDK's settings and defaults may name the stack, qualifier or bucket of another bootstrap.
  const { toolkitStackName, context } = readOptionalJson('cdk.json');
  const namesBucket = cdkSettingsFiles().some((file) => readOptionalJson(file).toolkitBucket?.bucketName);
  return [
    'bootstrap',
    `aws://${account}/${region}`,
    '--termination-protection',
    ...executionPolicies(state).flatMap((arn) => ['--cloudformation-execution-policies', arn]),
    ...(boundary === '' ? [] : ['--custom-permissions-boundary', boundary]),
    ...(stack?.Tags ?? []).flatMap(({ Key, Value }) => ['--tags', `${Key}=${Value}`]),
    ...(toolkitStackName === stackName ? [] : ['--toolkit-stack-name', stackName]),
    ...(context?.[QUALIFIER_KEY] === qualifier ? [] : ['--qualifier', qualifier]),
    ...(namesBucket ? ['--bootstrap-bucket-name', `cdk-${qualifier}-assets-${account}-${region}`] : []),
  ];
}

/** The same as a shell command. */
export function repairCommand(state: BootstrapState): string {
  // Tags may contain spaces.
  return `npx cdk ${bootstrapArguments(state).map(quoteForShell).join(' ')}`;
}

/** The command for a new region, without reading the account. It is a comment if the bootstrap may not be ours. */
export function bootstrapCommand(location: Pick<BootstrapState, 'account' | 'region'>): string {
  const qualifier = bootstrapQualifier();
  const command = repairCommand({ ...location, qualifier });
  if (qualifier === BOOTSTRAP_QUALIFIER) return command;
  return `# only if no other CDK app uses the qualifier ${qualifier}: ${command}`;
}

/** The execution role's policies after the setup. In our bootstrap, the deploy policy replaces `AdministratorAccess`. */
export function executionPolicies({ account, stack, policies, isShared, obstacle }: BootstrapState): readonly string[] {
  if (isShared || obstacle !== undefined) return policies ?? [];
  const current = policies ?? parameterOf(stack, 'CloudFormationExecutionPolicies').split(',').filter(Boolean);
  if (isRestricted(current)) return current;
  return [...new Set([deployPolicyArn(account), ...current.filter((arn) => nameInArn(arn) !== ADMIN_POLICY)])];
}

function isRestricted(policies: readonly string[]): boolean {
  return policies.length > 0 && !policies.map(nameInArn).includes(ADMIN_POLICY);
}
