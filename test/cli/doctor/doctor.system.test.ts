/** `picl-idp doctor` against moto. */

// Moto lacks SES GetAccount and most service quotas. A stub server in this file implements both from the AWS API
// reference, and the SDK's endpoint variables point to it.

import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CloudFormationClient, CreateStackCommand, DeleteStackCommand } from '@aws-sdk/client-cloudformation';
import {
  AllocateAddressCommand,
  CreateVpcCommand,
  DescribeManagedPrefixListsCommand,
  EC2Client,
} from '@aws-sdk/client-ec2';
import {
  AttachRolePolicyCommand,
  CreatePolicyCommand,
  CreateRoleCommand,
  DetachRolePolicyCommand,
  IAMClient,
  ListRolesCommand,
} from '@aws-sdk/client-iam';
import { CreateHostedZoneCommand, Route53Client } from '@aws-sdk/client-route-53';
import { PutParameterCommand, SSMClient } from '@aws-sdk/client-ssm';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { CfnAutoScalingGroup } from 'aws-cdk-lib/aws-autoscaling';
import { CfnEIP, CfnLaunchTemplate, CfnSecurityGroupEgress, CfnSubnet, CfnVPC } from 'aws-cdk-lib/aws-ec2';
import { CfnImageRecipe, CfnInfrastructureConfiguration } from 'aws-cdk-lib/aws-imagebuilder';
import { CfnDomain } from 'aws-cdk-lib/aws-opensearchservice';
import { examine } from '../../../cli/doctor/examine.ts';
import type { Finding } from '../../../cli/doctor/finding.ts';
import { primaryRegion } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { type TestAssembly, writeAssembly } from '../../support/cli/assembly.ts';
import { captureCommand, piclIdp } from '../../support/cli/picl-idp.ts';
import { DEV, PROD } from '../../support/construct-stack.ts';

const ACCOUNT = '333333333333';
const REGION = 'us-east-1';
const ROLE = `cdk-hnb659fds-cfn-exec-role-${ACCOUNT}-${REGION}`;
const ADMIN_POLICY = 'AdministratorAccess';
const PARENT = '/aws/service/canonical/ubuntu/server/24.04/stable/20260101/arm64/hvm/ebs-gp3/ami-id';
const NO_IMAGE = 'ami-0000000000000ae01';

let moto: Moto;
let stub: { server: Server; sandbox: boolean; quotas: Record<string, number>; names: Record<string, string> };
let assembly: TestAssembly;
let ec2: EC2Client;
let iam: IAMClient;
let nameServers: readonly string[] = [];
let zoneId = '';
let prefixListId = '';

beforeAll(async () => {
  moto = await startMoto({ accountId: ACCOUNT });
  stub = { server: await startStub(), sandbox: false, quotas: {}, names: {} };
  const settings = {
    region: REGION,
    endpoint: moto.url,
    credentials: { accessKeyId: 'moto', secretAccessKey: 'moto' },
  };
  ec2 = new EC2Client(settings);
  iam = new IAMClient(settings);
  const zone = await new Route53Client(settings).send(
    new CreateHostedZoneCommand({ Name: 'idp.example.org', CallerReference: 'one' }),
  );
  zoneId = zone.HostedZone?.Id?.replace('/hostedzone/', '') ?? '';
  nameServers = zone.DelegationSet?.NameServers ?? [];
  const name = { Name: 'prefix-list-name', Values: [`com.amazonaws.${REGION}.s3`] };
  const lists = await ec2.send(new DescribeManagedPrefixListsCommand({ Filters: [name] }));
  prefixListId = lists.PrefixLists?.[0]?.PrefixListId ?? '';
  await bootstrap(new SSMClient(settings));
  const { port } = stub.server.address() as AddressInfo;
  const ours = `http://127.0.0.1:${port}`;
  Object.assign(process.env, moto.environment, { AWS_ENDPOINT_URL_SESV2: ours, AWS_ENDPOINT_URL_SERVICE_QUOTAS: ours });
  assembly = writeAssembly(ACCOUNT, { [`prod-${REGION}-all`]: (stack) => buildAll(stack, prefixListId) });
}, MOTO_START_TIMEOUT_MS);
afterAll(async () => {
  assembly.remove();
  stub.server.close();
  await moto.stop();
});
beforeEach(() => {
  stub.sandbox = false;
  stub.quotas = { 'L-1216C47A': 64, 'L-0263D0A3': 5, 'L-F678F1CE': 5 };
  stub.names = {
    'L-1216C47A': 'Running On-Demand Standard (A, C, D, H, I, M, R, T, Z) instances',
    'L-0263D0A3': 'EC2-VPC Elastic IPs',
    'L-F678F1CE': 'VPCs per Region',
  };
});

