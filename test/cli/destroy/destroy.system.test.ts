/** Runs `npm run destroy` against moto. */

import { spawn } from 'node:child_process';
import {
  CloudFormationClient,
  CreateStackCommand,
  DescribeStackResourcesCommand,
  DescribeStacksCommand,
} from '@aws-sdk/client-cloudformation';
import { CloudWatchLogsClient, CreateLogGroupCommand, DescribeLogGroupsCommand } from '@aws-sdk/client-cloudwatch-logs';
import {
  CreateSecurityGroupCommand,
  CreateSubnetCommand,
  CreateVpcCommand,
  CreateVpcEndpointCommand,
  EC2Client,
} from '@aws-sdk/client-ec2';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { CfnLogGroup } from 'aws-cdk-lib/aws-logs';
import { CfnTopic } from 'aws-cdk-lib/aws-sns';
import { findGuardDutyResources, type GuardDutyResources } from '../../../cli/aws/guardduty.ts';
import { type AssembledStack, readAssembly, stacksOf } from '../../../cli/topology/assembly.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { type TestAssembly, writeAssembly } from '../../support/cli/assembly.ts';
import { exporting, runDeletion, SMALL } from '../../support/stacks/small-environment.ts';

const ACCOUNT = '123456789012';
const REGIONS = ['us-east-1', 'us-west-2'];

let moto: Moto;
let assembly: TestAssembly;
let stacks: readonly AssembledStack[];
beforeAll(async () => {
  moto = await startMoto({ accountId: ACCOUNT });
  Object.assign(process.env, moto.environment);
  assembly = writeAssembly(ACCOUNT, {
    ...SMALL,
    'large-us-east-1-network': (stack) => {
      stack.terminationProtection = true;
      new CfnTopic(stack, 'Topic');
    },
  });
  stacks = stacksOf(readAssembly(assembly.folder), 'small');
}, MOTO_START_TIMEOUT_MS);
afterAll(async () => {
  assembly.remove();
  await moto.stop();
});
beforeEach(async () => {
  await fetch(`${moto.url}/moto-api/reset`, { method: 'POST' });
  for (const stack of stacks) await create(stack.region, stack.name, stack.template);
});

const destroy = (parameters: readonly string[], typed = '') =>
  run(['small', '--assembly', assembly.folder, ...parameters], typed, moto);

test('deletes all stacks, with dependents first', async () => {
  const { code, stdout, stderr } = await destroy(['--yes']);
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  const gone = [...stdout.matchAll(/^(\S+): deleted after \d+ s$/gm)].map(([, name]) => name);
  expect(gone.filter((name) => name?.includes('us-east-1'))).toEqual([
    'small-us-east-1-services',
    'small-us-east-1-data',
    'small-us-east-1-network',
  ]);
  expect(stdout.trimEnd().split('\n').at(-1)).toBe('small is deleted');
  expect(await stackNames()).toEqual([]);
});

test('typing the environment name confirms the deletion', async () => {
  expect((await destroy([], 'small\n')).code).toBe(0);
  expect(await stackNames()).toEqual([]);
});

test.each([
  ['another name', 'smal\n'],
  ['nothing', ''],
])('typing %s deletes nothing', async (_, typed) => {
  const { code, stderr } = await destroy([], typed);
  expect(stderr).toBe('destroy: nothing was deleted, since "small" was not typed\n');
  expect(code).toBe(1);
  expect(await stackNames()).toHaveLength(4);
});

test('a dry run prints the plan and deletes nothing', async () => {
  const { code, stdout } = await destroy(['--dry-run']);
  expect(stdout).toMatch(
    /^small in account 123456789012: 4 stacks, 6 resources\nPermanently deleted:\n {2}4 x AWS::SNS::Topic: /,
  );
  expect(code).toBe(0);
  expect(await stackNames()).toHaveLength(4);
});

test('rejects an environment that keeps data, even with confirmation', async () => {
  const { code, stdout, stderr } = await run(['large', '--yes', '--assembly', assembly.folder], 'large\n', moto);
  expect(stderr).toMatch(/^destroy: cannot delete large: 1 of 1 stacks have termination protection because /);
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
});

test('rejects credentials for another account', async () => {
  const other = writeAssembly('210987654321', { 'small-us-east-1-network': exporting });
  const { code, stderr } = await run(['small', '--yes', '--assembly', other.folder], '', moto);
  other.remove();
  expect(stderr).toBe('destroy: credentials: got account 123456789012, expected account 210987654321\n');
  expect(code).toBe(1);
  expect(await stackNames()).toHaveLength(4);
});

test('a second run succeeds and reports that the stacks do not exist', async () => {
  await destroy(['--yes']);
  const { code, stdout } = await destroy(['--yes']);
  expect(code).toBe(0);
  expect(stdout.match(/does not exist/g)).toHaveLength(4);
});

test('retries a deletion that CloudFormation rejects immediately', async () => {
  await blockVpcDeletion(stacks);
  const { told, slept } = await runDeletion(stacks);
  expect(told.filter((line) => line.startsWith('small-us-east-1-data: '))[0]).toMatch(
    /: deletion failed, retrying: The vpc '\S+' has dependencies and cannot be deleted\.$/,
  );
  expect(slept).toEqual([5000]);
});

