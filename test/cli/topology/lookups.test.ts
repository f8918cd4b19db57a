/** Tests that an assembly is refused if the dummy value of one of the CDK's lookups reaches our stacks. */

import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, jest, test } from '@jest/globals';
import { CfnResource, type Stack } from 'aws-cdk-lib';
import { MachineImage, Vpc } from 'aws-cdk-lib/aws-ec2';
import { Role } from 'aws-cdk-lib/aws-iam';
import { Key } from 'aws-cdk-lib/aws-kms';
import { HostedZone } from 'aws-cdk-lib/aws-route53';
import { StringParameter } from 'aws-cdk-lib/aws-ssm';
import { readAssembly } from '../../../cli/topology/assembly.ts';
import { synthesizeProject } from '../../../cli/topology/synthesize-now.ts';
import { STACK_LIST_FILE } from '../../../lib/model/app-protocol.ts';
import { writeAssembly } from '../../support/cli/assembly.ts';
import { tempDir } from '../../support/temp-dir.ts';

const OURS = 'prod-us-east-1-box';
type Lookup = (stack: Stack) => string | undefined;

const parameter: Lookup = (stack) => StringParameter.valueFromLookup(stack, '/company/value');
const LOOKUPS: readonly (readonly [string, Lookup])[] = [
  ['a parameter', parameter],
  ['a part of a parameter', (stack) => parameter(stack)?.split('/')[0]],
  ['a VPC', (stack) => Vpc.fromLookup(stack, 'Vpc', { vpcName: 'shared' }).vpcId],
  ['a subnet', (stack) => Vpc.fromLookup(stack, 'Vpc', { vpcName: 'shared' }).privateSubnets[1]?.subnetId],
  ['a zone', (stack) => stack.availabilityZones[0]],
  ['a hosted zone', (stack) => HostedZone.fromLookup(stack, 'Zone', { domainName: 'example.org' }).hostedZoneId],
  ['a key', (stack) => Key.fromLookup(stack, 'Key', { aliasName: 'alias/company' }).keyArn],
  ['an AMI', (stack) => MachineImage.lookup({ name: 'company' }).getImage(stack).imageId],
  ['a role', (stack) => Role.fromLookup(stack, 'Role', { roleName: 'company' }).roleArn],
];

/** Another stack of the app makes the lookup and uses its value. @returns the names of the stacks that were read. */
function readWith(lookup: Lookup, buildOurs: (stack: Stack, value: string) => void): readonly string[] {
  let value = '';
  const assembly = writeAssembly('333333333333', {
    Shared: (stack) => {
      value = lookup(stack) ?? '';
      addResource(stack, value);
    },
    [OURS]: (stack) => buildOurs(stack, value),
  });
  try {
    writeFileSync(join(assembly.folder, STACK_LIST_FILE), JSON.stringify([OURS]));
    return readAssembly(assembly.folder).map(({ name }) => name);
  } finally {
    assembly.remove();
  }
}

function addResource(stack: Stack, text: string): void {
  new CfnResource(stack, 'Parameter', { type: 'AWS::SSM::Parameter', properties: { Value: `first line\n${text}` } });
}

test.each(LOOKUPS)('the dummy value of %s stops the command only if it reaches our stacks', (_, lookup) => {
  expect(() => readWith(lookup, addResource)).toThrow(`(in ${OURS})`);
  const similarValues = 'example.org ami-1234abcd vpc-12345678 /company/value';
  expect(readWith(lookup, (stack) => addResource(stack, similarValues))).toEqual([OURS]);
});

test('a dummy value in a stack tag is refused, with the lookup and the fix', () =>
  expect(() => readWith(parameter, (stack, value) => stack.addStackTag('CostCenter', value))).toThrow(
    [
      "the templates contain the CDK's dummy value of an unresolved context lookup:",
      `  ssm:account=333333333333:parameterName=/company/value:region=us-east-1 (in ${OURS})`,
      'Run `npx cdk synth` with credentials for the account of the lookup, and commit cdk.context.json.',
    ].join('\n'),
  ));

describe('a default that the app gives a lookup', () => {
  /** @param value an expression for our stack's template, which can use the lookup's result `stage`. */
  function synthesizeWith(value: string) {
    const root = tempDir();
    writeFileSync(join(root, 'cdk.json'), JSON.stringify({ app: 'node --no-maglev app.cjs' }));
    writeFileSync(
      join(root, 'app.cjs'),
      `const cdk = require(${JSON.stringify(resolve('node_modules/aws-cdk-lib'))});
      const app = new cdk.App();
      const env = { account: '333333333333', region: 'us-east-1' };
      const stage = cdk.aws_ssm.StringParameter.valueFromLookup(new cdk.Stack(app, 'Shared', { env }), '/stage', 'prod');
      new cdk.CfnOutput(new cdk.Stack(app, '${OURS}', { env }), 'Stage', { value: ${value} });`,
    );
    return synthesizeProject(root);
  }

  test('stops the command if it reaches our stacks', () =>
    expect(synthesizeWith('stage')).toEqual({
      assembly: undefined,
      messages: expect.stringContaining(`parameterName=/stage:region=us-east-1 (in ${OURS})`),
    }));

  test('may occur in our stacks by coincidence', () =>
    expect(synthesizeWith("'prod'").assembly?.stacks).toMatchObject([{ name: OURS }]));

  test('gives a warning if the app accepts no other value', () => {
    const warn = jest.spyOn(console, 'error').mockImplementation(() => undefined);
    expect(synthesizeWith('({ prod: stage })[stage].trim()').assembly?.stacks).toMatchObject([{ name: OURS }]);
    expect(warn).toHaveBeenCalledWith(
      expect.stringContaining('may contain the default of an unresolved context lookup'),
    );
    warn.mockRestore();
  });
});
