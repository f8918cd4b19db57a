/** Tests in moto that the setup, `doctor` and their advice leave a bootstrap alone unless it is ours. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CloudFormation } from '@aws-sdk/client-cloudformation';
import { IAM } from '@aws-sdk/client-iam';
import { SSM } from '@aws-sdk/client-ssm';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { bootstrapCommand } from '../../../cli/account-setup/bootstrap-command.ts';
import { readPolicy } from '../../../cli/account-setup/iam.ts';
import { applyDeployPolicy, readAccountSetup } from '../../../cli/account-setup/setup.ts';
import type { Context } from '../../../cli/deploy/context.ts';
import type { DeployedStack } from '../../../cli/deploy/deployed-stacks.ts';
import { requireTags } from '../../../cli/deploy/environment-stacks.ts';
import { openRecord } from '../../../cli/deploy/record.ts';
import { boundaryCheck } from '../../../cli/doctor/access-control.ts';
import { bootstrapCheck } from '../../../cli/doctor/bootstrap.ts';
import type { Check } from '../../../cli/doctor/finding.ts';
import type { AssembledStack } from '../../../cli/topology/assembly.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { stackWith } from '../../support/stack-with.ts';
import { temporaryFolder } from '../../support/stacks/checkout.ts';

const ACCOUNT = '333333333333';
const REGION = 'us-east-1';
const DEPLOY_POLICY = `arn:aws:iam::${ACCOUNT}:policy/picl-idp-deploy`;
const COMMAND = `npx cdk bootstrap aws://${ACCOUNT}/us-east-1 --termination-protection --cloudformation-execution-policies ${DEPLOY_POLICY}`;
const ROLE = {
  Type: 'AWS::IAM::Role',
  Properties: {
    AssumeRolePolicyDocument: { Statement: [{ Principal: { Service: 'ec2.amazonaws.com' } }] },
    PermissionsBoundary: `arn:aws:iam::${ACCOUNT}:policy/picl-idp-boundary`,
  },
};
const environment = { ...fixtureEnvironment('prod'), security: { permissionsBoundary: true } };
const repository = process.cwd();
let project: ReturnType<typeof temporaryFolder>;
let moto: Moto;

beforeAll(async () => {
  moto = await startMoto({ accountId: ACCOUNT });
  Object.assign(process.env, moto.environment);
  // Moto has no policy simulator.
  jest.spyOn(IAM.prototype, 'simulatePrincipalPolicy').mockImplementation(async () => ({ EvaluationResults: [] }));
}, MOTO_START_TIMEOUT_MS);
beforeEach(() => {
  project = temporaryFolder();
  process.chdir(project.path);
  configure('acme');
});
afterEach(async () => {
  process.chdir(repository);
  project.remove();
  await fetch(`${moto.url}/moto-api/reset`, { method: 'POST' });
});
afterAll(() => moto?.stop());

function configure(qualifier: string, settings: object = { toolkitStackName: 'picl-idp-bootstrap' }): void {
  const context = { '@aws-cdk/core:bootstrapQualifier': qualifier };
  writeFileSync(join(project.path, 'cdk.json'), JSON.stringify({ ...settings, context }));
}

const roleName = (qualifier: string, region = REGION) => `cdk-${qualifier}-cfn-exec-role-${ACCOUNT}-${region}`;

function stacksFor(qualifier: string, regions = [REGION]): readonly AssembledStack[] {
  const bootstrap = { versionMin: 6, versionParameter: `/cdk-bootstrap/${qualifier}/version` };
  return regions.map((region) => {
    const executionRoleArn = `arn:aws:iam::${ACCOUNT}:role/${roleName(qualifier, region)}`;
    return stackWith(`prod-${region}-services`, { Role: ROLE }, { bootstrap, executionRoleArn });
  });
}

interface Bootstrap {
  /** `null` stands for resources that were created without CloudFormation. */
  readonly stackName?: string | null;
  readonly qualifier?: string;
  readonly version?: number;
  readonly parameters?: Record<string, string>;
  /** `null` omits the execution role. */
  readonly policy?: { readonly name: string; readonly grant: object } | null;
}

