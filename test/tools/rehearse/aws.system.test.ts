/** Tests the API proxy in front of moto with the AWS SDK clients that our commands and services use. */

import '../../fixtures/mock-regions.ts';
import { once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  CloudFormationClient,
  DeleteStackCommand,
  DescribeStackEventsCommand,
  DescribeStackResourceCommand,
  DescribeStacksCommand,
  ListExportsCommand,
} from '@aws-sdk/client-cloudformation';
import {
  AttachVolumeCommand,
  CreateVolumeCommand,
  DescribeAvailabilityZonesCommand,
  EC2Client,
  GetConsoleOutputCommand,
} from '@aws-sdk/client-ec2';
import { ImagebuilderClient, ListImagesCommand } from '@aws-sdk/client-imagebuilder';
import { CreateSecretCommand, GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { GetServiceQuotaCommand, ServiceQuotasClient } from '@aws-sdk/client-service-quotas';
import { GetAccountCommand, SESv2Client } from '@aws-sdk/client-sesv2';
import { PublishBatchCommand, SNSClient } from '@aws-sdk/client-sns';
import { ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { GetCommandInvocationCommand, SendCommandCommand, SSMClient, StartSessionCommand } from '@aws-sdk/client-ssm';
import { afterAll, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { physicalIds } from '../../../cli/aws/deployed-stack.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { createApiProxy } from '../../../tools/rehearse/aws/api-proxy.ts';
import { createApiProxyDeps } from '../../../tools/rehearse/aws/aws.ts';
import { type CallLog, createCallLog } from '../../../tools/rehearse/aws/call-log.ts';
import { createInstanceCredentials } from '../../../tools/rehearse/aws/credentials.ts';
import type { DeployedStack } from '../../../tools/rehearse/aws/deployment.ts';
import type { CommandResult, TargetHealth } from '../../../tools/rehearse/types.ts';
import { ACCOUNT, MACHINE, machinesWith, NETWORK, REGION, ROLE, registryWith } from './support/aws-fixtures.ts';

const STACK = `loadtest-${REGION}-data`;
const OPERATOR = { accessKeyId: 'operator', secretAccessKey: 'operator' };

let moto: Moto;
let server: Server;
let endpoint: string;
let log: CallLog;
/** The result of every command on the fake instance, except the agent's connectivity check. */
let commandResult: CommandResult;
const health: TargetHealth[] = [];
const stack: DeployedStack = {
  name: STACK,
  region: REGION,
  id: `arn:aws:cloudformation:${REGION}:${ACCOUNT}:stack/${STACK}/1`,
  status: 'CREATE_COMPLETE',
  createdAt: Date.parse('2026-12-22T10:00:00Z'),
  outputs: [{ name: 'Vpc', value: 'vpc-1', exportName: `${STACK}:Vpc` }],
  events: [{ at: 0, logicalId: STACK, physicalId: 'x', type: 'AWS::CloudFormation::Stack', status: 'CREATE_COMPLETE' }],
};

beforeAll(async () => {
  moto = await startMoto({ accountId: ACCOUNT });
  const registry = registryWith({ ...NETWORK, ...ROLE });
  const machines = machinesWith(async (_, command) =>
    command.includes('/dev/tcp/')
      ? { code: 0, stdout: '', stderr: '' }
      : { ...commandResult, stdout: commandResult.stdout + command },
  );
  log = createCallLog();
  const deployment = {
    stacks: [stack],
    delete: async () => {
      throw new Error(`Stack [${STACK}] cannot be deleted while TerminationProtection is enabled`);
    },
    cancelUpdate: async () => undefined,
    continueRollback: async () => undefined,
  };
  const world = {
    account: ACCOUNT,
    moto,
    registry,
    authority: { certificate: '', privateKey: '', issue: () => Promise.reject(new Error()) },
  };
  const balancers = { health: () => health };
  const parts = { machines, balancers, deployment, report: () => undefined };
  server = createApiProxy(createApiProxyDeps(world, parts, log));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}, MOTO_START_TIMEOUT_MS);
afterAll(async () => {
  server?.close().closeAllConnections();
  await moto?.stop();
});
beforeEach(() => {
  commandResult = { code: 0, stdout: '', stderr: '' };
});

const asOperator = () => ({ region: REGION, endpoint, credentials: OPERATOR });
function asInstance() {
  const {
    AccessKeyId: accessKeyId,
    SecretAccessKey: secretAccessKey,
    Token: sessionToken,
  } = createInstanceCredentials(MACHINE, Date.now());
  return { region: REGION, endpoint, credentials: { accessKeyId, secretAccessKey, sessionToken }, maxAttempts: 1 };
}

describe('an instance', () => {
  test('can read only the secret that its role allows', async () => {
    const operator = new SecretsManagerClient(asOperator());
    for (const name of ['own', 'other']) {
      await operator.send(new CreateSecretCommand({ Name: `picl-idp/loadtest/${name}`, SecretString: name }));
    }
    const client = new SecretsManagerClient(asInstance());
    const read = (name: string) => client.send(new GetSecretValueCommand({ SecretId: `picl-idp/loadtest/${name}` }));
    expect((await read('own')).SecretString).toBe('own');
    await expect(read('other')).rejects.toMatchObject({
      name: 'AccessDeniedException',
      message: expect.stringMatching(
        /^User: .*ring-1-role.* is not authorized to perform: secretsmanager:GetSecretValue on/,
      ),
    });
    expect(log.refused).toMatchObject([{ caller: 'ring-1', operation: 'GetSecretValue', status: 400 }]);
  });

  test('gets the access-denied error code of each protocol', async () => {
    const attach = new AttachVolumeCommand({ Device: '/dev/sdf', InstanceId: MACHINE.instanceId, VolumeId: 'vol-1' });
    const publish = new PublishBatchCommand({ TopicArn: 'arn:x', PublishBatchRequestEntries: [] });
    const receive = new ReceiveMessageCommand({ QueueUrl: `https://sqs/${ACCOUNT}/events` });
    const denied = [
      new EC2Client(asInstance()).send(attach),
      new SNSClient(asInstance()).send(publish),
      new SQSClient(asInstance()).send(receive),
    ];
    const errors = await Promise.all(denied.map((one) => one.then(String, (error: Error) => error.name)));
    expect(errors).toEqual(['UnauthorizedOperation', 'AuthorizationErrorException', 'AccessDeniedException']);
  });
});

describe('SSM Run Command', () => {
  async function outcome(command: string, DocumentName = 'AWS-RunShellScript') {
    const client = new SSMClient(asOperator());
    const InstanceIds = [MACHINE.instanceId];
    const send = new SendCommandCommand({ DocumentName, InstanceIds, Parameters: { commands: [command] } });
    // A new invocation is briefly invisible, so freeze the clock until that has been checked.
    const clock = jest.spyOn(Date, 'now').mockReturnValue(Date.now());
    const { Command: sent } = await client.send(send).catch((error) => {
      clock.mockRestore();
      throw error;
    });
    const get = new GetCommandInvocationCommand({ CommandId: sent?.CommandId, InstanceId: MACHINE.instanceId });
    const early = client.send(get).finally(() => clock.mockRestore());
    await expect(early).rejects.toMatchObject({ name: 'InvocationDoesNotExist' });
    await sleep(500);
    return client.send(get);
  }

  test('returns the exit code and output of the command', async () => {
    expect(await outcome('status')).toMatchObject({
      Status: 'Success',
      ResponseCode: 0,
      StandardOutputContent: 'status',
    });
    commandResult = { code: 3, stdout: '', stderr: 'no ring' };
    expect(await outcome('status')).toMatchObject({
      Status: 'Failed',
      ResponseCode: 3,
      StandardErrorContent: 'no ring',
    });
  });

  test('rejects an unknown instance', async () => {
    const send = new SendCommandCommand({ DocumentName: 'AWS-RunShellScript', InstanceIds: ['i-1'] });
    await expect(new SSMClient(asOperator()).send(send)).rejects.toMatchObject({ name: 'InvalidInstanceId' });
  });

  test('rejects an unknown document', () =>
    expect(outcome('status', 'nothing')).rejects.toMatchObject({ name: 'InvalidDocument' }));
});

test('StartSession connects to the target instance and rejects an unknown one', async () => {
  const session = await new SSMClient(asOperator()).send(new StartSessionCommand({ Target: MACHINE.instanceId }));
  expect(session.StreamUrl).toBe('rehearsal:ring-1');
  const unknownTarget = new SSMClient(asOperator()).send(new StartSessionCommand({ Target: 'i-2' }));
  await expect(unknownTarget).rejects.toMatchObject({ name: 'TargetNotConnected' });
});

describe('CloudFormation', () => {
  test('describes stacks with their outputs, exports, events and resources', async () => {
    const client = new CloudFormationClient(asOperator());
    const { Stacks: found = [] } = await client.send(new DescribeStacksCommand({ StackName: STACK }));
    expect(found).toMatchObject([{ StackStatus: 'CREATE_COMPLETE', CreationTime: new Date(stack.createdAt) }]);
    expect(found[0]?.Outputs).toEqual([{ OutputKey: 'Vpc', OutputValue: 'vpc-1', ExportName: `${STACK}:Vpc` }]);
    expect((await client.send(new ListExportsCommand())).Exports).toMatchObject([
      { Name: `${STACK}:Vpc`, Value: 'vpc-1' },
    ]);
    const { StackEvents: events } = await client.send(new DescribeStackEventsCommand({ StackName: stack.id }));
    expect(events).toMatchObject([{ ResourceStatus: 'CREATE_COMPLETE' }]);
    expect((await physicalIds(client, STACK)).get('vpc1')).toBe('vpc-1');
    const one = new DescribeStackResourceCommand({ StackName: STACK, LogicalResourceId: 'subnet1' });
    expect((await client.send(one)).StackResourceDetail).toMatchObject({ PhysicalResourceId: 'subnet-1' });
  });

  test('rejects an unknown stack and the deletion of a protected stack', async () => {
    const client = new CloudFormationClient(asOperator());
    await expect(client.send(new DescribeStacksCommand({ StackName: 'nothing' }))).rejects.toMatchObject({
      name: 'ValidationError',
      message: expect.stringContaining('does not exist'),
    });
    await expect(client.send(new DeleteStackCommand({ StackName: STACK }))).rejects.toThrow('TerminationProtection');
  });
});

test('the account reports the zone IDs, SES status and quotas that the templates expect', async () => {
  const { AvailabilityZones: zones = [] } = await new EC2Client(asOperator()).send(
    new DescribeAvailabilityZonesCommand(),
  );
  expect(zones.find(({ ZoneName: name }) => name === 'us-east-1a')?.ZoneId).toBe('use1-az1');
  const account = await new SESv2Client(asOperator()).send(new GetAccountCommand());
  expect(account).toMatchObject({ ProductionAccessEnabled: true, SendQuota: { MaxSendRate: 14 } });
  const get = new GetServiceQuotaCommand({ ServiceCode: 'ec2', QuotaCode: 'L-0263D0A3' });
  const { Quota: quota } = await new ServiceQuotasClient(asOperator()).send(get);
  expect(quota).toMatchObject({ QuotaName: 'EC2-VPC Elastic IPs', Value: 20 });
});

test('DescribeTargetHealth reports the results of the load balancer health checks', async () => {
  const targetGroupArn = `arn:aws:elasticloadbalancing:${REGION}:${ACCOUNT}:targetgroup/web/1`;
  health.push({ targetGroupArn, targetId: 'i-1', port: 8000, state: 'unhealthy' });
  health.push({ targetGroupArn, targetId: 'i-2', port: 8000, state: 'healthy' });
  const authorization = `AWS4-HMAC-SHA256 Credential=operator/20261222/${REGION}/elasticloadbalancing/aws4_request`;
  const describeHealth = async (parameters: Readonly<Record<string, string>>) => {
    const body = new URLSearchParams({ Action: 'DescribeTargetHealth', TargetGroupArn: targetGroupArn, ...parameters });
    const response = await (await fetch(endpoint, { method: 'POST', headers: { authorization }, body })).text();
    return [...response.matchAll(/<Id>(.+?)<\/Id>.+?<State>(.+?)<\/State>/g)].map(([, id, state]) => `${id} ${state}`);
  };
  expect(await describeHealth({})).toEqual(['i-1 unhealthy', 'i-2 healthy']);
  expect(await describeHealth({ 'Targets.member.1.Id': 'i-2' })).toEqual(['i-2 healthy']);
});

test('GetConsoleOutput returns the boot log', async () => {
  commandResult = { code: 0, stdout: 'Started. ', stderr: '' };
  const get = new GetConsoleOutputCommand({ InstanceId: MACHINE.instanceId });
  const { Output: output = '' } = await new EC2Client(asOperator()).send(get);
  expect(Buffer.from(output, 'base64').toString()).toMatch(/^Started\. journalctl --boot/);
});

test('a call to a service that moto lacks fails without affecting other calls', async () => {
  const settings = { ...asOperator(), maxAttempts: 1 };
  await expect(new ImagebuilderClient(settings).send(new ListImagesCommand())).rejects.toThrow();
  expect(await moto.call({ service: 'ec2', region: REGION, operation: 'DescribeVpcs', parameters: {} })).toBeDefined();
});

test('a malformed request fails without affecting the next one', async () => {
  const headers = { 'content-encoding': 'gzip', 'x-amz-target': 'AmazonSSM.SendCommand' };
  expect((await fetch(endpoint, { method: 'POST', headers, body: 'no gzip' })).status).toBe(500);
  expect((await fetch(`${endpoint}//`)).status).toBeLessThan(500);
});

test('other requests are forwarded to moto', async () => {
  const create = new CreateVolumeCommand({ AvailabilityZone: 'us-east-1a', Size: 1 });
  expect((await new EC2Client(asOperator()).send(create)).VolumeId).toMatch(/^vol-/);
  expect(log.calls.at(-1)).toMatchObject({
    service: 'ec2',
    operation: 'CreateVolume',
    caller: 'operator',
    status: 200,
  });
});
