/** Tests the alarm on reads of the keyring and signing keys with sample CloudTrail events. */

import { describe, expect, test } from '@jest/globals';
import { type Properties, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { matchesPattern } from '../../support/event-pattern.ts';
import { policiesIn } from '../../support/iam.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';

const ACCOUNT = '333333333333';
const KEYRING = 'picl-idp/prod/sealing-keyring';
const prod = stacksOf(sharedStacks(), 'prod');
const { find, role, propertiesOf } = policiesIn(prod);

const assumedRole = (arn: string) => ({
  userIdentity: { type: 'AssumedRole', accountId: ACCOUNT, sessionContext: { sessionIssuer: { type: 'Role', arn } } },
});
const IN_VPC = { vpcEndpointId: 'vpce-0123456789abcdef0', vpcEndpointAccountId: ACCOUNT };
const OPERATOR = assumedRole(`arn:aws:iam::${ACCOUNT}:role/operator`);

test('every region with a copy of a key has a rule that receives read-only events, and an alarm on it', () => {
  const keys = resourcesOf(prod, 'AWS::SecretsManager::Secret').filter(({ id }) => /Keyring|KeySet/.test(id));
  expect(keys.map(({ stack, resource }) => [stack.region, resource.Properties?.['ReplicaRegions']])).toEqual(
    Array(3).fill(['us-east-1', [{ Region: 'us-west-2' }]]),
  );
  const rules = resourcesOf(prod, 'AWS::Events::Rule').filter(({ id }) => id === 'KeyReads');
  expect(rules.map(({ stack, resource }) => [stack.region, resource.Properties?.['State']])).toEqual([
    ['us-east-1', 'ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS'],
    ['us-west-2', 'ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS'],
  ]);
  for (const { stack } of rules) {
    expect(find('AWS::CloudWatch::Alarm', new RegExp(`${stack.name}/AlarmsKeyRead`)).resource.Properties).toMatchObject(
      {
        MetricName: 'TriggeredRules',
        Dimensions: [{ Name: 'RuleName', Value: { Ref: 'KeyReads' } }],
        ComparisonOperator: 'GreaterThanThreshold',
        Threshold: 0,
        EvaluationPeriods: 1,
      },
    );
  }
});

describe.each(['us-east-1', 'us-west-2'])('in %s', (region) => {
  const pattern = propertiesOf(find('AWS::Events::Rule', new RegExp(`${region}-monitoring/KeyReads`)))['EventPattern'];
  const instance = (name: string) => assumedRole(role(new RegExp(`${region}-services/${name}Role`)).id);
  const arn = `arn:aws:secretsmanager:${region}:${ACCOUNT}:secret:${KEYRING}`;
  const fires = (caller: Properties, requestParameters: Properties, eventName = 'GetSecretValue') =>
    matchesPattern(pattern, {
      source: 'aws.secretsmanager',
      'detail-type': 'AWS API Call via CloudTrail',
      detail: { eventSource: 'secretsmanager.amazonaws.com', eventName, requestParameters, ...caller },
    });

  test.each<[string, Properties]>([
    ['an operator', OPERATOR],
    ['an operator inside the VPC', { ...OPERATOR, ...IN_VPC }],
    ['an IAM user', { userIdentity: { type: 'IAMUser', userName: 'ana' } }],
    ['the root user', { userIdentity: { type: 'Root' } }],
    ['another account', { userIdentity: { type: 'AWSAccount', accountId: '999999999999' } }],
    ['a webhead', { ...instance('Webhead'), ...IN_VPC }],
    ["a dbwriter's credentials outside the VPC", instance('Dbwriter')],
    [
      "a dbwriter's credentials in another account's VPC",
      { ...instance('Dbwriter'), vpcEndpointId: 'vpce-0fedcba9876543210', vpcEndpointAccountId: '999999999999' },
    ],
    ['another AWS service', { userIdentity: { type: 'AWSService', invokedBy: 'cloudformation.amazonaws.com' } }],
    [
      'Secrets Manager on behalf of an operator',
      { userIdentity: { ...OPERATOR.userIdentity, invokedBy: 'secretsmanager.amazonaws.com' } },
    ],
  ])('a read of the keyring by %s fires the alarm', (_, caller) =>
    expect(fires(caller, { secretId: KEYRING })).toBe(true),
  );

  test.each<[string, Properties]>([
    ['a dbwriter', { ...instance('Dbwriter'), ...IN_VPC }],
    ['a keysigner', { ...instance('Keysigner'), ...IN_VPC }],
    ['replication', { userIdentity: { type: 'AWSService', invokedBy: 'secretsmanager.amazonaws.com' } }],
    ['replication without an identity type', { userIdentity: { invokedBy: 'secretsmanager.amazonaws.com' } }],
  ])('a read by %s does not fire the alarm', (_, caller) => expect(fires(caller, { secretId: KEYRING })).toBe(false));

  test.each<[string, Properties]>([
    ['GetSecretValue', { secretId: arn }],
    ['GetSecretValue', { secretId: `${arn}-AbCdEf`, versionStage: 'AWSPREVIOUS' }],
    ['GetSecretValue', { secretId: 'picl-idp/prod/idp-key-set' }],
    ['GetSecretValue', { secretId: 'picl-idp/prod/token-key-set' }],
    ['BatchGetSecretValue', { secretIdList: ['other', KEYRING] }],
    ['BatchGetSecretValue', { filters: [{ key: 'name', values: ['picl'] }] }],
    ['ReplicateSecretToRegions', { secretId: KEYRING, addReplicaRegions: [{ region: 'eu-west-1' }] }],
  ])("an operator's %s with %j fires the alarm", (eventName, parameters) =>
    expect(fires(OPERATOR, parameters, eventName)).toBe(true),
  );

  test.each<[string, Properties]>([
    ['DescribeSecret', { secretId: KEYRING }],
    ['GetSecretValue', { secretId: 'picl-idp/prod/operator-dbwriter' }],
    ['GetSecretValue', { secretId: 'picl-idp/staging/sealing-keyring' }],
    ['BatchGetSecretValue', { secretIdList: ['other'] }],
  ])("an operator's %s with %j does not fire the alarm", (eventName, parameters) =>
    expect(fires(OPERATOR, parameters, eventName)).toBe(false),
  );
});
