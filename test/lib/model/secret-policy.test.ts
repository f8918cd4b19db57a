/** Evaluates the secrets' resource policies for allowed and denied callers. */

import { describe, expect, test } from '@jest/globals';
import { asObject, resourcesOf, type StackResource, stacksOf } from '../../../cli/topology/assembly.ts';
import { errorsAfter } from '../../regions/changed-environments.ts';
import { access, administrator, arnOf, awsService, type Caller, policiesIn } from '../../support/iam.ts';
import { hardenedStacks, sharedStacks } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const ACCOUNT = '333333333333';
const READ = 'secretsmanager:GetSecretValue';
const hardened = stacksOf(hardenedStacks(), 'hardened');
const iam = policiesIn(hardened);
const KEYRING = iam.find('AWS::SecretsManager::Secret', /SealingKeyring/);
const EXECUTION_ROLE = administrator(ACCOUNT, `cdk-piclidp-cfn-exec-role-${ACCOUNT}-us-west-2`);

function policyOf(secret: StackResource, policies = iam) {
  const [policy] = resourcesOf([secret.stack], 'AWS::SecretsManager::ResourcePolicy').filter(
    ({ resource }) => asObject(resource.Properties?.['SecretId'])['Ref'] === secret.id,
  );
  if (policy === undefined) throw new Error(`${secret.id} has no policy`);
  return policies.policyOf(policy, 'ResourcePolicy');
}

const onKeyring = (caller: Caller, action = READ) =>
  access(caller, action, arnOf(KEYRING), { resourcePolicy: policyOf(KEYRING) });
const withEveryPermission = (caller: Caller) => ({ ...caller, identity: administrator(ACCOUNT).identity });

test('secrets have no policies until the environment names its roles', () =>
  expect(resourcesOf(sharedStacks(), 'AWS::SecretsManager::ResourcePolicy')).toEqual([]));

test('every role can read the secrets that it uses, in every region', () => {
  const loadtest = stacksAfter({ 'loadtest.security': { roles: { operators: ['idp-operator'] } } }, 'loadtest');
  for (const stacks of [hardened, loadtest]) {
    const policies = policiesIn(stacks);
    const roles = resourcesOf(stacks, 'AWS::IAM::Role').map((role) => ({ role, caller: policies.callerOf(role) }));
    const verdicts = resourcesOf(stacks, 'AWS::SecretsManager::Secret').flatMap((secret) =>
      roles.flatMap(({ role, caller }) => {
        const replica = arnOf(secret).replace(secret.stack.region, role.stack.region);
        if (access(caller, READ, replica) !== 'allowed') return [];
        return `${role.id} ${secret.id}: ${access(caller, READ, replica, { resourcePolicy: policyOf(secret, policies) })}`;
      }),
    );
    expect(verdicts.length).toBeGreaterThan(50);
    expect(verdicts.filter((verdict) => !verdict.endsWith(': allowed'))).toEqual([]);
  }
});

describe('the keyring', () => {
  test.each(['idp-operator', 'idp-ci', 'aws-reserved/sso.amazonaws.com/AWSReservedSSO_IdpOperator_0123456789abcdef'])(
    'can be read and changed by the named role %s, if its own policy allows that',
    (name) => {
      const role = administrator(ACCOUNT, name);
      expect([onKeyring(role), onKeyring(role, 'secretsmanager:PutSecretValue')]).toEqual(['allowed', 'allowed']);
      expect(onKeyring({ ...role, identity: [] })).toBe('not allowed by identity');
    },
  );

  test('cannot be directly read, overwritten or unprotected by an administrator whom the environment does not name', () => {
    const tags = { 'picl-idp:secret-reader': 'dbwriter' };
    for (const name of ['admin', 'idp-operator-2', 'other/idp-operator', 'hardened-admin'])
      for (const action of ['GetSecretValue', 'PutSecretValue', 'UpdateSecret', 'DeleteResourcePolicy'])
        expect(onKeyring({ ...administrator(ACCOUNT, name), tags }, `secretsmanager:${action}`)).toBe(
          'denied by resource',
        );
    expect(onKeyring(administrator('999999999999', 'idp-operator'))).toBe('denied by resource');
  });

  test.each(['DeleteSecret', 'RemoveRegionsFromReplication', 'ReplicateSecretToRegions', 'StopReplicationToReplica'])(
    'allows %s to named roles and CloudFormation, but not to other administrators',
    (action) => {
      const callers = [administrator(ACCOUNT, 'idp-ci'), EXECUTION_ROLE, administrator(ACCOUNT)];
      expect(callers.map((caller) => onKeyring(caller, `secretsmanager:${action}`))).toEqual([
        'allowed',
        'allowed',
        'denied by resource',
      ]);
    },
  );

  test('cannot be read by another role of the stacks, whatever its own policy allows', () => {
    for (const role of [/Webhead/, /Keysigner/, /Backup/, /FlowLog/])
      expect(onKeyring(withEveryPermission(iam.role(role)))).toBe('denied by resource');
  });

  test('stays readable for a dbwriter whose role is not tagged yet', () =>
    expect(onKeyring({ ...iam.role(/us-east-1.*Dbwriter/), tags: {} })).toBe('allowed'));

  test('does not deny CloudFormation or replication, and lets the root user remove the policy', () => {
    const root = { ...administrator(ACCOUNT), id: `arn:aws:iam::${ACCOUNT}:root` };
    expect(onKeyring(EXECUTION_ROLE)).toBe('allowed');
    expect(onKeyring(EXECUTION_ROLE, 'secretsmanager:PutResourcePolicy')).toBe('allowed');
    expect(onKeyring(awsService('secretsmanager.amazonaws.com'))).toBe('not allowed by resource');
    expect(onKeyring(root, 'secretsmanager:DeleteResourcePolicy')).toBe('allowed');
    expect(onKeyring(root)).toBe('denied by resource');
  });
});

test('no instance can read a CA or a master password, and no Cassandra node the keys of another', () => {
  const node = withEveryPermission(iam.role(/Ring1/));
  const read = (pattern: RegExp) => {
    const secret = iam.find('AWS::SecretsManager::Secret', pattern);
    return access(node, READ, arnOf(secret), { resourcePolicy: policyOf(secret) });
  };
  expect(read(/RingNode1/)).toBe('allowed');
  for (const secret of [/RingNode2/, /RingAuthorityOfNodes/, /MysqlRoleOperator/])
    expect(read(secret)).toBe('denied by resource');
});

test.each(['*', 'arn:aws:iam::333333333333:role/idp-operator', 'idp-*-operator'])('%s is not a role name', (name) =>
  expect(errorsAfter({ 'prod.security': { roles: { operators: [name] } } })).toEqual([
    expect.stringContaining('the part of a role ARN after "role/"'),
  ]),
);
