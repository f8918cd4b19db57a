/** Runs `picl-idp doctor` against moto. Every test starts with a new account, so the tests can run in any order. */

import { CloudFormation } from '@aws-sdk/client-cloudformation';
import { EC2 } from '@aws-sdk/client-ec2';
import { IAM } from '@aws-sdk/client-iam';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { CfnSecurityGroupEgress, CfnSubnet } from 'aws-cdk-lib/aws-ec2';
import { CfnInfrastructureConfiguration } from 'aws-cdk-lib/aws-imagebuilder';
import { CfnDomain } from 'aws-cdk-lib/aws-opensearchservice';
import { examine } from '../../../cli/doctor/examine.ts';
import type { Finding } from '../../../cli/doctor/finding.ts';
import { primaryRegion } from '../../../regions/derived.ts';
import { type Environment, withKind } from '../../../regions/schema.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { type Build, type TestAssembly, writeAssembly } from '../../support/cli/assembly.ts';
import { captureCommand, piclIdp } from '../../support/cli/picl-idp.ts';
import { DEV, PROD } from '../../support/construct-stack.ts';
import {
  ACCOUNT,
  addCheckedResources,
  attachExecutionPolicy,
  type EmulatedAccount,
  QUOTA_CODES,
  REGION,
  resetAccount,
  setBootstrapVersion,
} from './emulated-account.ts';

let moto: Moto;
// These are replaced before each test.
let cleanup: AsyncDisposableStack;
let account: EmulatedAccount;
let defaultAssembly: TestAssembly;

beforeAll(async () => {
  moto = await startMoto({ accountId: ACCOUNT });
}, MOTO_START_TIMEOUT_MS);
afterAll(() => moto.stop());
beforeEach(async () => {
  cleanup = new AsyncDisposableStack();
  account = await resetAccount(moto, cleanup);
  defaultAssembly = synthesize({
    [`prod-${REGION}-all`]: (stack) => addCheckedResources(stack, account.s3PrefixListId),
  });
});
afterEach(() => cleanup.disposeAsync());

/** Writes a cloud assembly that is removed after the test. */
function synthesize(stacks: Readonly<Record<string, Build>>): TestAssembly {
  const assembly = writeAssembly(ACCOUNT, stacks);
  cleanup.defer(assembly.remove);
  return assembly;
}

/** Returns one region without Cassandra, which has a single Availability Zone. */
function regionsWithZone(name: string, id: string): Environment['regions'] {
  return [{ ...primaryRegion(PROD), zones: [{ name, id, slot: 0 }], ringNodes: [] }];
}

/** Returns an environment whose Availability Zone and hosted zone match moto's. */
function environmentWith(changes: Partial<Environment> = {}): Environment {
  const regions = regionsWithZone('us-east-1b', 'use1-az1');
  const publicZone = { id: account.zoneId, name: 'idp.example.org' };
  return withKind({ ...PROD, regions, publicZone, shape: DEV.shape, security: undefined, ...changes });
}

/** Resolves to the hosted zone's name servers, in another case and order, which must not matter. */
async function resolveToHostedZone(): Promise<readonly string[]> {
  return account.nameServers.map((name) => name.toUpperCase()).reverse();
}

function failingResolver(code: string): () => Promise<never> {
  const error = Object.assign(new Error(`queryNs ${code}`), { code });
  return () => Promise.reject(error);
}

interface RunOptions {
  readonly changes?: Partial<Environment>;
  readonly assembly?: TestAssembly;
  readonly fix?: boolean;
  readonly resolveNs?: (name: string) => Promise<readonly string[]>;
}

async function runDoctor(options: RunOptions = {}) {
  const { changes, assembly = defaultAssembly, fix = false, resolveNs = resolveToHostedZone } = options;
  const { code, stdout } = await captureCommand((output) =>
    examine(
      environmentWith(changes),
      { assembly: assembly.folder, fix, json: true },
      { output, resolveNs, resolveCaa: async () => [] },
    ),
  );
  const { faults, findings }: { faults: number; findings: readonly Finding[] } = JSON.parse(stdout);
  const findingFor = (subject: string) => findings.find((finding) => finding.subject === subject);
  return { code, faults, findings, findingFor };
}

