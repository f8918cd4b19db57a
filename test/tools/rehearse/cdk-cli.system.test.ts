/** Drives the emulated CloudFormation with the real CDK CLI. The tests share one account, and run in order. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CloudFormation } from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { readAssembly, type Template } from '../../../cli/topology/assembly.ts';
import { NOT_BAKED_RULE } from '../../../regions/baked-images.ts';
import { MOTO_START_TIMEOUT_MS } from '../../../tools/moto/moto.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { type StandInAccount, startStandInAccount } from '../../support/stand-in-account.ts';

const REGION = 'us-east-1';
const TARGET = `aws://111111111111/${REGION}`;
const StackName = `dev-${REGION}-data`;

jest.setTimeout(MOTO_START_TIMEOUT_MS);

let aws: StandInAccount;
let client: CloudFormation;
beforeAll(async () => {
  aws = await startStandInAccount(fixtureEnvironment('dev'));
  const credentials = { accessKeyId: 'moto', secretAccessKey: 'moto' };
  client = new CloudFormation({ region: REGION, endpoint: aws.env.AWS_ENDPOINT_URL, credentials });
});
afterAll(() => aws?.close());

/** Writes an assembly with one protected stack. */
function assemblyOf(Resources: Template['Resources']): string {
  const folder = join(aws.env.CDK_HOME, 'assembly');
  const properties = { templateFile: 'template.json', terminationProtection: true, tags: { team: 'idp' } };
  const artifacts = { [StackName]: { type: 'aws:cloudformation:stack', environment: TARGET, properties } };
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'manifest.json'), JSON.stringify({ version: '36.0.0', artifacts }));
  // The CLI sends a template of this size through the bootstrap bucket.
  writeFileSync(
    join(folder, 'template.json'),
    JSON.stringify({ Resources, Metadata: { padding: 'x'.repeat(60_000) } }),
  );
  return folder;
}

const logGroup = (LogGroupName: string, DeletionPolicy = 'RetainExceptOnCreate') => ({
  Type: 'AWS::Logs::LogGroup',
  Properties: { LogGroupName },
  DeletionPolicy,
});
const logGroups = async () => (await aws.call(REGION, 'logs:DescribeLogGroups'))['logGroups'];
const RESOURCES = { Journal: logGroup('journal'), Kept: logGroup('kept', 'Retain') };

async function deleteStack(): Promise<void> {
  await client.updateTerminationProtection({ StackName, EnableTerminationProtection: false });
  await client.deleteStack({ StackName });
  await aws.stacks.stacks.at(-1)?.operation;
}

test('a bootstrap creates the execution role with its policy', async () => {
  const PolicyArn = 'arn:aws:iam::aws:policy/PowerUserAccess';
  const options = ['--app', assemblyOf({}), '--cloudformation-execution-policies', PolicyArn];
  expect(await aws.cdk('bootstrap', TARGET, ...options)).toMatchObject({ code: 0 });
  const RoleName = `cdk-piclidp-cfn-exec-role-111111111111-${REGION}`;
  expect(await aws.call(REGION, 'iam:ListAttachedRolePolicies', { RoleName })).toMatchObject({
    AttachedPolicies: [{ PolicyArn }],
  });
});

test('a failed creation leaves a protected stack, and a `Retain` resource that blocks the next attempt', async () => {
  const assembly = assemblyOf(RESOURCES);
  aws.failNext(StackName, 'no capacity');
  expect(await aws.cdk('deploy', '--app', assembly)).toEqual({
    code: 1,
    output: expect.stringContaining('no capacity'),
  });
  expect((await client.describeStacks({ StackName })).Stacks).toMatchObject([
    { StackStatus: 'ROLLBACK_COMPLETE', EnableTerminationProtection: true, Tags: [{ Key: 'team', Value: 'idp' }] },
  ]);
  expect((await client.describeStacks({})).Stacks?.[0]).not.toHaveProperty('EnableTerminationProtection');
  expect(await logGroups()).toMatchObject([{ logGroupName: 'kept' }]);
  await expect(client.deleteStack({ StackName })).rejects.toThrow('TerminationProtection');
  await deleteStack();
  await expect(aws.stacks.deploy(readAssembly(assembly))).rejects.toThrow('already exists');
  await deleteStack();
  await aws.call(REGION, 'logs:DeleteLogGroup', { logGroupName: 'kept' });
  await aws.stacks.deploy(readAssembly(assembly));
});

test('a canceled update deletes what it added, which `cdk diff` then lists', async () => {
  const assembly = assemblyOf({ ...RESOURCES, Added: logGroup('added') });
  const { reached } = aws.holdNext(StackName);
  const deployed = aws.cdk('deploy', '--app', assembly);
  await Promise.race([reached, deployed]);
  expect(await logGroups()).toHaveLength(3);
  await client.cancelUpdateStack({ StackName });
  expect(await deployed).toEqual({ code: 1, output: expect.stringContaining('UPDATE_ROLLBACK_COMPLETE') });
  expect(await logGroups()).toHaveLength(2);
  expect((await aws.cdk('diff', '--app', assembly)).output).toContain('[+] AWS::Logs::LogGroup Added');
});

test('deleting a stack keeps its retained resources', async () => {
  await deleteStack();
  expect(aws.statusOf(StackName)).toBe('DELETE_COMPLETE');
  expect(await logGroups()).toHaveLength(2);
});

test('a template whose images are not baked is rejected', async () => {
  const TemplateBody = JSON.stringify({
    Rules: { [NOT_BAKED_RULE]: { Assertions: [{ AssertDescription: 'not baked' }] } },
  });
  await expect(
    client.createChangeSet({ StackName, ChangeSetName: 'first', ChangeSetType: 'CREATE', TemplateBody }),
  ).rejects.toThrow('not baked');
});

test('deletion protection fails the rollback of a creation', async () => {
  const Properties = { GlobalClusterIdentifier: 'accounts', Engine: 'aurora-mysql', DeletionProtection: true };
  aws.failNext(StackName);
  const stacks = readAssembly(assemblyOf({ Database: { Type: 'AWS::RDS::GlobalCluster', Properties } }));
  await expect(aws.stacks.deploy(stacks)).rejects.toThrow('ROLLBACK_FAILED');
  expect((await client.describeStackEvents({ StackName })).StackEvents?.[1]).toMatchObject({
    PhysicalResourceId: 'accounts',
    ResourceStatus: 'DELETE_FAILED',
    ResourceStatusReason: expect.stringContaining('deletion protection'),
  });
});
