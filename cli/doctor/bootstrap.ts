/**
 * `picl-idp doctor` check that each region has a recent enough CDK bootstrap stack with a restricted execution policy.
 */

import { timeoutOptions, withClient } from '../../app/cli/aws.ts';
import type { AssembledStack } from '../assembly.ts';
import { isStackNotFound } from '../deployed-stack.ts';
import { type Check, checkEach, type Finding, regionsOf } from './finding.ts';

const ADMIN_POLICY = 'AdministratorAccess';
/** The CDK's default bootstrap stack, which earlier releases used. `cdk.json` now names a dedicated stack. */
const DEFAULT_TOOLKIT_STACK = 'CDKToolkit';

export const bootstrapCheck: Check = {
  name: 'bootstrap',
  async run({ stacks }) {
    const stacksPerRegion = regionsOf(stacks).map((region) => stacks.filter((stack) => stack.region === region));
    return checkEach(stacksPerRegion, { subject: ([stack]) => `bootstrap ${stack?.region}`, find: checkBootstrap });
  },
};

/** The command that bootstraps a region with the deploy policy. */
export function bootstrapCommand(account: string, region: string): string {
  const policy = `arn:aws:iam::${account}:policy/picl-idp-deploy`;
  return `npx cdk bootstrap aws://${account}/${region} --termination-protection --cloudformation-execution-policies ${policy}`;
}

async function checkBootstrap(stacks: readonly AssembledStack[]): Promise<readonly Finding[]> {
  const [{ account, region, bootstrap, executionRoleArn } = {}] = stacks;
  const subject = `bootstrap ${region}`;
  if (region === undefined || bootstrap === undefined || executionRoleArn === undefined) {
    return [{ subject, verdict: 'ok', detail: 'not required by the templates' }];
  }
  const versionMin = Math.max(...stacks.map((stack) => stack.bootstrap?.versionMin ?? 0));
  const command = bootstrapCommand(account ?? '', region);
  const version = await readVersion(region, bootstrap.versionParameter);
  if (version === undefined)
    return [{ subject, verdict: 'fault', detail: 'the region is not bootstrapped', remedy: command }];
  // The qualifier is the id in the names of a bootstrap stack's resources, so two stacks cannot share it. If the
  // default stack already uses this app's qualifier, `cdk bootstrap` must update that stack instead of creating
  // another.
  const stackOption = (await isInDefaultStack(region, bootstrap.versionParameter))
    ? `--toolkit-stack-name ${DEFAULT_TOOLKIT_STACK}`
    : undefined;
  const remedy = stackOption === undefined ? command : `${command} ${stackOption}`;
  if (version < versionMin) {
    const detail = `has version ${version}, the templates need ${versionMin} or later`;
    return [{ subject, verdict: 'fault', detail, remedy }];
  }
  const policies = await readPolicies(executionRoleArn.slice(executionRoleArn.lastIndexOf('/') + 1));
  if (policies.length === 0 || policies.includes(ADMIN_POLICY)) {
    const actualPolicy = policies.length === 0 ? 'no policy' : ADMIN_POLICY;
    return [
      {
        subject,
        verdict: 'fault',
        detail: `the CloudFormation execution role has ${actualPolicy}, expected a custom policy`,
        remedy,
      },
    ];
  }
  const hint = stackOption === undefined ? '' : `; cdk bootstrap and cdk gc need ${stackOption} here`;
  const detail = `version ${version}, the CloudFormation execution role has ${policies.join(', ')}${hint}`;
  return [{ subject, verdict: 'ok', detail }];
}

/**
 * Whether the `CDKToolkit` stack uses this app's bootstrap qualifier. If it uses another qualifier, it belongs to other
 * CDK apps in the account.
 */
async function isInDefaultStack(region: string, versionParameter: string): Promise<boolean> {
  const { CloudFormationClient, DescribeStacksCommand } = (await import('@aws-sdk/client-cloudformation')).default;
  return withClient(new CloudFormationClient({ region }), async (client) => {
    try {
      const describe = new DescribeStacksCommand({ StackName: DEFAULT_TOOLKIT_STACK });
      const { Stacks: [stack] = [] } = await client.send(describe, timeoutOptions());
      const qualifier = stack?.Parameters?.find(({ ParameterKey: key }) => key === 'Qualifier')?.ParameterValue;
      return versionParameter === `/cdk-bootstrap/${qualifier}/version`;
    } catch (error) {
      if (isStackNotFound(error)) return false;
      throw error;
    }
  });
}

async function readVersion(region: string, parameter: string): Promise<number | undefined> {
  const { GetParameterCommand, ParameterNotFound, SSMClient } = (await import('@aws-sdk/client-ssm')).default;
  return withClient(new SSMClient({ region }), async (client) => {
    try {
      const { Parameter: versionParameter } = await client.send(
        new GetParameterCommand({ Name: parameter }),
        timeoutOptions(),
      );
      return Number(versionParameter?.Value);
    } catch (error) {
      if (error instanceof ParameterNotFound) return undefined;
      throw error;
    }
  });
}

async function readPolicies(roleName: string): Promise<readonly string[]> {
  const { IAMClient, ListAttachedRolePoliciesCommand } = (await import('@aws-sdk/client-iam')).default;
  // IAM is a global service.
  return withClient(new IAMClient({ region: 'us-east-1' }), async (client) => {
    const list = new ListAttachedRolePoliciesCommand({ RoleName: roleName });
    const { AttachedPolicies: attached = [] } = await client.send(list, timeoutOptions());
    return attached.map(({ PolicyName: name }) => name ?? '');
  });
}
