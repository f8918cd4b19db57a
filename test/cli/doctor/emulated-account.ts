/** Sets up the emulated AWS account, and the resources of the templates, that `doctor.system.test.ts` examines. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { EC2 } from '@aws-sdk/client-ec2';
import { IAM } from '@aws-sdk/client-iam';
import { Route53 } from '@aws-sdk/client-route-53';
import { SSM } from '@aws-sdk/client-ssm';
import type { Stack } from 'aws-cdk-lib';
import { CfnAutoScalingGroup } from 'aws-cdk-lib/aws-autoscaling';
import { CfnEIP, CfnLaunchTemplate, CfnSecurityGroupEgress, CfnSubnet, CfnVPC } from 'aws-cdk-lib/aws-ec2';
import { CfnImageRecipe } from 'aws-cdk-lib/aws-imagebuilder';
import { CfnDomain } from 'aws-cdk-lib/aws-opensearchservice';
import type { Moto } from '../../../tools/moto/moto.ts';

export const ACCOUNT = '333333333333';
export const REGION = 'us-east-1';
export const QUOTA_CODES = { vcpus: 'L-1216C47A', elasticIps: 'L-0263D0A3', vpcs: 'L-F678F1CE' } as const;

const EXECUTION_ROLE = `cdk-piclidp-cfn-exec-role-${ACCOUNT}-${REGION}`;
/** Neither of these exists in the account. */
const PARENT_IMAGE_PARAMETER = '/aws/service/canonical/ubuntu/server/24.04/stable/20260101/arm64/hvm/ebs-gp3/ami-id';
const MISSING_IMAGE_ID = 'ami-0000000000000ae01';

/** What the stub responds. A test may change it. */
interface StubState {
  isSesSandbox: boolean;
  /** By quota code. A request for any other code is denied. */
  readonly quotaValues: Map<string, number>;
  readonly quotaNames: Map<string, string>;
}

export interface EmulatedAccount {
  /** The variables that point the AWS SDK at moto and the stub. They are also set in this process. */
  readonly awsVariables: Readonly<Record<string, string>>;
  readonly stub: StubState;
  readonly zoneId: string;
  readonly nameServers: readonly string[];
  readonly s3PrefixListId: string;
}

/** Erases everything in moto, then bootstraps the account and creates a hosted zone for idp.example.org. */
export async function resetAccount(moto: Moto, cleanup: AsyncDisposableStack): Promise<EmulatedAccount> {
  await fetch(`${moto.url}/moto-api/reset`, { method: 'POST' });
  const stub = defaultStubState();
  const stubUrl = await startStub(stub, cleanup);
  const awsVariables = {
    ...moto.environment,
    AWS_ENDPOINT_URL_SESV2: stubUrl,
    AWS_ENDPOINT_URL_SERVICE_QUOTAS: stubUrl,
  };
  Object.assign(process.env, awsVariables);
  await bootstrap();
  const { zoneId, nameServers } = await createHostedZone();
  return { awsVariables, stub, zoneId, nameServers, s3PrefixListId: await findS3PrefixListId() };
}

async function bootstrap(): Promise<void> {
  await setBootstrapVersion(23);
  const trustPolicy = JSON.stringify({ Version: '2012-10-17', Statement: [] });
  await new IAM({ region: REGION }).createRole({ RoleName: EXECUTION_ROLE, AssumeRolePolicyDocument: trustPolicy });
  await attachExecutionPolicy('picl-idp-deploy');
}

export async function setBootstrapVersion(version: number): Promise<void> {
  const Name = '/cdk-bootstrap/piclidp/version';
  await new SSM({ region: REGION }).putParameter({ Name, Type: 'String', Value: String(version), Overwrite: true });
}

/** Creates a policy, and attaches it to the CloudFormation execution role. */
export async function attachExecutionPolicy(name: string): Promise<void> {
  const iam = new IAM({ region: REGION });
  const document = { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action: 'ec2:*', Resource: '*' }] };
  const { Policy } = await iam.createPolicy({ PolicyName: name, PolicyDocument: JSON.stringify(document) });
  await iam.attachRolePolicy({ RoleName: EXECUTION_ROLE, PolicyArn: Policy?.Arn });
}

async function createHostedZone() {
  const route53 = new Route53({ region: REGION });
  const zone = await route53.createHostedZone({ Name: 'idp.example.org', CallerReference: 'one' });
  return {
    zoneId: zone.HostedZone?.Id?.replace('/hostedzone/', '') ?? '',
    nameServers: zone.DelegationSet?.NameServers ?? [],
  };
}

async function findS3PrefixListId(): Promise<string> {
  const Filters = [{ Name: 'prefix-list-name', Values: [`com.amazonaws.${REGION}.s3`] }];
  const { PrefixLists } = await new EC2({ region: REGION }).describeManagedPrefixLists({ Filters });
  return PrefixLists?.[0]?.PrefixListId ?? '';
}

function defaultStubState(): StubState {
  return {
    isSesSandbox: false,
    quotaValues: new Map([
      [QUOTA_CODES.vcpus, 64],
      [QUOTA_CODES.elasticIps, 5],
      [QUOTA_CODES.vpcs, 5],
    ]),
    quotaNames: new Map([
      [QUOTA_CODES.vcpus, 'Running On-Demand Standard (A, C, D, H, I, M, R, T, Z) instances'],
      [QUOTA_CODES.elasticIps, 'EC2-VPC Elastic IPs'],
      [QUOTA_CODES.vpcs, 'VPCs per Region'],
    ]),
  };
}

/**
 * Moto lacks SES v2 GetAccount and most service quotas, so this stub implements both from the AWS API reference.
 * @returns its URL.
 */
async function startStub(state: StubState, cleanup: AsyncDisposableStack): Promise<string> {
  const server = createServer(async (request, response) => {
    const requestBody = await text(request);
    const isGetAccount = request.url === '/v2/email/account';
    const { status, body } = isGetAccount ? getSesAccount(state) : getServiceQuota(state, JSON.parse(requestBody));
    response.writeHead(status, { 'content-type': 'application/x-amz-json-1.1' });
    response.end(JSON.stringify(body));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanup.use(server);
  const { port } = server.address() as AddressInfo;
  return `http://127.0.0.1:${port}`;
}

function getSesAccount({ isSesSandbox }: StubState) {
  const SendQuota = { Max24HourSend: 50_000, MaxSendRate: 14, SentLast24Hours: 0 };
  return { status: 200, body: { ProductionAccessEnabled: !isSesSandbox, SendingEnabled: true, SendQuota } };
}

function getServiceQuota({ quotaValues, quotaNames }: StubState, { QuotaCode }: { readonly QuotaCode: string }) {
  const Value = quotaValues.get(QuotaCode);
  if (Value === undefined) return { status: 400, body: { __type: 'AccessDeniedException', Message: 'not for you' } };
  return { status: 200, body: { Quota: { QuotaCode, QuotaName: quotaNames.get(QuotaCode), Value } } };
}

/** Adds one resource of each type that doctor checks. */
export function addCheckedResources(stack: Stack, destinationPrefixListId: string): void {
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
      imageId: MISSING_IMAGE_ID,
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
  new CfnImageRecipe(stack, 'Recipe', {
    name: 'service',
    version: '1.0.0',
    parentImage: `ssm:${PARENT_IMAGE_PARAMETER}`,
  });
}
