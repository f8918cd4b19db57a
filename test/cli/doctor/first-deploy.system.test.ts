/** Tests the checks for what new accounts lack, and for what disappears after a deploy, against a stand-in account. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { accountPlanCheck, budgetsCheck, ebsKeyCheck } from '../../../cli/doctor/account-settings.ts';
import { backupsCheck } from '../../../cli/doctor/backups.ts';
import type { Check, CheckContext } from '../../../cli/doctor/finding.ts';
import { mailCheck } from '../../../cli/doctor/mail.ts';
import { peeringRoutesCheck } from '../../../cli/doctor/peering-routes.ts';
import { quotasCheck } from '../../../cli/doctor/quotas.ts';
import { subscriptionsCheck } from '../../../cli/doctor/subscriptions.ts';
import { type AssembledStack, stacksOf } from '../../../cli/topology/assembly.ts';
import { OperatorsTopic } from '../../../lib/monitoring/operators-topic.ts';
import { MOTO_START_TIMEOUT_MS } from '../../../tools/moto/moto.ts';
import { AwsApiError, type ResponseValue } from '../../../tools/rehearse/aws/response.ts';
import { valueAtPath } from '../../../tools/trial/handlers/resource-handler.ts';
import { prepareAccount } from '../../../tools/trial/try-deploy.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { ACCOUNT, examination, REGION, stacksWith } from '../../support/cli/checks.ts';
import { type StandInAccount, startStandInAccount } from '../../support/stand-in-account.ts';
import { hardenedStacks, sharedStacks } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const PROD = fixtureEnvironment('prod');
const BOX = stacksOf(sharedStacks(), 'dev');
const inPrimary = (name: string) => stacksOf(sharedStacks(), name).filter(({ region }) => region === REGION);

let aws: StandInAccount;
beforeAll(async () => {
  aws = await startStandInAccount(PROD);
  Object.assign(process.env, aws.env);
}, MOTO_START_TIMEOUT_MS);
afterAll(() => aws.close());

const run = (check: Check, stacks: readonly AssembledStack[], context: Partial<CheckContext> = {}) =>
  check.run({ ...examination(stacks), ...context });

function respond(operation: string, response: ResponseValue | AwsApiError): void {
  aws.operations[operation] = () => {
    if (response instanceof AwsApiError) throw response;
    return response;
  };
}

test.each([
  [{ accountPlanType: 'PAID' }, 'ok'],
  [{ accountPlanType: 'FREE' }, 'fault'],
  [new AwsApiError('ResourceNotFoundException', 'Missing data for account'), 'ok'],
])('the account plan %j is %s', async (response, verdict) => {
  respond('freetier:GetAccountPlanState', response);
  expect(await run(accountPlanCheck, BOX)).toMatchObject([{ verdict }]);
});

test('a member account without budgets fails, unless the environment creates none', async () => {
  const message = `Account ${ACCOUNT} is a linked account. To enable budgets for your account, ask the payer account`;
  respond('budgets:DescribeBudgets', new AwsApiError('AccessDeniedException', message));
  expect(await run(budgetsCheck, BOX)).toMatchObject([
    { verdict: 'fault', remedy: expect.stringContaining('createBudget') },
  ]);
  expect(await run(budgetsCheck, stacksAfter({ 'dev.createBudget': false }, 'dev'))).toEqual([]);
});

test("a customer's default EBS key must be enabled, and admit every role", async () => {
  expect(await run(ebsKeyCheck, BOX)).toMatchObject([{ subject: 'default EBS key us-east-1', verdict: 'ok' }]);
  const KeyId = String(valueAtPath(await aws.call(REGION, 'kms:CreateKey'), 'KeyMetadata.Arn'));
  respond('ec2:GetEbsDefaultKmsKeyId', { kmsKeyId: KeyId });
  expect(await run(ebsKeyCheck, BOX)).toMatchObject([{ verdict: 'fault', detail: expect.stringContaining('attach') }]);
  const Statement = { Effect: 'Allow', Principal: { AWS: '*' }, Action: 'kms:*', Resource: '*' };
  await aws.call(REGION, 'kms:PutKeyPolicy', {
    KeyId,
    PolicyName: 'default',
    Policy: JSON.stringify({ Statement: [Statement] }),
  });
  expect(await run(ebsKeyCheck, BOX)).toMatchObject([{ verdict: 'ok' }]);
  await aws.call(REGION, 'kms:DisableKey', { KeyId: KeyId.split('/')[1] });
  expect(await run(ebsKeyCheck, BOX)).toMatchObject([{ verdict: 'fault', detail: `${KeyId} is Disabled` }]);
});

describe('quotas', () => {
  // loadtest runs 13 instances with 2 vCPUs, and a release adds one to each of the four services.
  test.each([
    [35, 'fault'],
    [36, 'warning'],
    [100, 'ok'],
  ])('%d vCPUs for loadtest are a %s', async (Value, verdict) => {
    respond('servicequotas:GetServiceQuota', { Quota: { Value } });
    const [vcpus] = await run(quotasCheck, inPrimary('loadtest'));
    expect(vcpus).toMatchObject({ verdict, detail: expect.stringContaining('needs at least 36 and up to') });
  });

  test("fall back to AWS's default, and count a box's bake but not the addresses of load balancers", async () => {
    respond('servicequotas:GetServiceQuota', new AwsApiError('NoSuchResourceException', 'no applied value'));
    respond('servicequotas:GetAWSDefaultServiceQuota', { Quota: { Value: 5 } });
    const item = [{ publicIp: '192.0.2.1' }, ...Array(6).fill({ publicIp: '192.0.2.2', serviceManaged: 'alb' })];
    respond('ec2:DescribeAddresses', { addressesSet: { item } });
    expect((await run(quotasCheck, BOX)).slice(0, 2)).toMatchObject([
      { verdict: 'ok', detail: 'needs up to 4, other resources use 0, the quota is 5' },
      { verdict: 'ok', detail: 'needs up to 1, other resources use 1, the quota is 5' },
    ]);
  });
});

test('the SES sandbox fails with open sign-up, and only warns with closed sign-up', async () => {
  respond('ses:GetAccount', { ProductionAccessEnabled: false, SendingEnabled: true });
  const verdictWith = async (fields: object) =>
    (await run(mailCheck, [], { environment: { ...PROD, ...fields } }))[0]?.verdict;
  expect(await verdictWith({ signUp: 'open' })).toBe('fault');
  expect(await verdictWith({ signUp: 'closed' })).toBe('warning');
  expect(await verdictWith({ signUp: undefined })).toBe('warning');
});

test('alarms that reach nobody fail, and --fix subscribes again', async () => {
  const stacks = stacksWith({
    'prod-us-east-1-monitoring': (stack) =>
      void new OperatorsTopic(stack, 'Topic', { account: ACCOUNT, mailbox: PROD.operatorsMailbox }),
  });
  expect(await run(subscriptionsCheck, stacks)).toMatchObject([{ verdict: 'ok', detail: 'not deployed yet' }]);
  await prepareAccount(aws.moto, stacks, []);
  await aws.stacks.deploy(stacks);
  const [subscription] = aws.registry.ofType('AWS::SNS::Subscription');
  await aws.call(REGION, 'sns:Unsubscribe', { SubscriptionArn: subscription?.physicalId });
  const failure = [{ verdict: 'fault', detail: expect.stringContaining('alarms reach nobody') }];
  expect(await run(subscriptionsCheck, stacks)).toMatchObject(failure);
  expect(await run(subscriptionsCheck, stacks, { fix: true })).toMatchObject(failure);
  // Moto confirms a subscription at once.
  expect(await run(subscriptionsCheck, stacks)).toMatchObject([{ verdict: 'ok' }]);
  const member = ['PendingConfirmation', 'Deleted'].map((SubscriptionArn) => ({ SubscriptionArn, Protocol: 'email' }));
  respond('sns:ListSubscriptionsByTopic', { Subscriptions: { member } });
  expect(await run(subscriptionsCheck, stacks)).toMatchObject(failure);
});

test.each([
  ['active', 'ok'],
  ['blackhole', 'fault'],
])('a peering route that is %s is %s', async (state, verdict) => {
  const routeSet = { item: { state, vpcPeeringConnectionId: 'pcx-1' } };
  respond('ec2:DescribeRouteTables', { routeTableSet: { item: { routeSet } } });
  expect(await run(peeringRoutesCheck, inPrimary('prod'))).toMatchObject([{ verdict }]);
});

test("Aurora's backup plan needs the opt-in", async () => {
  respond('backup:DescribeRegionSettings', { ResourceTypeOptInPreference: { EBS: true, Aurora: false } });
  const findings = await run(
    backupsCheck,
    hardenedStacks().filter(({ region }) => region === REGION),
  );
  expect(findings.filter(({ verdict }) => verdict === 'fault')).toMatchObject([
    { subject: 'Aurora backups us-east-1', remedy: expect.stringContaining('Aurora=true') },
  ]);
});