test("deletes GuardDuty's resources from the environment's VPC, but not from other VPCs", async () => {
  const own = await dataVpcId(stacks);
  const others = await createVpc();
  await addGuardDutyResources(own);
  const left = await addGuardDutyResources(others);
  const { told, left: stay } = await runDeletion(stacks);
  expect(stay).toEqual([]);
  expect(told.filter((line) => line.includes('GuardDuty'))).toEqual([
    expect.stringMatching(/^small-us-east-1-data: deleting GuardDuty endpoint vpce-\w+$/),
    expect.stringMatching(/^small-us-east-1-data: deleted GuardDuty security group sg-\w+$/),
  ]);
  const ec2 = new EC2Client({ region: 'us-east-1' });
  expect(await findGuardDutyResources(ec2, others)).toEqual(left);
  expect(await findGuardDutyResources(ec2, own)).toEqual({ endpointIds: [], groupIds: [] });
  ec2.destroy();
});

test('deletes a log group that was recreated after its stack was deleted', async () => {
  const deleted = writeAssembly(ACCOUNT, {
    'tiny-us-east-1-logs': (stack) => void new CfnLogGroup(stack, 'Words', { logGroupName: '/tiny/words' }),
  });
  const logs = new CloudWatchLogsClient({ region: 'us-east-1' });
  for (const logGroupName of ['/tiny/words', '/tiny/words-of-others']) {
    await logs.send(new CreateLogGroupCommand({ logGroupName }));
  }
  const { code, stdout } = await run(['tiny', '--yes', '--assembly', deleted.folder], '', moto);
  deleted.remove();
  expect(code).toBe(0);
  expect(stdout).toContain('\ndeleted leftover log group /tiny/words in us-east-1\ntiny is deleted\n');
  const { logGroups: groups = [] } = await logs.send(new DescribeLogGroupsCommand({}));
  expect(groups.map(({ logGroupName: name }) => name)).toEqual(['/tiny/words-of-others']);
  logs.destroy();
});

async function dataVpcId(stacks: readonly AssembledStack[]): Promise<string> {
  const client = new CloudFormationClient({ region: 'us-east-1' });
  const name = stacks.find(({ layer }) => layer === 'data')?.name;
  const { StackResources: resources = [] } = await client.send(new DescribeStackResourcesCommand({ StackName: name }));
  client.destroy();
  return resources.find(({ ResourceType: type }) => type === 'AWS::EC2::VPC')?.PhysicalResourceId ?? '';
}

/** Creates an unmanaged subnet in the data stack's VPC, which blocks its deletion. */
async function blockVpcDeletion(stacks: readonly AssembledStack[]): Promise<void> {
  const ec2 = new EC2Client({ region: 'us-east-1' });
  await ec2.send(new CreateSubnetCommand({ VpcId: await dataVpcId(stacks), CidrBlock: '10.0.0.0/24' }));
  ec2.destroy();
}

async function createVpc(): Promise<string> {
  const ec2 = new EC2Client({ region: 'us-east-1' });
  const { Vpc: vpc } = await ec2.send(new CreateVpcCommand({ CidrBlock: '10.9.0.0/16' }));
  ec2.destroy();
  return vpc?.VpcId ?? '';
}

/** Creates the endpoint and security group that GuardDuty adds to a monitored VPC. */
async function addGuardDutyResources(VpcId: string): Promise<GuardDutyResources> {
  const ec2 = new EC2Client({ region: 'us-east-1' });
  const { GroupId: groupId = '' } = await ec2.send(
    new CreateSecurityGroupCommand({ VpcId, GroupName: `GuardDutyManagedSecurityGroup-${VpcId}`, Description: 'x' }),
  );
  const ServiceName = 'com.amazonaws.us-east-1.guardduty-data';
  const endpoint = new CreateVpcEndpointCommand({ VpcId, ServiceName, VpcEndpointType: 'Interface' });
  const { VpcEndpoint: made } = await ec2.send(endpoint);
  ec2.destroy();
  return { endpointIds: [made?.VpcEndpointId ?? ''], groupIds: [groupId] };
}

async function create(
  region: string,
  name: string,
  { Resources, Outputs }: Pick<AssembledStack['template'], 'Resources' | 'Outputs'>,
): Promise<void> {
  const client = new CloudFormationClient({ region });
  await client.send(new CreateStackCommand({ StackName: name, TemplateBody: JSON.stringify({ Resources, Outputs }) }));
  client.destroy();
}

async function stackNames(): Promise<readonly string[]> {
  const found = await Promise.all(
    REGIONS.map(async (region) => {
      const client = new CloudFormationClient({ region });
      const { Stacks: all = [] } = await client.send(new DescribeStacksCommand({}));
      client.destroy();
      return all.map(({ StackName: name = '' }) => name);
    }),
  );
  return found.flat().sort();
}

/** Runs the command with `typed` as its standard input. */
function run(parameters: readonly string[], typed: string, { environment }: Moto) {
  return new Promise<{ code: number | null; stdout: string; stderr: string }>((resolve) => {
    const child = spawn(process.execPath, ['cli/picl-idp.ts', 'destroy', ...parameters], {
      env: { ...process.env, ...environment },
    });
    let stdout = '';
    let stderr = '';
    child.stdout.on('data', (chunk) => {
      stdout += chunk;
    });
    child.stderr.on('data', (chunk) => {
      stderr += chunk;
    });
    child.once('close', (code) => resolve({ code, stdout, stderr }));
    child.stdin.end(typed);
  });
}
