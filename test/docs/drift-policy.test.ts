/** `docs/drift-policy.json` lets CloudFormation read the configuration of the templates' resources, and no data. */

import { expect, test } from '@jest/globals';
import { resourcesOf } from '../../cli/topology/assembly.ts';
import policy from '../../docs/drift-policy.json' with { type: 'json' };
import { parseStatements } from '../../tools/rehearse/aws/policy.ts';
import { READ_PERMISSIONS } from '../fixtures/read-permissions.ts';
import { access } from '../support/iam.ts';
import { hardenedStacks, sharedStacks } from '../support/topology/assembly.ts';

const ROLE = { id: 'arn:aws:iam::333333333333:role/idp-drift', identity: parseStatements(policy) };
const INLINE_POLICY_CHARACTERS_MAX = 10_240;
const SECRET = 'AWS::SecretsManager::Secret';
/** The services whose statements name resources. CloudFormation generates the names of our parameters. */
const RESOURCES: Readonly<Record<string, string>> = {
  s3: 'arn:aws:s3:::picl-idp-prod-logs',
  ssm: 'arn:aws:ssm:us-west-2:333333333333:parameter/CFN-NatAddress-a1b2c3',
};

const resources = () => [...resourcesOf(sharedStacks()), ...resourcesOf(hardenedStacks())];

test('the role can read every resource type of the templates, except for secrets', () => {
  const types = [...new Set(resources().map(({ resource }) => resource.Type))];
  expect(types.filter((type) => READ_PERMISSIONS[type] === undefined)).toEqual([]);
  const isDenied = (action: string) => access(ROLE, action, RESOURCES[action.split(':')[0] ?? ''] ?? '*') !== 'allowed';
  const unreadable = types.filter((type) => READ_PERMISSIONS[type]?.match(/\S+/g)?.some(isDenied));
  expect(unreadable.toSorted()).toEqual(['AWS::SecretsManager::ResourcePolicy', SECRET]);
});

test('the stacks that the workflow skips hold all secrets, and nothing else', () => {
  const misplaced = resources().filter(
    ({ resource, stack }) => stack.name.endsWith('-secrets') !== resource.Type.startsWith('AWS::SecretsManager::'),
  );
  expect(misplaced.map(({ resource, stack }) => `${stack.name}: ${resource.Type}`)).toEqual([]);
});

test.each([
  ['s3:GetObject', 'arn:aws:s3:::picl-idp-dev-backups/nightly'],
  ['s3:GetObjectVersion', 'arn:aws:s3:::picl-idp-dev-backups/nightly'],
  ['secretsmanager:GetSecretValue', '*'],
  ['ssm:GetParameters', 'arn:aws:ssm:us-east-1:333333333333:parameter/team/password'],
  ['ssm:GetCommandInvocation', '*'],
  ['logs:GetLogEvents', '*'],
  ['logs:FilterLogEvents', '*'],
  ['rds:DownloadDBLogFilePortion', '*'],
  ['ec2:GetConsoleOutput', '*'],
  ['ebs:GetSnapshotBlock', '*'],
  ['cloudtrail:LookupEvents', '*'],
  ['wafv2:GetSampledRequests', '*'],
  ['es:ESHttpGet', '*'],
  ['sqs:ReceiveMessage', '*'],
  ['sts:AssumeRole', 'arn:aws:iam::333333333333:role/cdk-piclidp-lookup-role-333333333333-us-east-1'],
])('the role may not call %s', (action, resource) => expect(access(ROLE, action, resource)).not.toBe('allowed'));

test('the policy allows no change, and fits into an inline policy', () => {
  const allowed = policy.Statement.flatMap(({ Effect, Action }) => (Effect === 'Allow' ? Action : []));
  expect(allowed.filter((action) => !/:(BatchDescribe|Describe|Detect|Get|List|View)/.test(action))).toEqual([]);
  expect(JSON.stringify(policy).length).toBeLessThanOrEqual(INLINE_POLICY_CHARACTERS_MAX);
});
