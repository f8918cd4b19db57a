/** Tests the trail and the recording of shell sessions in the templates. */

import { describe, expect, test } from '@jest/globals';
import { resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { access, awsService, policiesIn } from '../../support/iam.ts';
import { hardenedStacks, sharedStacks } from '../../support/topology/assembly.ts';

const ACCOUNT = '333333333333';
const prod = stacksOf(sharedStacks(), 'prod');
const box = stacksOf(hardenedStacks(), 'hardenedbox');
const { find, role, policyOf } = policiesIn(prod);

describe('the trail', () => {
  const BUCKET = `arn:aws:s3:::picl-idp-prod-trail-${ACCOUNT}-us-east-1`;

  test.each([
    ['prod', prod],
    ['a box', box],
  ])('%s has one trail, which records all regions in a retained bucket', (_, stacks) => {
    const trails = resourcesOf(stacks, 'AWS::CloudTrail::Trail').map(({ resource }) => resource);
    expect(trails).toMatchObject([
      {
        Properties: { IsLogging: true, IsMultiRegionTrail: true, EnableLogFileValidation: true },
        DependsOn: expect.arrayContaining([expect.stringMatching(/^TrailArchivePolicy/)]),
      },
    ]);
    expect(trails[0]?.Properties).not.toHaveProperty('EventSelectors');
    expect(policiesIn(stacks).find('AWS::S3::Bucket', /Trail/).resource).toMatchObject({
      DeletionPolicy: 'RetainExceptOnCreate',
      Properties: { BucketName: trails[0]?.Properties?.['S3BucketName'] },
    });
  });

  test("the trail can write to its bucket, and another account's trail cannot", () => {
    const resourcePolicy = policyOf(find('AWS::S3::BucketPolicy', /Trail/));
    const verdicts = (account: string) => {
      const trailArn = `arn:aws:cloudtrail:us-east-1:${account}:trail/picl-idp-prod`;
      const options = { resourcePolicy, context: { 'aws:SourceArn': trailArn, 'aws:SecureTransport': 'true' } };
      const cloudTrail = awsService('cloudtrail.amazonaws.com');
      return [
        access(cloudTrail, 's3:GetBucketAcl', BUCKET, options) === 'allowed',
        access(cloudTrail, 's3:PutObject', `${BUCKET}/AWSLogs/${ACCOUNT}/CloudTrail/a.gz`, options) === 'allowed',
      ];
    };
    expect(verdicts(ACCOUNT)).toEqual([true, true]);
    expect(verdicts('999999999999')).toEqual([false, false]);
  });
});

describe('session recording', () => {
  const STREAM = `arn:aws:logs:us-east-1:${ACCOUNT}:log-group:/picl-idp/prod/sessions:log-stream:ana-0abc`;

  test('every region has a session document of its own that streams to a log group', () => {
    const documents = resourcesOf([...prod, ...box], 'AWS::SSM::Document').filter(({ id }) => /^Sessions/.test(id));
    expect(documents.map(({ stack, resource }) => `${stack.region} ${resource.Properties?.['Name']}`).sort()).toEqual([
      'us-east-1 picl-idp-hardenedbox-shell',
      'us-east-1 picl-idp-prod-shell',
      'us-east-2 picl-idp-prod-shell',
      'us-west-2 picl-idp-prod-shell',
    ]);
    for (const { stack, resource } of documents) {
      const log = policiesIn([stack]).find('AWS::Logs::LogGroup', /Sessions/).resource.Properties;
      expect(resource.Properties?.['Content']).toMatchObject({
        sessionType: 'Standard_Stream',
        inputs: { cloudWatchLogGroupName: log?.['LogGroupName'], cloudWatchStreamingEnabled: true },
      });
    }
  });

  test('every instance that accepts sessions can record them, and no other can', () => {
    const roles = resourcesOf([...prod, ...box], 'AWS::IAM::Role').map(({ resource }) => JSON.stringify(resource));
    const accepting = roles.filter((text) => text.includes('ssmmessages:OpenDataChannel'));
    expect(accepting.length).toBeGreaterThan(10);
    expect(roles.filter((text) => text.includes('/sessions:*'))).toEqual(accepting);
  });

  test('an instance can append to a recording, but cannot read or delete it', () => {
    const webhead = role(/us-east-1-services\/WebheadRole/);
    expect(access(webhead, 'logs:DescribeLogGroups', '*')).toBe('allowed');
    for (const action of ['logs:CreateLogStream', 'logs:DescribeLogStreams', 'logs:PutLogEvents'])
      expect(access(webhead, action, STREAM)).toBe('allowed');
    for (const action of ['logs:GetLogEvents', 'logs:DeleteLogStream'])
      expect(access(webhead, action, STREAM)).toBe('not allowed by identity');
  });
});

test('environments without the settings have no trail, rule or session document', () => {
  const stacks = ['dev', 'loadtest'].flatMap((name) => stacksOf(sharedStacks(), name));
  const ids = resourcesOf(stacks).map(({ id }) => id);
  expect(ids.filter((id) => /^(Trail|KeyReads|Sessions)/.test(id))).toEqual([]);
});
