/** Builds the `cdk bootstrap` command that creates or updates our bootstrap. */

import { quoteForShell } from '../../app/platform/text/format.ts';
import { BOOTSTRAP_QUALIFIER } from '../../lib/model/app-protocol.ts';
import { cdkSettingsFiles, readOptionalJson } from '../project/root.ts';
import { ADMIN_POLICY, type Bootstrap, bootstrapQualifier, isRestricted, QUALIFIER_KEY } from './bootstrap.ts';
import { parameterOf, TOOLKIT_STACK } from './bootstrap-stack.ts';
import { deployPolicyArn, nameInArn } from './iam.ts';

/**
 * The CDK CLI keeps trusted accounts, and never downgrades without `--force`. Execution policies, the permissions
 * boundary and tags are repeated here, because it would replace them.
 */
export function bootstrapArguments(state: Bootstrap): readonly string[] {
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
export function bootstrapShellCommand(state: Bootstrap): string {
  // Tags may contain spaces.
  return `npx cdk ${bootstrapArguments(state).map(quoteForShell).join(' ')}`;
}

/** The command for a new region, without reading the account. It is a comment if the bootstrap may not be ours. */
export function bootstrapCommand(location: Pick<Bootstrap, 'account' | 'region'>): string {
  const qualifier = bootstrapQualifier();
  const command = bootstrapShellCommand({ ...location, qualifier });
  if (qualifier === BOOTSTRAP_QUALIFIER) return command;
  return `# only if no other CDK app uses the qualifier ${qualifier}: ${command}`;
}

/** The execution role's policies in our bootstrap after the setup. The deploy policy replaces `AdministratorAccess`. */
export function executionPolicies({ account, stack, policies }: Bootstrap): readonly string[] {
  const current = policies ?? parameterOf(stack, 'CloudFormationExecutionPolicies').split(',').filter(Boolean);
  if (isRestricted(current)) return current;
  return [...new Set([deployPolicyArn(account), ...current.filter((arn) => nameInArn(arn) !== ADMIN_POLICY)])];
}