/** Adds one resource of each type that doctor checks. */
function buildAll(
  stack: Parameters<Parameters<typeof writeAssembly>[1][string]>[0],
  destinationPrefixListId: string,
): void {
  const vpc = new CfnVPC(stack, 'Vpc', { cidrBlock: '10.20.0.0/16' });
  const subnet = new CfnSubnet(stack, 'Subnet', {
    vpcId: vpc.ref,
    availabilityZone: 'us-east-1b',
    cidrBlock: '10.20.0.0/24',
    tags: [{ key: 'Name', value: 'webhead use1-az1' }],
  });
  new CfnEIP(stack, 'Address', { domain: 'vpc' });
  new CfnSecurityGroupEgress(stack, 'ToS3', {
    groupId: 'sg-1',
    ipProtocol: 'tcp',
    destinationPrefixListId,
  });
  const template = new CfnLaunchTemplate(stack, 'Template', {
    launchTemplateData: {
      instanceType: 'm5.large',
      imageId: NO_IMAGE,
      tagSpecifications: [{ resourceType: 'instance', tags: [{ key: 'picl-idp:role', value: 'webhead' }] }],
    },
  });
  new CfnAutoScalingGroup(stack, 'Group', {
    minSize: '2',
    maxSize: '6',
    vpcZoneIdentifier: [subnet.ref],
    launchTemplate: { launchTemplateId: template.ref, version: template.attrLatestVersionNumber },
  });
  new CfnDomain(stack, 'Search', {});
  new CfnImageRecipe(stack, 'Recipe', { name: 'service', version: '1.0.0', parentImage: `ssm:${PARENT}` });
}

async function bootstrap(ssm: SSMClient): Promise<void> {
  await ssm.send(new PutParameterCommand({ Name: '/cdk-bootstrap/hnb659fds/version', Type: 'String', Value: '23' }));
  const trust = JSON.stringify({ Version: '2012-10-17', Statement: [] });
  await iam.send(new CreateRoleCommand({ RoleName: ROLE, AssumeRolePolicyDocument: trust }));
  await iam.send(new AttachRolePolicyCommand({ RoleName: ROLE, PolicyArn: await createPolicy('picl-idp-deploy') }));
}

async function createPolicy(name: string): Promise<string> {
  const document = JSON.stringify({
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Action: 'ec2:*', Resource: '*' }],
  });
  const { Policy: made } = await iam.send(new CreatePolicyCommand({ PolicyName: name, PolicyDocument: document }));
  return made?.Arn ?? '';
}