/** Runs doctor, and returns its finding about one subject. */
async function diagnose(subject: string, options?: RunOptions): Promise<Finding | undefined> {
  const { findingFor } = await runDoctor(options);
  return findingFor(subject);
}

async function countServiceLinkedRoles(): Promise<number | undefined> {
  const { Roles } = await new IAM({ region: REGION }).listRoles({ PathPrefix: '/aws-service-role/' });
  return Roles?.length;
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
    [`zone ${account.zoneId}`, 'ok'],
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
  for (const { verdict, remedy } of findings) {
    if (verdict === 'fault' || verdict === 'warning') expect(remedy).toBeDefined();
    else expect(remedy).toBeUndefined();
  }
});

test('--fix creates only the service-linked roles and is idempotent', async () => {
  expect(await countServiceLinkedRoles()).toBe(0);
  const subject = 'service-linked role of opensearchservice.amazonaws.com';
  const missing = await diagnose(subject);
  expect(missing?.remedy).toBe('run npx picl-idp doctor prod --fix to create it');
  expect(await diagnose(subject, { fix: true })).toMatchObject({
    verdict: 'ok',
    detail: expect.stringMatching(/, just created$/),
  });
  expect(await countServiceLinkedRoles()).toBe(3);
  const existing = await diagnose(subject, { fix: true });
  expect(existing?.detail).not.toContain('just created');
  expect(await countServiceLinkedRoles()).toBe(3);
});

test('reports a missing or wrong DNS delegation with the name servers to set', async () => {
  const subject = `zone ${account.zoneId}`;
  const sorted = account.nameServers.toSorted().join(', ');
  const remedy = `at the parent zone or the registrar of idp.example.org, set NS records to ${sorted}`;
  expect(await diagnose(subject, { resolveNs: failingResolver('ENOTFOUND') })).toEqual({
    subject,
    verdict: 'fault',
    detail: `idp.example.org is delegated to no name servers, expected ${sorted}`,
    remedy,
  });
  const delegatedElsewhere = await diagnose(subject, { resolveNs: async () => ['ns1.other.example.'] });
  expect(delegatedElsewhere).toMatchObject({ verdict: 'fault', remedy });
  expect(await diagnose(subject, { resolveNs: failingResolver('ETIMEOUT') })).toMatchObject({
    verdict: 'cannot-tell',
    detail: 'Error: queryNs ETIMEOUT',
  });
});

test("fails if the hosted zone is missing or does not contain the environment's DNS names", async () => {
  const publicZone = { id: 'Z0PROD789ABCDEFGHIJK', name: 'idp.example.org' };
  expect(await diagnose(`zone ${publicZone.id}`, { changes: { publicZone } })).toMatchObject({
    verdict: 'fault',
    detail: 'the account has no public hosted zone with this id',
  });
  const outside = await diagnose(`zone ${account.zoneId}`, { changes: { accountsName: 'accounts.other.example.org' } });
  expect(outside?.detail).toBe('is idp.example.org, which does not contain accounts.other.example.org');
});

test('reports the SES sandbox only if the environment uses SES', async () => {
  account.stub.isSesSandbox = true;
  expect(await diagnose('mail us-east-1')).toMatchObject({
    verdict: 'fault',
    remedy: expect.stringMatching(/^request production access in us-east-1: /),
  });
  const { findings } = await runDoctor({ changes: { mail: { via: 'sink' } } });
  expect(findings.length).toBeGreaterThan(0);
  expect(findings.filter(({ subject }) => subject.startsWith('mail'))).toEqual([]);
});