async function addBootstrap(bootstrap: Bootstrap = {}): Promise<void> {
  const { stackName = 'CDKToolkit', qualifier = 'acme', version = 30, parameters } = bootstrap;
  const { policy = { name: 'AdministratorAccess', grant: { Action: '*' } } } = bootstrap;
  const values = Object.entries({ Qualifier: qualifier, CloudFormationExecutionPolicies: '', ...parameters });
  const Parameters = Object.fromEntries(values.map(([key, Default]) => [key, { Type: 'String', Default }]));
  const TemplateBody = JSON.stringify({ Parameters, Resources: {} });
  if (stackName !== null)
    await new CloudFormation({ region: REGION }).createStack({ StackName: stackName, TemplateBody });
  const Name = `/cdk-bootstrap/${qualifier}/version`;
  await new SSM({ region: REGION }).putParameter({ Name, Type: 'String', Value: String(version) });
  if (policy === null) return;
  const iam = new IAM({ region: REGION });
  const Statement = [{ Effect: 'Allow', Resource: '*', ...policy.grant }];
  const PolicyDocument = JSON.stringify({ Version: '2012-10-17', Statement });
  const { Policy } = await iam.createPolicy({ PolicyName: policy.name, PolicyDocument });
  await iam.createRole({ RoleName: roleName(qualifier), AssumeRolePolicyDocument: '{}' });
  await iam.attachRolePolicy({ RoleName: roleName(qualifier), PolicyArn: Policy?.Arn });
}

const read = (stacks = stacksFor('acme')) => readAccountSetup(stacks, stacks);
const diagnose = (check: Check, stacks = stacksFor('acme')) =>
  check.run({ environment, stacks, fix: true, resolveNs: async () => [] });

