/** Tests the authorization of an instance's calls against its role and the VPC endpoint policy. */

import { expect, test } from '@jest/globals';
import type { Properties } from '../../../cli/topology/assembly.ts';
import { createAuthorizer } from '../../../tools/rehearse/aws/authorizer.ts';
import { parseAwsCall } from '../../../tools/rehearse/aws/call.ts';
import type { EmulatedAccount } from '../../../tools/rehearse/types.ts';
import { ACCOUNT, LINK, MACHINE, NETWORK, REGION, ROLE, registryWith } from './support/aws-fixtures.ts';

const OUTSIDE = '52.40.0.9';
const call = parseAwsCall({
  method: 'POST',
  url: '/',
  headers: {
    authorization: `AWS4-HMAC-SHA256 Credential=ASIA1/20261222/${REGION}/secretsmanager/aws4_request`,
    'x-amz-target': 'secretsmanager.GetSecretValue',
  },
  body: Buffer.from(JSON.stringify({ SecretId: 'picl-idp/loadtest/own' })),
});

interface Case {
  readonly role?: typeof ROLE | Readonly<Record<string, Properties & { readonly type: string }>>;
  readonly endpointPolicy?: Properties;
  readonly address?: string;
}

async function refusal({ role = ROLE, endpointPolicy, address = LINK.address }: Case) {
  const output: string[] = [];
  const endpoint = {
    type: 'AWS::EC2::VPCEndpoint',
    VpcId: 'vpc-1',
    ServiceName: `com.amazonaws.${REGION}.secretsmanager`,
  };
  const declared = endpointPolicy === undefined ? endpoint : { ...endpoint, PolicyDocument: endpointPolicy };
  const moto = { call: () => Promise.reject(new Error('no such policy')) } as unknown as EmulatedAccount['moto'];
  const registry = registryWith({ ...NETWORK, ...role, 'vpce-1': declared });
  const authorizer = createAuthorizer({ account: ACCOUNT, registry, moto }, (line) => void output.push(line));
  return { refusal: await authorizer.checkAccess(call, MACHINE, address), said: output };
}

test('allows a call that the role permits if the endpoint has no policy or also permits it', async () => {
  expect(await refusal({})).toEqual({ refusal: undefined, said: [] });
  const endpointPolicy = { Statement: { Effect: 'Allow', Principal: '*', Action: '*', Resource: '*' } };
  expect((await refusal({ endpointPolicy })).refusal).toBeUndefined();
});

test('an endpoint policy applies only to calls that go through the endpoint', async () => {
  const endpointPolicy = {
    Statement: { Effect: 'Allow', Principal: '*', Action: 'secretsmanager:Describe*', Resource: '*' },
  };
  expect((await refusal({ endpointPolicy })).refusal).toMatch(/because no VPC endpoint policy allows/);
  expect((await refusal({ endpointPolicy, address: OUTSIDE })).refusal).toBeUndefined();
});

test.each([
  ['aws:PrincipalAccount', /with an explicit deny in a resource-based policy$/],
  ['aws:SourceVpc', /cannot evaluate the condition StringEquals aws:SourceVpc$/],
])("a secret's policy applies to its replica, and a condition on %s is not ignored", async (key, message) => {
  const Statement = {
    Effect: 'Deny',
    Principal: '*',
    Action: '*',
    Resource: '*',
    Condition: { StringEquals: { [key]: ACCOUNT } },
  };
  const SecretId = `arn:aws:secretsmanager:eu-west-1:${ACCOUNT}:secret:picl-idp/loadtest/own-AbCdEf`;
  const policy = { type: 'AWS::SecretsManager::ResourcePolicy', SecretId, ResourcePolicy: { Statement } };
  expect((await refusal({ role: { ...ROLE, policy } })).refusal).toMatch(message);
});

test('a missing role denies everything, and an unknown managed policy allows everything with a warning', async () => {
  expect((await refusal({ role: {} })).refusal).toMatch(/because no identity-based policy allows/);
  const arn = 'arn:aws:iam::aws:policy/Unknown';
  const role = { [MACHINE.roleName]: { type: 'AWS::IAM::Role', ManagedPolicyArns: [arn] } };
  expect(await refusal({ role })).toEqual({
    refusal: undefined,
    said: [`permissions: moto does not have the policy ${arn}; assuming that it allows everything`],
  });
});
