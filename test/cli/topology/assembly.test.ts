/** Tests reading a synthesized cloud assembly. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Stack, Stage, Tags } from 'aws-cdk-lib';
import { CfnSubnet, CfnVPC } from 'aws-cdk-lib/aws-ec2';
import {
  type AssembledStack,
  readAssembly,
  readWholeAssembly,
  referredId,
  resourcesOf,
  stacksOf,
  tagOf,
} from '../../../cli/topology/assembly.ts';
import { type TestAssembly, writeAssembly } from '../../support/cli/assembly.ts';
import { tempDir } from '../../support/temp-dir.ts';

let assembly: TestAssembly;
let stacks: readonly AssembledStack[];

beforeAll(() => {
  assembly = writeAssembly('333333333333', {
    'prod-us-west-2-network': (stack) => {
      const vpc = new CfnVPC(stack, 'Vpc', { cidrBlock: '10.21.0.0/16' });
      Tags.of(vpc).add('Name', 'prod');
      new CfnSubnet(stack, 'Subnet', { vpcId: vpc.ref, cidrBlock: '10.21.0.0/24' });
    },
    'prod-us-west-2-image-store': (stack, app) => {
      stack.terminationProtection = true;
      stack.addStackDependency(app.node.findChild('prod-us-west-2-network') as typeof stack);
    },
    'dev-us-east-1-box': () => undefined,
    'release-us-east-1': () => undefined,
  });
  stacks = readAssembly(assembly.folder);
});
afterAll(() => assembly.remove());

const named = (name: string) => stacks.find((stack) => stack.name === name);

test("parses a stack's environment, region and layer from its name", () =>
  expect(named('prod-us-west-2-image-store')).toEqual({
    name: 'prod-us-west-2-image-store',
    environment: 'prod',
    layer: 'image-store',
    account: '333333333333',
    region: 'us-west-2',
    dependencies: ['prod-us-west-2-network'],
    terminationProtection: true,
    tags: {},
    executionRoleArn: 'arn:aws:iam::333333333333:role/cdk-piclidp-cfn-exec-role-333333333333-us-west-2',
    bootstrap: { versionMin: 6, versionParameter: '/cdk-bootstrap/piclidp/version' },
    template: expect.objectContaining({ Parameters: expect.anything() }),
  }));

test('a release stack belongs to no environment', () =>
  expect(named('release-us-east-1')).toMatchObject({ environment: undefined, layer: undefined, region: 'us-east-1' }));

test("keeps what an adopter adds to a clone's app apart from the stacks that the commands manage", () => {
  const { folder, remove } = writeAssembly('333333333333', {
    'dev-us-east-1-box': (stack) => stack.addStackTag('picl-idp:environment', 'dev'),
    'release-us-east-1': () => undefined,
    'paging-us-east-1-alerts': ({ account, region }, app) => {
      new Stack(app, 'Audit', { stackName: 'company-audit', env: { account, region } });
      new Stack(new Stage(app, 'Reports'), 'Bucket');
    },
  });
  try {
    expect(readAssembly(folder).map(({ name }) => name)).toEqual(['dev-us-east-1-box', 'release-us-east-1']);
    expect(readWholeAssembly(folder)).toMatchObject({
      addedStacks: [
        { name: 'paging-us-east-1-alerts', environment: undefined },
        { name: 'company-audit', displayName: 'Audit' },
      ],
      stages: ['Reports'],
    });
  } finally {
    remove();
  }
});

test('finds resources by type, each with its stack', () => {
  const found = resourcesOf(stacks, 'AWS::EC2::VPC').map(({ stack, id, resource }) => [
    stack.name,
    id,
    tagOf(resource, 'Name'),
    tagOf(resource, 'Other'),
  ]);
  expect(found).toEqual([['prod-us-west-2-network', 'Vpc', 'prod', undefined]]);
});

test('resolves a reference to its logical id, and a literal to undefined', () => {
  const [subnet] = resourcesOf(stacks, 'AWS::EC2::Subnet');
  expect(referredId(subnet?.resource.Properties?.['VpcId'])).toBe('Vpc');
  expect(referredId({ 'Fn::GetAtt': ['Other', 'Arn'] })).toBe('Other');
  expect(referredId('10.21.0.0/24')).toBeUndefined();
});

test('filters stacks by environment and lists the known environments for an unknown one', () => {
  expect(stacksOf(stacks, 'dev').map(({ name }) => name)).toEqual(['dev-us-east-1-box']);
  expect(() => stacksOf(stacks, 'stage')).toThrow('environment: got "stage", allowed: dev, prod');
  expect(() => stacksOf([], 'prod')).toThrow('environment: got "prod", allowed: none, the assembly has no environment');
});

test('reports a missing or malformed assembly', () => {
  const folder = tempDir();
  const manifest = join(folder, 'manifest.json');
  const errorFor = (text: string) => {
    writeFileSync(manifest, text);
    try {
      readAssembly(folder);
      return 'none';
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  };
  expect(() => readAssembly(folder)).toThrow(
    `assembly: cannot read ${manifest}; run "npx picl-idp synth" in the project to create it`,
  );
  expect(errorFor('{')).toBe(
    `assembly: ${manifest} is not JSON; run "npx picl-idp synth" in the project to recreate it`,
  );
  expect(errorFor('{"artifacts":[]}')).toBe(
    `assembly: ${manifest} is malformed: artifacts: Invalid input: expected record, received array`,
  );
  expect(
    errorFor('{"artifacts":{"a":{"type":"aws:cloudformation:stack","environment":"here","properties":{}}}}'),
  ).toMatch(/^assembly: a in manifest.json is malformed: environment: .*properties.templateFile: /);
});