test('fails if a quota is below peak plus existing usage, and suggests the increase request', async () => {
  const subject = 'quota us-east-1: elastic addresses';
  const unused = await diagnose(subject);
  expect(unused?.detail).toBe('needs up to 1, other resources use 0, the quota is 5');

  const ec2 = new EC2({ region: REGION });
  // The environment's own address does not count as another resource.
  const Tags = [{ Key: 'picl-idp:environment', Value: 'prod' }];
  await ec2.allocateAddress({ Domain: 'vpc', TagSpecifications: [{ ResourceType: 'elastic-ip', Tags }] });
  for (let taken = 0; taken < 5; taken += 1) await ec2.allocateAddress({ Domain: 'vpc' });
  await ec2.createVpc({ CidrBlock: '10.99.0.0/16' });
  account.stub.quotaValues.set(QUOTA_CODES.vcpus, 11);
  const { findingFor } = await runDoctor();
  expect(findingFor(subject)).toMatchObject({
    verdict: 'fault',
    detail: 'needs up to 1, other resources use 5, the quota is 5',
    remedy:
      'aws service-quotas request-service-quota-increase --region us-east-1 --service-code ec2 ' +
      '--quota-code L-0263D0A3 --desired-value 6',
  });
  // Six instances with two vCPUs each. The default VPC and one other are outside the environment.
  expect(findingFor('quota us-east-1: processors of standard machines')).toMatchObject({
    verdict: 'warning',
    detail: expect.stringMatching(/^needs at least \d and up to 12, other resources use 0, the quota is 11$/),
  });
  expect(findingFor('quota us-east-1: VPCs')?.detail).toBe('needs up to 1, other resources use 2, the quota is 5');
});

test('reports a quota code that refers to a different quota', async () => {
  account.stub.quotaNames.set(QUOTA_CODES.vpcs, 'Subnets per VPC');
  expect(await diagnose('quota us-east-1: VPCs')).toMatchObject({
    verdict: 'cannot-tell',
    detail: 'Error: vpc L-F678F1CE is "Subnets per VPC", expected: VPCs',
  });
});

test('an AWS error makes one check inconclusive and the others still run', async () => {
  account.stub.quotaValues.clear();
  const { findingFor } = await runDoctor();
  expect(findingFor('quota us-east-1: VPCs')).toEqual({
    subject: 'quota us-east-1: VPCs',
    verdict: 'cannot-tell',
    detail: 'AccessDeniedException: not for you',
  });
  expect(findingFor('zones us-east-1')?.verdict).toBe('ok');
});

test.each([
  { whose: 'ours', qualifier: 'piclidp', ending: 'picl-idp-deploy --toolkit-stack-name CDKToolkit' },
  { whose: "another app's", qualifier: 'others', ending: 'picl-idp-deploy' },
])('the bootstrap command names CDKToolkit only if it has our qualifier: $whose', async ({ qualifier, ending }) => {
  const cloudFormation = new CloudFormation({ region: REGION });
  const template = { Parameters: { Qualifier: { Type: 'String' } }, Resources: { Topic: { Type: 'AWS::SNS::Topic' } } };
  const Parameters = [{ ParameterKey: 'Qualifier', ParameterValue: qualifier }];
  await cloudFormation.createStack({ StackName: 'CDKToolkit', TemplateBody: JSON.stringify(template), Parameters });
  await setBootstrapVersion(5);
  const outdated = await diagnose('bootstrap us-east-1');
  const afterPolicyPrefix = outdated?.remedy?.split(':policy/')[1];
  expect(afterPolicyPrefix).toBe(ending);
});

test('reports an administrator-level bootstrap with the command to run', async () => {
  const remedy = expect.stringMatching(
    /^npx cdk bootstrap aws:\/\/333333333333\/us-east-1 --termination-protection --cloudformation-execution-policies \S+$/,
  );
  // Moto starts without AWS managed policies, so create one with the same name.
  await attachExecutionPolicy('AdministratorAccess');
  const subject = 'bootstrap us-east-1';
  const detail = 'the CloudFormation execution role has AdministratorAccess, expected a custom policy';
  expect(await diagnose(subject)).toEqual({ subject, verdict: 'fault', detail, remedy });
});

