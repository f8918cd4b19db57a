/** Reads the state of a region's CDK bootstrap, and builds the `cdk bootstrap` arguments that create or update it. */

import type { Stack } from '@aws-sdk/client-cloudformation';
import { withClient } from '../../app/platform/aws.ts';
import { BOOTSTRAP_QUALIFIER } from '../../lib/cdk/protocol.ts';
import { findStack } from '../aws/deployed-stack.ts';
import { readParameter } from '../aws/ssm-parameter.ts';
import { quoteForShell } from '../project/child.ts';
import { findDependentProject, readOptionalJson } from '../project/root.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { deployPolicyArn, nameInArn, readAttachedPolicies } from './iam.ts';

const ADMIN_POLICY = 'AdministratorAccess';
/** As `toolkitStackName` in cdk.json. */
export const TOOLKIT_STACK = 'picl-idp-bootstrap';
/** The CDK's default bootstrap stack, which earlier releases used. */
export const DEFAULT_TOOLKIT_STACK = 'CDKToolkit';
/** The states of a stack whose creation has succeeded. */
const CREATED = /^(CREATE_COMPLETE|IMPORT_COMPLETE|UPDATE_)/;

export interface BootstrapState {
  readonly account: string;
  readonly region: string;
  readonly stack?: Stack | undefined;
  readonly version?: number;
  /** The ARNs of the CloudFormation execution role's policies. */
  readonly policies?: readonly string[];
  /** Why `cdk bootstrap` must run, if it must. */
  readonly problem?: string;
}

/** The qualifier is part of the names of the bootstrap's resources. A dependent project's own is for its other stacks. */
export function bootstrapQualifier(): string {
  if (findDependentProject() !== undefined) return BOOTSTRAP_QUALIFIER;
  return readOptionalJson('cdk.json').context?.['@aws-cdk/core:bootstrapQualifier'] ?? BOOTSTRAP_QUALIFIER;
}

/** @param stacks the stacks of one region. @returns undefined if they need no bootstrap. */
export async function readBootstrap(stacks: readonly AssembledStack[]): Promise<BootstrapState | undefined> {
  const [first] = stacks;
  if (first?.bootstrap === undefined || first.executionRoleArn === undefined) return undefined;
  const { account, region, bootstrap } = first;
  const versionText = await readParameter(region, bootstrap.versionParameter);
  const stack = await findBootstrapStack(region, bootstrap.versionParameter);
  const state = { account, region, stack };
  if (versionText === undefined) return { ...state, problem: 'the region is not bootstrapped' };
  const version = Number(versionText);
  if (stack !== undefined && !CREATED.test(stack.StackStatus ?? ''))
    return { ...state, problem: `the stack ${stack.StackName} is ${stack.StackStatus}` };
  const versionMin = Math.max(...stacks.map((other) => other.bootstrap?.versionMin ?? 0));
  if (version < versionMin)
    return { ...state, problem: `has version ${version}, the templates need ${versionMin} or later` };
  const policies = await readAttachedPolicies(first.executionRoleArn);
  if (isRestricted(policies)) return { ...state, version, policies };
  const actualPolicy = policies.length === 0 ? 'no policy' : ADMIN_POLICY;
  return { ...state, problem: `the CloudFormation execution role has ${actualPolicy}, expected a custom policy` };
}

/**
 * The CDK CLI keeps trusted accounts, and never downgrades without `--force`. Execution policies, the permissions
 * boundary and tags are repeated here, because it would replace them.
 */
export function bootstrapArguments(state: BootstrapState): readonly string[] {
  const { account, region, stack } = state;
  const boundary = parameterOf(stack, 'InputPermissionsBoundary');
  const stackName = stack?.StackName ?? TOOLKIT_STACK;
  // Only a clone's cdk.json has the stack name and the qualifier.
  const isDependent = findDependentProject() !== undefined;
  return [
    'bootstrap',
    `aws://${account}/${region}`,
    '--termination-protection',
    ...executionPolicies(state).flatMap((arn) => ['--cloudformation-execution-policies', arn]),
    ...(boundary === '' ? [] : ['--custom-permissions-boundary', boundary]),
    ...(stack?.Tags ?? []).flatMap(({ Key, Value }) => ['--tags', `${Key}=${Value}`]),
    ...(isDependent || stackName === DEFAULT_TOOLKIT_STACK ? ['--toolkit-stack-name', stackName] : []),
    ...(isDependent ? ['--qualifier', BOOTSTRAP_QUALIFIER] : []),
  ];
}

/** The same as a shell command. */
export function bootstrapCommand(state: BootstrapState): string {
  // Tags may contain spaces.
  return `npx cdk ${bootstrapArguments(state).map(quoteForShell).join(' ')}`;
}

/** The execution role's policies once the region is bootstrapped. The deploy policy replaces `AdministratorAccess`. */
export function executionPolicies({ account, stack, policies }: BootstrapState): readonly string[] {
  const current = policies ?? parameterOf(stack, 'CloudFormationExecutionPolicies').split(',').filter(Boolean);
  if (isRestricted(current)) return current;
  return [...new Set([deployPolicyArn(account), ...current.filter((arn) => nameInArn(arn) !== ADMIN_POLICY)])];
}

function isRestricted(policies: readonly string[]): boolean {
  return policies.length > 0 && !policies.map(nameInArn).includes(ADMIN_POLICY);
}

/**
 * The qualifier is part of the names of a bootstrap stack's resources, so two stacks cannot share it. `CDKToolkit` is
 * this app's stack if it has this app's qualifier, and otherwise belongs to other CDK apps.
 */
async function findBootstrapStack(region: string, versionParameter: string): Promise<Stack | undefined> {
  const defaultStack = await describeStack(region, DEFAULT_TOOLKIT_STACK);
  const isOurs = versionParameter === `/cdk-bootstrap/${parameterOf(defaultStack, 'Qualifier')}/version`;
  return isOurs ? defaultStack : describeStack(region, TOOLKIT_STACK);
}

function parameterOf(stack: Stack | undefined, key: string): string {
  return stack?.Parameters?.find(({ ParameterKey }) => ParameterKey === key)?.ParameterValue ?? '';
}

async function describeStack(region: string, StackName: string): Promise<Stack | undefined> {
  const { CloudFormation } = (await import('@aws-sdk/client-cloudformation')).default;
  return withClient(new CloudFormation({ region }), (client) => findStack(client, StackName));
}
