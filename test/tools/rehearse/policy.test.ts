/** Tests the IAM policy evaluator against the rules of the IAM User Guide. */

import { describe, expect, test } from '@jest/globals';
import type { Properties } from '../../../cli/topology/assembly.ts';
import { evaluateRequest, type RequiredPermission } from '../../../tools/rehearse/aws/policy.ts';
import { access, administrator, arnOf, awsService, policiesIn } from '../../support/iam.ts';
import { hardenedStacks } from '../../support/topology/assembly.ts';

const ACCOUNT = '222222222222';
const INSTANCE = `arn:aws:ec2:us-east-1:${ACCOUNT}:instance/i-1`;
const ADMINISTRATOR = administrator(ACCOUNT);
const WITHOUT_POLICY = { ...ADMINISTRATOR, identity: [] };
const ALLOW_ALL = { Effect: 'Allow', Action: '*', Resource: '*' };

function verdict(statement: Properties, wanted: Partial<RequiredPermission> = {}) {
  const permission = { action: 'ec2:AttachVolume', resource: INSTANCE, ...wanted };
  return evaluateRequest(ADMINISTRATOR, permission, { identity: [{ ...ALLOW_ALL, ...statement }] });
}

describe('a statement', () => {
  test('matches actions and resources with wildcards, negations and variables', () => {
    expect(verdict({ Action: 'ec2:attach*' })).toBe('allowed');
    expect(verdict({ Action: ['ec2:Detach*', 's3:*'] })).toBe('not allowed by identity');
    expect(verdict({ NotAction: 'ec2:Describe*', Effect: 'Deny' })).toBe('denied by identity');
    expect(verdict({ Resource: INSTANCE.replace('i-1', '?-1') })).toBe('allowed');
    expect(verdict({ NotResource: INSTANCE })).toBe('not allowed by identity');
    expect(verdict({ Resource: INSTANCE }, { resource: '*' })).toBe('not allowed by identity');
    expect(verdict({ Resource: `arn:aws:ec2:*:\${aws:PrincipalAccount}:*` })).toBe('allowed');
  });

  test.each([
    ['StringEquals', 'a', 'a', true],
    ['StringEquals', 'a', undefined, false],
    ['StringEqualsIfExists', 'a', undefined, true],
    ['StringEqualsIfExists', 'a', 'b', false],
    ['StringNotEquals', ['a', 'b'], 'b', false],
    ['StringNotEquals', 'a', undefined, true],
    ['StringNotLike', 'ec2.*', 'ec2.us-east-1.amazonaws.com', false],
    ['ArnLike', 'arn:aws:iam::*:role/a*', 'arn:aws:iam::1:role/ab', true],
    ['ArnLike', 'arn:aws:iam::*:b', 'arn:aws:iam::1:a:b', false],
    ['Bool', true, 'true', true],
    ['Bool', false, undefined, false],
    ['Null', 'true', undefined, true],
    ['Null', 'true', 'a', false],
    ['ForAnyValue:StringEquals', 'a', ['a', 'b'], true],
    ['ForAnyValue:StringNotEquals', 'a', undefined, false],
    ['ForAllValues:StringEquals', 'a', ['a', 'b'], false],
    ['ForAllValues:StringEquals', 'a', undefined, true],
  ])('%s %j for the value %j is %s', (operator, policyValue, value, holds) => {
    const result = verdict({ Condition: { [operator]: { 'x:Key': policyValue } } }, { context: { 'x:key': value } });
    expect(result).toBe(holds ? 'allowed' : 'not allowed by identity');
  });

  test('with an unknown operator, key or element is an error, not a guess', () => {
    const tag = { StringEquals: { 'aws:ResourceTag/a': 'b' } };
    expect(verdict({ Condition: tag }, { tags: { a: 'b' } })).toBe('allowed');
    expect(verdict({ Condition: tag }, { tags: {} })).toBe('not allowed by identity');
    expect(() => verdict({ Condition: tag })).toThrow('cannot evaluate the condition StringEquals aws:ResourceTag/a');
    expect(() => verdict({ Condition: tag, Effect: 'Deny' })).toThrow('cannot evaluate');
    expect(() => verdict({ Condition: { StringEqual: { 'aws:PrincipalAccount': ACCOUNT } } })).toThrow('StringEqual');
    expect(() => verdict({ NotPrincipal: '*' })).toThrow('cannot evaluate the policy element NotPrincipal');
    expect(verdict({ Condition: tag, Action: 's3:*' })).toBe('not allowed by identity');
  });
});