/** Starts a stub for SES v2 GetAccount and for GetServiceQuota. */
async function startStub(): Promise<Server> {
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => {
      body += chunk;
    });
    request.on('end', () => {
      response.setHeader('content-type', 'application/x-amz-json-1.1');
      if (request.url === '/v2/email/account') {
        const quota = { Max24HourSend: 50_000, MaxSendRate: 14, SentLast24Hours: 0 };
        response.end(
          JSON.stringify({ ProductionAccessEnabled: !stub.sandbox, SendingEnabled: true, SendQuota: quota }),
        );
        return;
      }
      const { QuotaCode: code } = JSON.parse(body);
      const value = stub.quotas[code];
      if (value === undefined) {
        response.statusCode = 400;
        response.end(JSON.stringify({ __type: 'AccessDeniedException', Message: 'not for you' }));
        return;
      }
      response.end(JSON.stringify({ Quota: { QuotaCode: code, QuotaName: stub.names[code], Value: value } }));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return server;
}

/** Returns a single-region environment without Cassandra whose zones match moto's. */
function environmentWith(changes: Partial<Environment> = {}): Environment {
  const zones = [{ name: 'us-east-1b', id: 'use1-az1', slot: 0 }];
  const regions = [{ ...primaryRegion(PROD), zones, ringNodes: [] }];
  const publicZone = { id: zoneId, name: 'idp.example.org' };
  return { ...PROD, regions, publicZone, shape: DEV.shape, security: undefined, ...changes };
}

interface RunOptions {
  readonly changes?: Partial<Environment>;
  readonly assembly?: TestAssembly;
  readonly fix?: boolean;
  readonly resolveNs?: (name: string) => Promise<readonly string[]>;
}

const delegated = async () => nameServers.map((name) => `${name.toUpperCase()}`).reverse();

async function runDoctor({ changes, assembly: one = assembly, fix = false, resolveNs = delegated }: RunOptions = {}) {
  const { code, stdout } = await captureCommand((output) =>
    examine(
      environmentWith(changes),
      { assembly: one.folder, fix, json: true },
      { output, resolveNs, resolveCaa: async () => [] },
    ),
  );
  const { faults, findings }: { faults: number; findings: readonly Finding[] } = JSON.parse(stdout);
  return { code, faults, findings, of: (subject: string) => findings.find((finding) => finding.subject === subject) };
}

test('reports a verdict for every check and a fix for every failure', async () => {
  const { code, faults, findings } = await runDoctor();
  expect(code).toBe(1);
  expect(findings.map(({ subject, verdict }) => [subject, verdict])).toEqual([
    ['credentials', 'ok'],
    ['bootstrap us-east-1', 'ok'],
    // Moto has no resource type schemas.
    ['rights of CloudFormation', 'cannot-tell'],
    ['permissions boundary', 'warning'],
    ['service-linked role of autoscaling.amazonaws.com', 'fault'],
    ['service-linked role of opensearchservice.amazonaws.com', 'fault'],
    ['service-linked role of es.amazonaws.com', 'fault'],
    [`zone ${zoneId}`, 'ok'],
    ['CAA idp.example.org', 'ok'],
    ['mail us-east-1', 'ok'],
    // Moto lacks these calls.
    ['account plan', 'cannot-tell'],
    ['default EBS key us-east-1', 'cannot-tell'],
    ['quota us-east-1: processors of standard machines', 'ok'],
    ['quota us-east-1: elastic addresses', 'ok'],
    ['quota us-east-1: VPCs', 'ok'],
    ['zones us-east-1', 'ok'],
    ['instance types us-east-1', 'ok'],
    ['address list of S3 us-east-1', 'ok'],
    ['parent of machine images us-east-1', 'fault'],
    ['machine images us-east-1', 'fault'],
    ['name conflicts us-east-1', 'ok'],
    ['backups us-east-1', 'ok'],
    ['backups in a second account', 'warning'],
    ['trail', 'warning'],
    ['session recording', 'warning'],
  ]);
  expect(faults).toBe(5);
  for (const { verdict, remedy } of findings) expect(remedy !== undefined).toBe(['fault', 'warning'].includes(verdict));
});

test('--fix creates only the service-linked roles and is idempotent', async () => {
  const rolesOf = async () =>
    (await iam.send(new ListRolesCommand({ PathPrefix: '/aws-service-role/' }))).Roles?.length;
  expect(await rolesOf()).toBe(0);
  const subject = 'service-linked role of opensearchservice.amazonaws.com';
  expect((await runDoctor()).of(subject)?.remedy).toBe('run picl-idp doctor prod --fix to create it');
  expect((await runDoctor({ fix: true })).of(subject)).toMatchObject({
    verdict: 'ok',
    detail: expect.stringMatching(/, just created$/),
  });
  expect(await rolesOf()).toBe(3);
  expect((await runDoctor({ fix: true })).of(subject)?.detail).not.toContain('just created');
  expect(await rolesOf()).toBe(3);
});

test('reports a missing or wrong DNS delegation with the name servers to set', async () => {
  const nothing = Object.assign(new Error('queryNs ENOTFOUND'), { code: 'ENOTFOUND' });
  const sorted = nameServers.toSorted().join(', ');
  const remedy = `at the parent zone or the registrar of idp.example.org, set NS records to ${sorted}`;
  const undelegated = await runDoctor({ resolveNs: () => Promise.reject(nothing) });
  expect(undelegated.of(`zone ${zoneId}`)).toEqual({
    subject: `zone ${zoneId}`,
    verdict: 'fault',
    detail: `idp.example.org is delegated to no name servers, expected ${sorted}`,
    remedy,
  });
  const other = await runDoctor({ resolveNs: async () => ['ns1.other.example.'] });
  expect(other.of(`zone ${zoneId}`)).toMatchObject({ verdict: 'fault', remedy });
  const silent = Object.assign(new Error('queryNs ETIMEOUT'), { code: 'ETIMEOUT' });
  expect((await runDoctor({ resolveNs: () => Promise.reject(silent) })).of(`zone ${zoneId}`)).toMatchObject({
    verdict: 'cannot-tell',
    detail: 'Error: queryNs ETIMEOUT',
  });
});

test("fails if the hosted zone is missing or does not contain the environment's DNS names", async () => {
  const gone = 'Z0PROD789ABCDEFGHIJK';
  const { of } = await runDoctor({ changes: { publicZone: { id: gone, name: 'idp.example.org' } } });
  expect(of(`zone ${gone}`)).toMatchObject({
    verdict: 'fault',
    detail: 'the account has no public hosted zone with this id',
  });
  const outside = await runDoctor({ changes: { accountsName: 'accounts.other.example.org' } });
  expect(outside.of(`zone ${zoneId}`)?.detail).toBe(
    'is idp.example.org, which does not contain accounts.other.example.org',
  );
});

test('reports the SES sandbox only if the environment uses SES', async () => {
  stub.sandbox = true;
  expect((await runDoctor()).of('mail us-east-1')).toMatchObject({
    verdict: 'fault',
    remedy: expect.stringMatching(/^request production access in us-east-1: /),
  });
  const { findings } = await runDoctor({ changes: { mail: { via: 'sink' } } });
  expect(findings.length).toBeGreaterThan(0);
  expect(findings.filter(({ subject }) => subject.startsWith('mail'))).toEqual([]);
});

test('fails if a quota is below peak plus existing usage, and suggests the increase request', async () => {
  const subject = 'quota us-east-1: elastic addresses';
  expect((await runDoctor()).of(subject)?.detail).toBe('needs up to 1, other resources use 0, the quota is 5');
  const tags = [{ Key: 'picl-idp:environment', Value: 'prod' }];
  const own = new AllocateAddressCommand({
    Domain: 'vpc',
    TagSpecifications: [{ ResourceType: 'elastic-ip', Tags: tags }],
  });
  await ec2.send(own);
  for (let taken = 0; taken < 5; taken += 1) await ec2.send(new AllocateAddressCommand({ Domain: 'vpc' }));
  await ec2.send(new CreateVpcCommand({ CidrBlock: '10.99.0.0/16' }));
  stub.quotas['L-1216C47A'] = 11;
  const { of } = await runDoctor();
  expect(of(subject)).toMatchObject({
    verdict: 'fault',
    detail: 'needs up to 1, other resources use 5, the quota is 5',
    remedy:
      'aws service-quotas request-service-quota-increase --region us-east-1 --service-code ec2 ' +
      '--quota-code L-0263D0A3 --desired-value 6',
  });
  // Six instances with two vCPUs each. The default VPC and one other are outside the environment.
  expect(of('quota us-east-1: processors of standard machines')).toMatchObject({
    verdict: 'warning',
    detail: expect.stringMatching(/^needs at least \d and up to 12, other resources use 0, the quota is 11$/),
  });
  expect(of('quota us-east-1: VPCs')?.detail).toBe('needs up to 1, other resources use 2, the quota is 5');
});

test('reports a quota code that refers to a different quota', async () => {
  stub.names['L-F678F1CE'] = 'Subnets per VPC';
  expect((await runDoctor()).of('quota us-east-1: VPCs')).toMatchObject({
    verdict: 'cannot-tell',
    detail: 'Error: vpc L-F678F1CE is "Subnets per VPC", expected: VPCs',
  });
});

test('an AWS error makes one check inconclusive and the others still run', async () => {
  stub.quotas = {};
  const { of } = await runDoctor();
  expect(of('quota us-east-1: VPCs')).toEqual({
    subject: 'quota us-east-1: VPCs',
    verdict: 'cannot-tell',
    detail: 'AccessDeniedException: not for you',
  });
  expect(of('zones us-east-1')?.verdict).toBe('ok');
});

test.each([
  { whose: 'ours', qualifier: 'hnb659fds', ending: 'picl-idp-deploy --toolkit-stack-name CDKToolkit' },
  { whose: "another app's", qualifier: 'others', ending: 'picl-idp-deploy' },
])('the bootstrap command names CDKToolkit only if it has our qualifier: $whose', async ({ qualifier, ending }) => {
  const cloudFormation = new CloudFormationClient({ region: REGION });
  const ssm = new SSMClient({ region: REGION });
  const template = { Parameters: { Qualifier: { Type: 'String' } }, Resources: { Topic: { Type: 'AWS::SNS::Topic' } } };
  const Parameters = [{ ParameterKey: 'Qualifier', ParameterValue: qualifier }];
  const StackName = 'CDKToolkit';
  await cloudFormation.send(new CreateStackCommand({ StackName, TemplateBody: JSON.stringify(template), Parameters }));
  const put = { Name: '/cdk-bootstrap/hnb659fds/version', Type: 'String', Overwrite: true } as const;
  await ssm.send(new PutParameterCommand({ ...put, Value: '5' }));
  const outdated = (await runDoctor()).of('bootstrap us-east-1');
  await ssm.send(new PutParameterCommand({ ...put, Value: '23' }));
  await cloudFormation.send(new DeleteStackCommand({ StackName }));
  expect(outdated?.remedy?.split(':policy/')[1]).toBe(ending);
});

test('reports a missing, outdated or administrator-level bootstrap with the command to run', async () => {
  const remedy = expect.stringMatching(
    /^npx cdk bootstrap aws:\/\/333333333333\/us-east-1 --termination-protection --cloudformation-execution-policies \S+$/,
  );
  // Moto starts without AWS managed policies, so create one with the same name.
  const policyArn = await createPolicy(ADMIN_POLICY);
  await iam.send(new AttachRolePolicyCommand({ RoleName: ROLE, PolicyArn: policyArn }));
  const everything = (await runDoctor()).of('bootstrap us-east-1');
  await iam.send(new DetachRolePolicyCommand({ RoleName: ROLE, PolicyArn: policyArn }));
  const detail = 'the CloudFormation execution role has AdministratorAccess, expected a custom policy';
  expect(everything).toEqual({ subject: 'bootstrap us-east-1', verdict: 'fault', detail, remedy });
  const ssm = new SSMClient({ region: REGION });
  const put = { Name: '/cdk-bootstrap/hnb659fds/version', Type: 'String', Overwrite: true } as const;
  await ssm.send(new PutParameterCommand({ ...put, Value: '5' }));
  const early = (await runDoctor()).of('bootstrap us-east-1');
  await ssm.send(new PutParameterCommand({ ...put, Value: '23' }));
  expect(early).toMatchObject({ verdict: 'fault', detail: 'has version 5, the templates need 6 or later' });
  const west = writeAssembly(ACCOUNT, { 'prod-us-west-2-network': () => undefined });
  expect((await runDoctor({ assembly: west })).of('bootstrap us-west-2')).toMatchObject({
    verdict: 'fault',
    detail: 'the region is not bootstrapped',
  });
  west.remove();
});

test('reports a wrong AZ mapping and a wrong S3 prefix list', async () => {
  const odd = writeAssembly(ACCOUNT, {
    'prod-us-east-1-network': (stack) => {
      new CfnSecurityGroupEgress(stack, 'ToS3', {
        groupId: 'sg-1',
        ipProtocol: 'tcp',
        destinationPrefixListId: 'pl-0',
      });
    },
  });
  const zones = [{ name: 'us-east-1a', id: 'use1-az1', slot: 0 }];
  const regions = [{ ...primaryRegion(PROD), zones, ringNodes: [] }];
  const { of } = await runDoctor({ assembly: odd, changes: { regions } });
  odd.remove();
  expect(of('zones us-east-1')).toMatchObject({
    verdict: 'fault',
    detail: 'us-east-1a is use1-az6, but the templates use use1-az1',
    remedy: expect.stringContaining('us-east-1b use1-az1'),
  });
  expect(of('address list of S3 us-east-1')?.detail).toBe(
    `the templates use pl-0, but com.amazonaws.us-east-1.s3 is ${prefixListId}`,
  );
});

test('reports an instance type that an Availability Zone does not offer', async () => {
  const zones = [{ name: 'us-east-1e', id: 'use1-az3', slot: 0 }];
  const regions = [{ ...primaryRegion(PROD), zones, ringNodes: [] }];
  expect((await runDoctor({ changes: { regions } })).of('instance types us-east-1')).toMatchObject({
    verdict: 'fault',
    detail: 'm5.large is not offered in use1-az3',
  });
});

test.each([
  ["the environment's first zone", undefined, { name: 'us-east-1e', id: 'use1-az3', slot: 0 }],
  ["the zone of a release stack's subnet", 'use1-az3', { name: 'us-east-1b', id: 'use1-az1', slot: 0 }],
])('reports that %s offers no instance type for a bake', async (_, availabilityZoneId, zone) => {
  const baking = writeAssembly(ACCOUNT, {
    [`prod-${REGION}-all`]: (stack) => {
      buildAll(stack, prefixListId);
      const { attrSubnetId } = new CfnSubnet(stack, 'BakeSubnet', { vpcId: 'vpc-1', availabilityZoneId });
      new CfnInfrastructureConfiguration(stack, 'Bake', {
        name: 'a',
        instanceProfileName: 'a',
        subnetId: attrSubnetId,
      });
    },
  });
  const regions = [{ ...primaryRegion(PROD), zones: [zone], ringNodes: [] }];
  const { of } = await runDoctor({ assembly: baking, changes: { regions } });
  baking.remove();
  expect(of('instance types us-east-1')).toMatchObject({
    verdict: 'fault',
    detail: expect.stringContaining('a bake needs c7g.large or m7g.large, which use1-az3 does not offer'),
  });
});

test('runs no other check or fix in the wrong account', async () => {
  const { code, findings } = await runDoctor({ changes: { account: '210987654321' }, fix: true });
  expect(code).toBe(1);
  expect(findings).toEqual([
    {
      subject: 'credentials',
      verdict: 'fault',
      detail: 'credentials: got account 333333333333, expected account 210987654321',
      remedy: 'use credentials for account 210987654321, for example by setting AWS_PROFILE',
    },
  ]);
});

test('text output shows each failure with its fix', async () => {
  const network = writeAssembly(ACCOUNT, {
    'prod-us-west-2-logs': (stack) => void new CfnDomain(stack, 'Search', {}),
  });
  const { code, stdout, stderr } = await piclIdp(['doctor', 'prod', '--assembly', network.folder], {
    ...moto.environment,
    AWS_ENDPOINT_URL_SERVICE_QUOTAS: process.env['AWS_ENDPOINT_URL_SERVICE_QUOTAS'] ?? '',
  });
  network.remove();
  expect({ code, stderr }).toEqual({ code: 1, stderr: '' });
  expect(stdout).toContain(
    'FAULT        bootstrap us-west-2: the region is not bootstrapped\n' +
      '             -> npx cdk bootstrap aws://333333333333/us-west-2 --termination-protection ' +
      '--cloudformation-execution-policies arn:aws:iam::333333333333:policy/picl-idp-deploy\n',
  );
  expect(stdout).toMatch(/^ok {11}credentials: account 333333333333\n/);
  expect(stdout).toMatch(/\nprod: \d+ ok, \d+ failed, \d+ unknown, \d+ with a warning\n$/);
});