test('reports an outdated bootstrap', async () => {
  await setBootstrapVersion(5);
  expect(await diagnose('bootstrap us-east-1')).toMatchObject({
    verdict: 'fault',
    detail: 'it has version 5, the templates need 6 or later',
  });
});

test('reports a region that is not bootstrapped', async () => {
  const assembly = synthesize({ 'prod-us-west-2-network': () => undefined });
  expect(await diagnose('bootstrap us-west-2', { assembly })).toMatchObject({
    verdict: 'fault',
    detail: 'the region is not bootstrapped',
  });
});

test('reports a wrong AZ mapping and a wrong S3 prefix list', async () => {
  const assembly = synthesize({
    'prod-us-east-1-network': (stack) => {
      new CfnSecurityGroupEgress(stack, 'ToS3', {
        groupId: 'sg-1',
        ipProtocol: 'tcp',
        destinationPrefixListId: 'pl-0',
      });
    },
  });
  const regions = regionsWithZone('us-east-1a', 'use1-az1');
  const { findingFor } = await runDoctor({ assembly, changes: { regions } });
  expect(findingFor('zones us-east-1')).toMatchObject({
    verdict: 'fault',
    detail: 'us-east-1a is use1-az6, but the templates use use1-az1',
    remedy: expect.stringContaining('us-east-1b use1-az1'),
  });
  expect(findingFor('address list of S3 us-east-1')?.detail).toBe(
    `the templates use pl-0, but com.amazonaws.us-east-1.s3 is ${account.s3PrefixListId}`,
  );
});

test('reports an instance type that an Availability Zone does not offer', async () => {
  const regions = regionsWithZone('us-east-1e', 'use1-az3');
  expect(await diagnose('instance types us-east-1', { changes: { regions } })).toMatchObject({
    verdict: 'fault',
    detail: 'm5.large is not offered in use1-az3',
  });
});

test.each([
  { zone: "the environment's first zone", subnetZoneId: undefined, regions: regionsWithZone('us-east-1e', 'use1-az3') },
  {
    zone: "the zone of a release stack's subnet",
    subnetZoneId: 'use1-az3',
    regions: regionsWithZone('us-east-1b', 'use1-az1'),
  },
])('reports that $zone offers no instance type for a bake', async ({ subnetZoneId, regions }) => {
  const assembly = synthesize({
    [`prod-${REGION}-all`]: (stack) => {
      addCheckedResources(stack, account.s3PrefixListId);
      const { attrSubnetId } = new CfnSubnet(stack, 'BakeSubnet', { vpcId: 'vpc-1', availabilityZoneId: subnetZoneId });
      new CfnInfrastructureConfiguration(stack, 'Bake', {
        name: 'a',
        instanceProfileName: 'a',
        subnetId: attrSubnetId,
      });
    },
  });
  expect(await diagnose('instance types us-east-1', { assembly, changes: { regions } })).toMatchObject({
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
  const assembly = synthesize({
    'prod-us-west-2-logs': (stack) => {
      new CfnDomain(stack, 'Search', {});
    },
  });
  const { code, stdout, stderr } = await piclIdp(
    ['doctor', 'prod', '--assembly', assembly.folder],
    account.awsVariables,
  );
  expect({ code, stderr }).toEqual({ code: 1, stderr: '' });
  expect(stdout).toContain(
    'FAULT        bootstrap us-west-2: the region is not bootstrapped\n' +
      '             -> npx cdk bootstrap aws://333333333333/us-west-2 --termination-protection ' +
      '--cloudformation-execution-policies arn:aws:iam::333333333333:policy/picl-idp-deploy\n',
  );
  expect(stdout).toMatch(/^ok {11}credentials: account 333333333333\n/);
  expect(stdout).toMatch(/\nprod: \d+ ok, \d+ failed, \d+ unknown, \d+ with a warning\n$/);
});
