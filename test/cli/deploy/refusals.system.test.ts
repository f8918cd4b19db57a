/** Tests what `picl-idp deploy` refuses before it changes anything, and that none of it blocks a running environment. */

import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { AwsApiError } from '../../../tools/rehearse/aws/response.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { runIn } from '../../support/stacks/checkout.ts';
import { DEPLOYED, LOCK_WRITES, openProject, type Project } from './support/project.ts';

jest.setTimeout(600_000);

const BOX = 'dev-us-east-1-box';
/** vCPUs, Elastic IPs and VPCs all default to 5. */
const defaultQuotas = (project: Project) => {
  project.account.operations['servicequotas:GetServiceQuota'] = ({ parameters }) => ({
    Quota: { Value: parameters['ServiceCode'] === 'rds' ? 40 : 5 },
  });
};

test("with AWS's default quotas, a cluster is refused before the bootstrap and the bake, also by --plan", async () => {
  await using cleanup = new AsyncDisposableStack();
  const project = cleanup.adopt(await openProject(fixtureEnvironment('prod')), ({ close }) => close());
  defaultQuotas(project);
  const { result, writes } = await project.deploy(['--yes']);
  expect(result).toMatchObject({ code: 1, outcome: 'refused' });
  expect(result.cause).toMatch(
    /\[quotas\] quota us-west-2: On-Demand Standard vCPUs: needs at least \d+ .* --region us-west-2 .* --quota-code L-1216C47A/,
  );
  expect(writes).toEqual(LOCK_WRITES);
  expect(await project.deploy(['--plan'])).toMatchObject({ result, writes: [] });
  expect((await project.deploy(['--plan', '--skip-check', 'quotas'])).result).toEqual({ code: 0, outcome: 'planned' });
});

describe('a box', () => {
  let project: Project;
  let first: readonly string[];
  beforeAll(async () => {
    project = await openProject(fixtureEnvironment('dev'));
    first = project.assembly('first');
    defaultQuotas(project);
  });
  afterAll(() => project.close());

  const withoutSids = (template: string) => template.replaceAll(/"Sid": "\d",/g, '');

  test('with a template that AWS would reject fails synth, and is refused unless the rule is skipped', async () => {
    const options = project.assembly('invalid', withoutSids);
    const refused = await project.deploy(['--yes', ...options]);
    expect(refused.result.cause).toMatch(/AWS would reject.*--skip-check topic-policy-sids/s);
    expect(refused.writes).toEqual(LOCK_WRITES);
    expect((await project.deploy(['--plan', ...options, '--skip-check', 'topic-policy-sids'])).result.code).toBe(0);
    expect((await project.deploy(['--plan', '--skip-check', 'sids'])).result.cause).toMatch(
      /got sids, allowed: .*quotas/,
    );

    project.edit('lib/model/policy.ts', (source) => source.replace('Sid: String(index)', "Sid: 'same'"));
    const synth = (...more: string[]) =>
      runIn(project.root, ['cli/picl-idp.ts', 'synth', '--output', 'other', ...more], {
        environment: { CDK_VALIDATION: 'false' },
      });
    expect(synth()).toMatchObject({ code: 1, stderr: expect.stringContaining('needs its own Sid') });
    expect(synth('--skip-check', 'topic-policy-sids').code).toBe(0);
  });

  test('with a resource that the deploy policy does not cover is refused before any change', async () => {
    const added = '"Resources": { "Siem": { "Type": "AWS::Kinesis::Stream" },';
    const options = project.assembly('stream', (template) => template.replace('"Resources": {', added));
    const refused = await project.deploy(['--yes', ...options]);
    expect(refused.result.cause).toContain(
      `does not cover ${BOX}/Siem (AWS::Kinesis::Stream). Move each to a stack of your own`,
    );
    expect(refused.writes).toEqual(LOCK_WRITES);
  });

  test('on the Free plan is refused, and deploys with the default quotas once that check is skipped', async () => {
    project.account.operations['freetier:GetAccountPlanState'] = () => ({ accountPlanType: 'FREE' });
    const refused = await project.deploy(['--yes', ...first]);
    expect(refused.result.cause).toMatch(/\[account-plan\] .* -> upgrade to the Paid plan/);
    expect(refused.writes).toEqual(LOCK_WRITES);
    expect((await project.deploy(['--yes', ...first, '--skip-check', 'account-plan'])).result).toEqual(DEPLOYED);
  });

  test('that is running gets warnings for failed and denied checks, and waits for a manual refresh', async () => {
    const { operations } = project.account;
    operations['budgets:DescribeBudgets'] = () => {
      throw new AwsApiError('AccessDeniedException', 'not authorized to perform: budgets:ViewBudget');
    };
    const statusesDuringRefresh: unknown[] = [];
    operations['autoscaling:DescribeInstanceRefreshes'] = () => {
      const Status = statusesDuringRefresh.push(project.account.statusOf(BOX)) < 3 ? 'InProgress' : 'Successful';
      return { InstanceRefreshes: { member: [{ Status }] } };
    };
    const larger = project.assembly('larger', (template) => template.replace('t4g.small', 't4g.large'));
    const { result, plan } = await project.deploy(['--yes', ...larger]);
    expect(result).toEqual(DEPLOYED);
    expect(plan.warnings).toEqual(
      expect.arrayContaining([expect.stringContaining('the Free plan'), expect.stringContaining('budgets:ViewBudget')]),
    );
    expect(statusesDuringRefresh).toEqual(['CREATE_COMPLETE', 'CREATE_COMPLETE', 'CREATE_COMPLETE']);
  });

  test('rolls back although the account fails a check and the sources violate a rule', async () => {
    expect((await project.deploy(['--rollback', '--yes'])).result).toEqual({ code: 0, outcome: 'rolled-back' });
    expect(project.templateOf(BOX)).not.toContain('t4g.large');
  });
});
