/** `picl-idp doctor` checks of account settings that make a first deploy fail: the plan, budgets and the EBS key. */

import { isAwsError, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { matches, type Statement } from '../account-setup/policy-document.ts';
import { resourcesOf } from '../topology/assembly.ts';
import { type Check, checkEach, fault, ok, type Result, regionsOf } from './finding.ts';

/** The billing APIs have their endpoints here. */
const BILLING_REGION = 'us-east-1';
const AWS_EBS_KEY = 'alias/aws/ebs';

export const accountPlanCheck: Check = {
  name: 'account plan',
  run: async () => [{ subject: accountPlanCheck.name, ...(await checkPlan()) }],
};

export const budgetsCheck: Check = {
  name: 'budgets',
  async run({ environment, stacks }) {
    if (resourcesOf(stacks, 'AWS::Budgets::Budget').length === 0) return [];
    return [{ subject: budgetsCheck.name, ...(await checkBudgets(environment.account)) }];
  },
};

export const ebsKeyCheck: Check = {
  name: 'default EBS key',
  run({ stacks }) {
    const subject = (region: string) => `${ebsKeyCheck.name} ${region}`;
    const withInstances = resourcesOf(stacks, 'AWS::EC2::LaunchTemplate').map(({ stack }) => stack);
    return checkEach(regionsOf(withInstances), {
      subject,
      find: async (region) => ({ subject: subject(region), ...(await checkEbsKey(region)) }),
    });
  },
};

async function checkPlan(): Promise<Result> {
  const { FreeTier } = (await import('@aws-sdk/client-freetier')).default;
  try {
    const { accountPlanType } = await withClient(new FreeTier({ region: BILLING_REGION }), (client) =>
      client.getAccountPlanState({}, timeoutOptions()),
    );
    if (accountPlanType !== 'FREE') return ok('paid');
  } catch (error) {
    if (isAwsError(error, 'ResourceNotFoundException')) return ok('the account is older than the Free plan');
    throw error;
  }
  return fault(
    'the Free plan does not allow the instance types that bake the images',
    'upgrade to the Paid plan in the Billing and Cost Management console; unused credits remain',
  );
}

async function checkBudgets(AccountId: string): Promise<Result> {
  const { Budgets } = (await import('@aws-sdk/client-budgets')).default;
  try {
    await withClient(new Budgets({ region: BILLING_REGION }), (client) =>
      client.describeBudgets({ AccountId, MaxResults: 1 }, timeoutOptions()),
    );
  } catch (error) {
    // Any other denial concerns the caller, and says nothing about CloudFormation's role.
    if (isAwsError(error, 'AccessDeniedException') && /linked account/i.test(String(error)))
      return fault(
        'this member account cannot create budgets yet',
        "open Budgets in the Billing console of the organization's management account and wait up to a day, or set createBudget to false",
      );
    if (!isAwsError(error, 'NotFoundException')) throw error;
  }
  return ok('the account can use AWS Budgets');
}

/** Images, root volumes and the data volumes of a box and the log routers are encrypted with this key. */
async function checkEbsKey(region: string): Promise<Result> {
  const [{ default: ec2 }, { default: kms }] = await Promise.all([
    import('@aws-sdk/client-ec2'),
    import('@aws-sdk/client-kms'),
  ]);
  const { KmsKeyId = AWS_EBS_KEY } = await withClient(new ec2.EC2({ region }), (client) =>
    client.getEbsDefaultKmsKeyId({}, timeoutOptions()),
  );
  if (KmsKeyId.endsWith(AWS_EBS_KEY)) return ok('managed by AWS');
  return withClient(new kms.KMS({ region }), async (client) => {
    const { KeyMetadata: key } = await client.describeKey({ KeyId: KmsKeyId }, timeoutOptions());
    if (key?.KeyManager === 'AWS') return ok('managed by AWS');
    const reset = `aws ec2 reset-ebs-default-kms-key-id --region ${region}`;
    if (key?.KeyState !== 'Enabled') return fault(`${KmsKeyId} is ${key?.KeyState}`, `enable it, or run ${reset}`);
    const { Policy = '{}' } = await client.getKeyPolicy({ KeyId: key.Arn, PolicyName: 'default' }, timeoutOptions());
    if ([JSON.parse(Policy).Statement ?? []].flat().some(letsEveryRoleAttach))
      return ok(`${KmsKeyId} admits the account's roles`);
    return fault(
      `the policy of ${KmsKeyId} does not let Auto Scaling and the instances attach volumes`,
      `copy the first statement of the policy of ${AWS_EBS_KEY} into it, or run ${reset}`,
    );
  });
}

/** The account's root principal is not enough, because it only delegates to IAM, and these roles name no such key. */
function letsEveryRoleAttach({ Effect, Action, Principal }: Statement & { readonly Principal?: unknown }): boolean {
  return Effect === 'Allow' && JSON.stringify(Principal).includes('"*"') && matches(Action, 'kms:CreateGrant');
}
