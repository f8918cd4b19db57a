/** Installs the packed library in the app of `cdk init`, and uses the code of docs/aws/company-account.md. The tests run in order. */

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { boundaryRequirement } from '../../../cli/account-setup/boundary.ts';
import { DEPLOY_POLICY_CHARACTERS_MAX } from '../../../cli/account-setup/deploy-policy.ts';
import { git } from '../../../cli/project/git.ts';
import { asArray, readAssembly, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import manifest from '../../../package.json' with { type: 'json' };
import { sectionsOf } from '../../cli/review/support/review-text.ts';
import {
  asStatements,
  backupVerdict,
  deployVerdicts,
  refusedIn,
  secretReadVerdicts,
} from '../../support/role-access.ts';
import { temporaryFolder } from '../../support/stacks/checkout.ts';
import { cloneWorkingTree, commitAll, shellIn } from './support/adopter.ts';

jest.setTimeout(900_000);

const PAGE = readFileSync('docs/aws/company-account.md', 'utf8');
const blockOf = (language: string) => new RegExp(`\`\`\`${language}\\n(.*?)\`\`\``, 's').exec(PAGE)?.[1] ?? '';
const EXAMPLE = blockOf('ts');
const ACCOUNT = '444444444444';
const BOX = `{ ...prod, regions: [{ name: 'eu-west-1', zones: [{ name: 'eu-west-1a', id: 'euw1-az1' }] }],
  shape: { oneMachine: { instanceType: 't4g.small', volumeGiB: 10 } } }`;

const folder = temporaryFolder();
const project = join(folder.path, 'idp');
const APP = join(project, 'bin/idp.ts');
const run = shellIn(project, { AWS_EC2_METADATA_DISABLED: 'true', CDK_DISABLE_CLI_TELEMETRY: 'true' });
const piclIdp = (...args: readonly string[]) => run('npx', 'picl-idp', ...args);
const synthesized = () => readAssembly(join(project, 'cdk.out'));

async function synthesize(app: string): Promise<void> {
  writeFileSync(APP, app);
  rmSync(join(project, 'cdk.out'), { recursive: true, force: true });
  await run('npx', 'cdk', 'synth', '--quiet', '--no-notices', '--no-lookups');
}

/** The policy as a deploy leaves it in the account. */
async function generatedDeployPolicy() {
  await piclIdp('deploy-policy');
  const document = JSON.parse(readFileSync(join(project, 'docs/deploy-policy.json'), 'utf8'));
  const Statement = [...document.Statement, ...boundaryRequirement(ACCOUNT)];
  expect(JSON.stringify({ ...document, Statement }).length).toBeLessThanOrEqual(DEPLOY_POLICY_CHARACTERS_MAX);
  return asStatements(Statement);
}

beforeAll(async () => {
  const upstream = cloneWorkingTree(join(folder.path, 'upstream'));
  const tarball = await shellIn(upstream)('npm', 'pack', '--ignore-scripts=false', '--silent');
  const cdk = resolve('node_modules/aws-cdk/bin/cdk');
  await run(process.execPath, cdk, 'init', 'app', '--language', 'typescript', '--generate-only', '--no-notices');
  await run('npm', 'install', join(upstream, tarball.trim()), `aws-cdk-lib@${manifest.devDependencies['aws-cdk-lib']}`);
  git(project, 'init', '--initial-branch=main');
  writeFileSync(APP, EXAMPLE.replace('...company,', ''));
  await piclIdp('snapshots');
  commitAll(project);
});
afterAll(() => folder.remove());

test('the example synthesizes, and each region pages through its own topic', async () => {
  mkdirSync(join(project, 'regions'), { recursive: true });
  writeFileSync(join(project, 'regions/image-components.json'), blockOf('json'));
  await synthesize(EXAMPLE);
  const pagers = resourcesOf(synthesized(), 'AWS::CloudWatch::Alarm').flatMap(({ stack, resource }) =>
    asArray(resource.Properties?.['AlarmActions'])
      .slice(1)
      .map((arn) => `${stack.region} ${arn}`),
  );
  expect([...new Set(pagers)].sort()).toEqual(
    ['eu-central-1', 'eu-west-1', 'eu-west-3', 'us-east-1'].map(
      (name) => `${name} arn:aws:sns:${name}:${ACCOUNT}:pager`,
    ),
  );
});

test('the review names each change', async () => {
  const sections = sectionsOf(await piclIdp('review', 'HEAD'));
  const linesOf = (title: string) => sections[title]?.join('\n');
  for (const change of [
    'the permissions boundary of all roles also allows s3:GetObject on arn:aws:s3:::acme-agents/*',
    'has the managed policy arn:aws:iam::aws:policy/CloudWatchAgentServerPolicy',
    'role idp-operator',
  ])
    expect(linesOf('IAM permissions')).toContain(change);
  for (const change of [
    'Path none -> /workloads/',
    `Components gains ${ACCOUNT}:component/security-agent/7.2.0/1`,
    `AlarmActions gains ${ACCOUNT}:pager`,
    `OKActions gains ${ACCOUNT}:pager`,
    'AlarmDescription changes',
    'Tags.CostCenter none -> 4711',
  ])
    expect(linesOf('Also changed')).toContain(change);
});

test('the deploy can create and pass every role', async () => {
  const verdicts = deployVerdicts(synthesized(), await generatedDeployPolicy());
  expect(verdicts.length).toBeGreaterThan(150);
  expect(verdicts.filter((verdict) => !verdict.includes('/workloads/'))).toEqual([]);
  expect(refusedIn(verdicts)).toEqual([]);
});

test('instances can read their secrets', () => {
  const verdicts = secretReadVerdicts(stacksOf(synthesized(), 'prod'));
  expect(verdicts.length).toBeGreaterThan(50);
  expect(refusedIn(verdicts)).toEqual([]);
});

test('a box with that path can be deployed, and can write its backup', async () => {
  await synthesize(EXAMPLE.replace('environments: [prod]', `environments: [${BOX}]`));
  expect(refusedIn(deployVerdicts(synthesized(), await generatedDeployPolicy()))).toEqual([]);
  expect(backupVerdict(synthesized())).toBe('allowed');
});