describe('a request', () => {
  const queue = `arn:aws:sqs:us-east-1:${ACCOUNT}:events`;
  const grantTo = (Principal: Properties | '*') => ({ resourcePolicy: [{ ...ALLOW_ALL, Principal }] });
  const toAccount = grantTo({ AWS: `arn:aws:iam::${ACCOUNT}:root` });

  test('within an account needs the identity policy, or a resource policy that names the caller', () => {
    expect(access(ADMINISTRATOR, 'sqs:SendMessage', queue, { resourcePolicy: [] })).toBe('allowed');
    expect(access(WITHOUT_POLICY, 'sqs:SendMessage', queue, grantTo({ AWS: ADMINISTRATOR.id }))).toBe('allowed');
    expect(access(WITHOUT_POLICY, 'sqs:SendMessage', queue, toAccount)).toBe('not allowed by identity');
  });

  test('needs the resource policy from another account, from a service, and for a KMS key', () => {
    const key = `arn:aws:kms:us-east-1:${ACCOUNT}:key/1`;
    const sns = awsService('sns.amazonaws.com');
    const stranger = administrator('999999999999');
    expect(access(stranger, 'sqs:SendMessage', queue, toAccount)).toBe('not allowed by resource');
    expect(access(stranger, 'sqs:SendMessage', queue, grantTo({ AWS: '999999999999' }))).toBe('allowed');
    expect(access(sns, 'sqs:SendMessage', queue, toAccount)).toBe('not allowed by resource');
    expect(access(sns, 'sqs:SendMessage', queue, grantTo({ Service: sns.id }))).toBe('allowed');
    expect(access(ADMINISTRATOR, 'kms:Decrypt', key, { resourcePolicy: [] })).toBe('not allowed by resource');
    expect(access(ADMINISTRATOR, 'kms:Decrypt', key, toAccount)).toBe('allowed');
  });

  test('is limited, but never granted, by a boundary and an endpoint policy', () => {
    const bounded = { ...ADMINISTRATOR, boundary: [{ ...ALLOW_ALL, Action: 's3:*' }] };
    const endpointPolicy = [{ ...ALLOW_ALL, Principal: '*', Action: 'sqs:Send*' }];
    expect(access(bounded, 'sqs:SendMessage', queue)).toBe('not allowed by boundary');
    expect(access(bounded, 'sqs:SendMessage', queue, grantTo({ AWS: bounded.id }))).toBe('not allowed by boundary');
    expect(access(ADMINISTRATOR, 'sqs:PurgeQueue', queue, { endpointPolicy })).toBe('not allowed by endpoint');
    expect(access(WITHOUT_POLICY, 'sqs:SendMessage', queue, { endpointPolicy })).toBe('not allowed by identity');
  });
});

test('the policies of templates are evaluated with their references resolved', () => {
  const iam = policiesIn(hardenedStacks().filter(({ environment }) => environment === 'hardened'));
  const topic = iam.find('AWS::SNS::Topic', /us-east-1.*AccountEvents/);
  const resourcePolicy = iam.policyOf(iam.find('AWS::SNS::TopicPolicy', /us-east-1.*AccountEvents/));
  const publish = (role: RegExp, context = {}) =>
    access(iam.role(role), 'sns:Publish', arnOf(topic), { resourcePolicy, context });
  expect(publish(/us-east-1.*Dbwriter/)).toBe('allowed');
  expect(publish(/us-east-1.*Dbwriter/, { 'aws:SecureTransport': 'false' })).toBe('denied by resource');
  expect(publish(/us-east-1.*Webhead/)).toBe('not allowed by identity');
});
