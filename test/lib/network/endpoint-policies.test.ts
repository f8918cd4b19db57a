/** Tests the VPC endpoint policies, and the endpoints that replace the dbwriters' internet access. */

import { describe, expect, test } from '@jest/globals';
import { resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { access, administrator, policiesIn } from '../../support/iam.ts';
import { hardenedStacks, sharedStacks } from '../../support/topology/assembly.ts';

const ACCOUNT = '333333333333';
const LOCATION = `us-east-1:${ACCOUNT}`;
const ARCHIVE = `arn:aws:s3:::picl-idp-hardened-logs-${ACCOUNT}-us-east-1`;
const hardened = stacksOf(hardenedStacks(), 'hardened');
const { find, role, policyOf } = policiesIn(hardened);
const endpoint = (service: string) =>
  find('AWS::EC2::VPCEndpoint', new RegExp(`us-east-1-network/Endpoints${service}[0-9A-F]{8}$`));
const through = (service: string) => ({ endpointPolicy: policyOf(endpoint(service)) });

describe('endpoint policies', () => {
  test('every endpoint rejects the credentials of another account', () => {
    const stacks = [...sharedStacks(), ...hardened];
    const verdicts = resourcesOf(stacks, 'AWS::EC2::VPCEndpoint').map((entry) => {
      const service = String(entry.resource.Properties?.['ServiceName']).split('.').at(-1);
      const object = `arn:aws:s3:::picl-idp-${entry.stack.environment}-logs-${ACCOUNT}-${entry.stack.region}/a`;
      const [action, resource] = service === 's3' ? ['s3:PutObject', object] : [`${service}:Any`, '*'];
      const options = { endpointPolicy: policiesIn([entry.stack]).policyOf(entry) };
      return [entry.stack.account, '999999999999']
        .map((account) => access(administrator(account), action, resource, options))
        .join(', ');
    });
    expect(new Set(verdicts)).toEqual(new Set(['allowed, not allowed by endpoint']));
  });

  test.each([
    [
      'secretsmanager',
      'secretsmanager:GetSecretValue',
      `arn:aws:secretsmanager:${LOCATION}:secret:picl-idp/hardened/sealing-keyring-AbCdEf`,
    ],
    ['ssm', 'ssm:UpdateInstanceInformation', '*'],
    ['ssmmessages', 'ssmmessages:OpenDataChannel', '*'],
    ['sns', 'sns:Publish', `arn:aws:sns:${LOCATION}:hardened-account-events`],
    ['sqs', 'sqs:ReceiveMessage', `arn:aws:sqs:${LOCATION}:hardened-mail-bounces`],
    ['logs', 'logs:PutLogEvents', `arn:aws:logs:${LOCATION}:log-group:/picl-idp/hardened/journal:log-stream:entries`],
    ['email', 'ses:SendEmail', `arn:aws:ses:${LOCATION}:identity/idp.example.org`],
  ])('a dbwriter can use the %s endpoint', (service, action, resource) => {
    const options = { ...through(service), context: { 'ses:FromAddress': 'accounts@idp.example.org' } };
    expect(access(role(/us-east-1-services\/DbwriterRole/), action, resource, options)).toBe('allowed');
  });

  test("the SSM endpoint allows AWS's own documents, which bakes use", () => {
    const document = 'arn:aws:ssm:us-east-1::document/AWS-RunShellScript';
    expect(access(administrator(ACCOUNT), 'ssm:GetDocument', document, through('ssm'))).toBe('allowed');
  });

  test('the S3 endpoint allows only writes to the log archive', () => {
    const router = role(/us-east-1-logs\/Routers.*Role/);
    expect(access(router, 's3:PutObject', `${ARCHIVE}/log-router-1/a.gz`, through('s3'))).toBe('allowed');
    const verdict = (action: string, object: string) => access(administrator(ACCOUNT), action, object, through('s3'));
    expect(verdict('s3:PutObject', 'arn:aws:s3:::elsewhere/a.gz')).toBe('not allowed by endpoint');
    expect(verdict('s3:GetObject', `${ARCHIVE}/log-router-1/a.gz`)).toBe('not allowed by endpoint');
  });
});

describe('isolateDbwriters', () => {
  test('with Sync storage, dbwriters keep a rule for its public URL', () =>
    expect(find('AWS::EC2::SecurityGroupEgress', /DbwriterMachinesToInternet/).resource.Properties).toMatchObject({
      Description: 'calling Sync storage',
    }));

  test('the SES endpoint avoids use1-az2, and the others use every zone', () => {
    expect(JSON.stringify(endpoint('email').resource.Properties?.['SubnetIds']).match(/Slot\d/g)).toEqual([
      'Slot0',
      'Slot2',
    ]);
    expect(endpoint('sns').resource.Properties?.['SubnetIds']).toHaveLength(3);
  });
});
