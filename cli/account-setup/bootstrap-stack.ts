/** Finds the stack of a region's CDK bootstrap, and decides whether this project may change it. */

import type { Stack } from '@aws-sdk/client-cloudformation';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { BOOTSTRAP_QUALIFIER } from '../../lib/model/app-protocol.ts';
import { readParameter } from '../aws/ssm-parameter.ts';

/** As `toolkitStackName` in cdk.json. */
export const TOOLKIT_STACK = 'picl-idp-bootstrap';
/** The CDK's default bootstrap stack. */
const DEFAULT_TOOLKIT_STACK = 'CDKToolkit';
/** CloudFormation throttles these calls early. */
const ATTEMPTS_MAX = 10;

export interface FoundBootstrap {
  /** Undefined also if the bootstrap's resources were created without CloudFormation. */
  readonly stack: Stack | undefined;
  /** Undefined if the region is not bootstrapped. */
  readonly version: number | undefined;
  /** Whether the bootstrap exists and is not ours, which means that it must never be changed. */
  readonly isShared: boolean;
  /** The qualifier of `picl-idp-bootstrap`, if that stack has a different one. */
  readonly otherQualifier: string | undefined;
}

/** A bootstrap is ours if its qualifier is `piclidp` or its stack is `picl-idp-bootstrap`. */
export async function findBootstrap(region: string, qualifier: string): Promise<FoundBootstrap> {
  const versionText = await readParameter(region, versionParameterOf(qualifier));
  const stacks = await listBootstrapStacks(region);
  const named = stacks.find(({ StackName }) => StackName === TOOLKIT_STACK);
  const namedQualifier = parameterOf(named, 'Qualifier') || qualifier;
  const candidates = stacks.filter((stack) =>
    stack === named ? namedQualifier === qualifier : parameterOf(stack, 'Qualifier') === qualifier,
  );
  // The qualifier is part of the resources' names, so only one stack can have created them.
  const stack = candidates.find(isCreated) ?? candidates.find((other) => other !== named) ?? candidates[0];
  const isOurs = qualifier === BOOTSTRAP_QUALIFIER || stack?.StackName === TOOLKIT_STACK;
  return {
    stack,
    version: versionText === undefined ? undefined : Number(versionText),
    isShared: !isOurs && (stack !== undefined || versionText !== undefined),
    otherQualifier: namedQualifier === qualifier ? undefined : namedQualifier,
  };
}

export function versionParameterOf(qualifier: string): string {
  return `/cdk-bootstrap/${qualifier}/version`;
}

/** Whether the stack's creation has succeeded. */
export function isCreated({ StackStatus }: Stack): boolean {
  return /^(CREATE_COMPLETE|IMPORT_COMPLETE|UPDATE_)/.test(StackStatus ?? '');
}

/** @returns an empty string if there is no such stack or parameter. */
export function parameterOf(stack: Stack | undefined, key: string): string {
  return stack?.Parameters?.find(({ ParameterKey }) => ParameterKey === key)?.ParameterValue ?? '';
}

/** A bootstrap stack can have any name, for example that of a StackSet's instance. */
async function listBootstrapStacks(region: string): Promise<readonly Stack[]> {
  const { CloudFormation, paginateDescribeStacks } = (await import('@aws-sdk/client-cloudformation')).default;
  const isBootstrap = ({ StackName = '', Parameters = [] }: Stack) =>
    [TOOLKIT_STACK, DEFAULT_TOOLKIT_STACK].includes(StackName) ||
    Parameters.some(({ ParameterKey }) => ParameterKey === 'CloudFormationExecutionPolicies');
  return withClient(new CloudFormation({ region, maxAttempts: ATTEMPTS_MAX }), async (client) => {
    const stacks: Stack[] = [];
    for await (const { Stacks = [] } of paginateDescribeStacks({ client }, {}, timeoutOptions()))
      stacks.push(...Stacks.filter((stack) => stack.StackStatus !== 'DELETE_COMPLETE' && isBootstrap(stack)));
    return stacks;
  });
}
