/** A staging environment in its own account that keeps data and launches prod's images. */

import { expect, test } from '@jest/globals';
import { Stack } from 'aws-cdk-lib';
import { imagesOf } from '../../../lib/model/image/machine-image.ts';
import { createReleases } from '../../../lib/stacks/releases.ts';
import { environmentFaults, readEnvironments } from '../../../regions/environments.ts';
import { FIXTURES } from '../../fixtures/environments.ts';
import { emptyApp, onlyIn, resourcesIn } from '../../support/construct-stack.ts';

const STAGING = '444444444444';
const RELEASE = { folder: 'regions', contentHash: '0'.repeat(64) };
const { prod } = FIXTURES;
const staging = {
  ...JSON.parse(
    JSON.stringify(prod)
      .replaceAll('"10.2', '"10.5')
      .replaceAll('idp.example', 'staging.example')
      .replaceAll('Z0PROD', 'Z0STAG'),
  ),
  name: 'staging',
  account: STAGING,
  imagesAccount: prod.account,
};

const app = emptyApp();
createReleases(app, RELEASE, readEnvironments([staging, prod], { service: [], ring: [] }, {}).environments);
const stacks = app.node.children.filter(Stack.isStack);
const [first] = stacks as [Stack];

test('without imagesAccount, the error names that setting', () =>
  expect(environmentFaults([prod, { ...staging, imagesAccount: undefined }])).toEqual([
    'staging.account: got "444444444444", one account must bake all recorded images: set imagesAccount in the environments of other accounts (prod has 333333333333, staging has 444444444444)',
  ]));

test("only prod's account bakes", () =>
  expect(stacks.map(({ account, region }) => `${account} ${region}`)).toEqual([
    '333333333333 us-east-1',
    '333333333333 us-west-2',
    '333333333333 us-east-2',
  ]));

test('both images are encrypted with a retained key and may be launched by staging', () => {
  const key = onlyIn(first, 'AWS::KMS::Key');
  expect(key.DeletionPolicy).toBe('RetainExceptOnCreate');
  const keys = resourcesIn(first, 'AWS::ImageBuilder::ImageRecipe').map(
    ({ Properties }) => Properties.BlockDeviceMappings[0].Ebs.KmsKeyId,
  );
  expect(keys).toEqual(Array(2).fill({ 'Fn::GetAtt': [key.id, 'Arn'] }));
  const permissions = resourcesIn(first, 'AWS::ImageBuilder::DistributionConfiguration').map(
    ({ Properties }) => Properties.Distributions[0].AmiDistributionConfiguration.LaunchPermissionConfiguration,
  );
  expect(permissions).toEqual(Array(2).fill({ UserIds: [STAGING] }));
});

test('staging may use the key only through EC2, and grant it only to its Auto Scaling role', () => {
  const statements: { Principal: object; Action: unknown; Condition?: object }[] = onlyIn(first, 'AWS::KMS::Key')
    .Properties.KeyPolicy.Statement;
  const own = statements.filter(({ Principal }) => JSON.stringify(Principal).includes(STAGING));
  const role = `arn:aws:iam::${STAGING}:role/aws-service-role/autoscaling.amazonaws.com/AWSServiceRoleForAutoScaling`;
  expect(own.map(({ Action, Condition }) => Condition ?? Action)).toEqual([
    { StringEquals: { 'kms:ViaService': 'ec2.us-east-1.amazonaws.com' } },
    ['kms:DescribeKey', 'kms:ListGrants'],
    { StringEquals: { 'kms:GranteePrincipal': [role] } },
  ]);
});

test('sharing changes the content hash, so that a bake does not reuse an image that staging cannot launch', () =>
  expect(imagesOf(RELEASE, [STAGING]).service.contentHash).not.toBe(imagesOf(RELEASE).service.contentHash));