describe('a shared bootstrap', () => {
  test.each(['CDKToolkit', 'StackSet-cdk-1a2b', null])('in the stack %s is used as it is', async (stackName) => {
    await addBootstrap({ stackName });
    const detail = expect.stringMatching(/is shared.*AdministratorAccess.*boundary.*secrets.*other apps' stacks/);
    expect(await read()).toMatchObject({
      policy: 'current',
      boundary: 'missing',
      bootstraps: [],
      bootstrapObstacles: [],
      bootstrapWarnings: [detail],
    });
    expect(await diagnose(bootstrapCheck)).toMatchObject([
      { verdict: 'warning', detail, remedy: expect.stringMatching(/^see /) },
    ]);
    expect(await diagnose(boundaryCheck)).toMatchObject([
      { remedy: expect.stringMatching(/^unless the CDK bootstrap is shared/) },
    ]);
  });

  test('has its policies and trusted accounts named in the warning', async () => {
    const parameters = { TrustedAccounts: '444444444444' };
    await addBootstrap({ parameters, policy: { name: 'builders', grant: { NotAction: 'organizations:*' } } });
    expect((await read()).bootstrapWarnings).toEqual([
      expect.stringMatching(/runs with builders.*accounts 444444444444/),
    ]);
  });

  test.each<[string, Bootstrap]>([
    ['has version 5, the templates need 6', { version: 5 }],
    ['its bucket is acme-assets', { parameters: { FileAssetsBucketName: 'acme-assets' } }],
    ['it has no role cdk-acme-cfn-exec-role', { policy: null }],
  ])('is refused instead of repaired: %s', async (reason, bootstrap) => {
    await addBootstrap(bootstrap);
    const detail = expect.stringContaining(reason);
    expect(await read()).toMatchObject({ policy: 'current', bootstraps: [], bootstrapObstacles: [detail] });
    expect(await diagnose(bootstrapCheck)).toMatchObject([
      { verdict: 'fault', detail, remedy: expect.stringMatching(/^ask its owner\. Only before the first deploy/) },
    ]);
  });

  test('is not confused with a failed attempt to create ours under its qualifier', async () => {
    const stack = { StackName: 'picl-idp-bootstrap', TemplateBody: '{"Resources":{}}', ChangeSetName: 'first' };
    await new CloudFormation({ region: REGION }).createChangeSet({ ...stack, ChangeSetType: 'CREATE' });
    await addBootstrap();
    expect(await read()).toMatchObject({ bootstraps: [], bootstrapObstacles: [] });
  });

  test('that has the deploy policy still gets its updates, but no boundary requirement', async () => {
    await addBootstrap({ policy: { name: 'picl-idp-deploy', grant: { Sid: 'Old', Action: 'iam:CreateRole' } } });
    await applyDeployPolicy(await read());
    const sids = (await readPolicy(DEPLOY_POLICY))?.map(({ Sid }) => Sid);
    expect(sids).toContain('PassThem');
    expect(sids).not.toContain('RequireBoundary');
  });

  test('is not extended to another region', async () => {
    await addBootstrap();
    expect(await read(stacksFor('acme', [REGION, 'us-west-2']))).toMatchObject({
      bootstraps: [],
      bootstrapObstacles: [expect.stringContaining('have the owner of that qualifier bootstrap us-west-2')],
    });
  });

  test('whose bucket is gone is left to its owner', async () => {
    await addBootstrap();
    const record = await openRecord({ environment, assertLockHeld: async () => {} } as unknown as Context, []);
    await expect(record.update({})).rejects.toThrow(/cdk-acme-assets-.*If the bootstrap is shared, ask its owner/);
  });

  test("does not make another app's stack look like ours without its tags", () => {
    const Parameters = { BootstrapVersion: { Type: 'String', Default: '/cdk-bootstrap/acme/version' } };
    const described = (Description: string) => {
      const template = { Description, Parameters, Resources: {} };
      return {
        ...stackWith('prod-us-east-1-edge', {}),
        template,
        status: 'CREATE_COMPLETE',
      } as unknown as DeployedStack;
    };
    const sources = [described('Public DNS')];
    expect(() => requireTags({ untagged: [described('Payroll, which signs in with picl-idp')] }, sources)).toThrow(
      'belongs to another app',
    );
    expect(() => requireTags({ untagged: sources }, sources)).toThrow('has lost its tags');
  });

  test('still recognizes our stack without its tags and without sources, by the tag in its template', () => {
    const Parameters = { BootstrapVersion: { Type: 'String', Default: '/cdk-bootstrap/acme/version' } };
    const Tags = [{ Key: 'picl-idp:environment', Value: 'prod' }];
    const Resources = { Volume: { Type: 'AWS::EC2::Volume', Properties: { Tags } } };
    const stack = {
      ...stackWith('prod-us-east-1-data', {}),
      template: { Parameters, Resources },
      status: 'CREATE_COMPLETE',
    };
    expect(() => requireTags({ untagged: [stack as unknown as DeployedStack] }, [])).toThrow('has lost its tags');
  });
});

describe('our bootstrap', () => {
  test("is not created under the CDK's default qualifier", async () => {
    configure('hnb659fds');
    expect(await read(stacksFor('hnb659fds'))).toMatchObject({
      policy: 'current',
      bootstraps: [],
      bootstrapObstacles: [expect.stringContaining('no bootstrap with the qualifier hnb659fds')],
    });
  });

  test('is created under an unused qualifier with a warning, and is then ours by its name', async () => {
    const bootstraps = [{ command: COMMAND }];
    const bootstrapWarnings = [expect.stringContaining('takes the qualifier acme')];
    expect(await read()).toMatchObject({ bootstraps, bootstrapWarnings });
    await addBootstrap({ stackName: 'picl-idp-bootstrap' });
    expect(await read()).toMatchObject({ bootstraps, bootstrapWarnings: [] });
  });

  test('is ours by its qualifier, in a stack of any name', async () => {
    configure('piclidp');
    await addBootstrap({ stackName: 'Identity', qualifier: 'piclidp' });
    expect((await read(stacksFor('piclidp'))).bootstraps).toMatchObject([
      { command: `${COMMAND} --toolkit-stack-name Identity` },
    ]);
  });

  test('keeps its qualifier', async () => {
    await addBootstrap({ stackName: 'picl-idp-bootstrap', qualifier: 'piclidp' });
    expect(await read()).toMatchObject({
      bootstraps: [],
      bootstrapObstacles: [expect.stringContaining('picl-idp-bootstrap has the qualifier piclidp')],
    });
  });

  test("is not created for stacks whose synthesizer ignores cdk.json's qualifier", async () => {
    configure('piclidp');
    expect(await read(stacksFor('acme'))).toMatchObject({
      bootstraps: [],
      bootstrapObstacles: [expect.stringContaining("this project's qualifier is piclidp")],
    });
  });

  test.each([{}, { toolkitStackName: 'CDKToolkit' }])(
    'is named in its command if cdk.json has %j',
    async (settings) => {
      configure('piclidp', settings);
      await addBootstrap();
      expect((await read(stacksFor('piclidp'))).bootstraps).toMatchObject([
        { command: `${COMMAND} --toolkit-stack-name picl-idp-bootstrap` },
      ]);
    },
  );

  test("takes neither the stack, the qualifier nor the bucket of a dependent project's own", async () => {
    configure('acme', { toolkitStackName: 'CDKToolkit', toolkitBucket: { bucketName: 'acme-assets' } });
    writeFileSync('package.json', JSON.stringify({ dependencies: { 'picl-idp': '*' } }));
    await addBootstrap();
    const options = `--toolkit-stack-name picl-idp-bootstrap --qualifier piclidp --bootstrap-bucket-name cdk-piclidp-assets-${ACCOUNT}-us-east-1`;
    expect(await read(stacksFor('piclidp'))).toMatchObject({
      bootstraps: [{ command: `${COMMAND} ${options}` }],
      bootstrapWarnings: [],
    });
  });

  test("has its command commented out in a review if the qualifier may be another app's", () => {
    expect(bootstrapCommand({ account: ACCOUNT, region: REGION })).toBe(
      `# only if no other CDK app uses the qualifier acme: ${COMMAND}`,
    );
  });
});
