/** Tests the account setup against a bootstrapped account in memory. */

import { writeFileSync } from 'node:fs';
import { CloudFormation } from '@aws-sdk/client-cloudformation';
import { IAM } from '@aws-sdk/client-iam';
import { SSM } from '@aws-sdk/client-ssm';
import { STS } from '@aws-sdk/client-sts';
import { afterEach, expect, jest, test } from '@jest/globals';
import { applyDeployPolicy, readAccountSetup } from '../../../cli/account-setup/setup.ts';
import { resourcesOf } from '../../../cli/topology/assembly.ts';
import { stackWith } from '../../support/stack-with.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { hardenedStacks } from '../../support/topology/assembly.ts';

const ACCOUNT = '333333333333';
const DEPLOY_POLICY = `arn:aws:iam::${ACCOUNT}:policy/picl-idp-deploy`;

const repository = process.cwd();

afterEach(() => {
  jest.restoreAllMocks();
  process.chdir(repository);
});

/** @param executionPolicies the managed policies of CloudFormation's role. */
function mockAccount(executionPolicies: readonly string[]): void {
  const documents = new Map<string, string>();
  const responses: Record<string, (input: Record<string, string>) => object> = {
    GetCallerIdentity: () => ({ Account: ACCOUNT, Arn: `arn:aws:iam::${ACCOUNT}:root` }),
    GetParameter: () => ({ Parameter: { Value: '99' } }),
    DescribeStacks: () => ({}),
    ListRoles: () => ({}),
    ListAttachedRolePolicies: () => ({ AttachedPolicies: executionPolicies.map((PolicyArn) => ({ PolicyArn })) }),
    CreatePolicy: ({ PolicyName, PolicyDocument }) =>
      documents.set(`arn:aws:iam::${ACCOUNT}:policy/${PolicyName}`, encodeURIComponent(PolicyDocument ?? '')),
    GetPolicy: ({ PolicyArn = '' }) => {
      if (!documents.has(PolicyArn)) throw Object.assign(new Error('not found'), { name: 'NoSuchEntityException' });
      return {};
    },
    GetPolicyVersion: ({ PolicyArn = '' }) => ({ PolicyVersion: { Document: documents.get(PolicyArn) } }),
  };
  const send = async (command: { readonly input: Record<string, string> }) => {
    const respond = responses[command.constructor.name.replace(/Command$/, '')];
    if (respond === undefined) throw new Error(`unexpected ${command.constructor.name}`);
    return respond(command.input);
  };
  for (const { prototype } of [CloudFormation, IAM, SSM, STS])
    jest.spyOn(prototype as unknown as { send: typeof send }, 'send').mockImplementation(send);
}

test.each(['/workloads/', '/workloads/identity/'])(
  'with the path %s, the policy of the largest environment fits, and is current after an upload',
  async (Path) => {
    mockAccount([DEPLOY_POLICY]);
    const allStacks = structuredClone(hardenedStacks().filter(({ account }) => account === ACCOUNT));
    for (const { resource } of resourcesOf(allStacks, 'AWS::IAM::Role', 'AWS::IAM::InstanceProfile'))
      Object.assign(resource.Properties ?? {}, { Path });
    const stacks = allStacks.filter(({ environment }) => environment !== undefined);
    const setup = await readAccountSetup(stacks, allStacks);
    expect(setup.policy).toBe('missing');
    await applyDeployPolicy(setup);
    const pipelineStacks = allStacks.filter((stack) => !stacks.includes(stack));
    for (const part of [stacks, pipelineStacks, allStacks])
      expect((await readAccountSetup(part, allStacks)).policy).toBe('current');
  },
);

test('a shared bootstrap whose execution role has only inline policies is used, with a warning', async () => {
  mockAccount([]);
  process.chdir(tempDir());
  writeFileSync('cdk.json', JSON.stringify({ context: { '@aws-cdk/core:bootstrapQualifier': 'acme' } }));
  const bootstrap = { versionMin: 6, versionParameter: '/cdk-bootstrap/acme/version' };
  const executionRoleArn = `arn:aws:iam::${ACCOUNT}:role/cdk-acme-cfn-exec-role`;
  const stacks = [stackWith('prod-us-east-1-data', {}, { bootstrap, executionRoleArn })];
  expect(await readAccountSetup(stacks, stacks)).toMatchObject({
    bootstraps: [],
    bootstrapObstacles: [],
    bootstrapWarnings: [expect.stringContaining('CloudFormation runs with no managed policy')],
  });
});
