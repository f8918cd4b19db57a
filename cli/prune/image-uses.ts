/** Finds out what still needs each of an account's AMIs, for `picl-idp release prune`. It changes nothing. */

import { gunzipSync } from 'node:zlib';
import { AutoScaling, paginateDescribeAutoScalingGroups } from '@aws-sdk/client-auto-scaling';
import {
  type EC2,
  type Image,
  type LaunchTemplateVersion,
  paginateDescribeInstances,
  paginateDescribeLaunchTemplateVersions,
} from '@aws-sdk/client-ec2';
import { paginateListObjectsV2, S3 } from '@aws-sdk/client-s3';
import { isAwsError, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { CONTENT_HASH_TAG } from '../../lib/model/image/image-names.ts';
import { ENVIRONMENT_TAG } from '../../lib/model/names.ts';
import { bootstrapName, RECORD_PREFIX } from '../deploy/record.ts';

/** Something that may name images: by AMI id, or by a parameter whose name ends in the content hash. */
export interface ImageReference {
  readonly name: string;
  readonly text: string;
}

/** @returns why the image must stay, or undefined if nothing needs it. */
export async function findUse(
  ec2: EC2,
  image: Image,
  references: readonly ImageReference[],
): Promise<string | undefined> {
  const { ImageId = '' } = image;
  const contentHash = image.Tags?.find(({ Key }) => Key === CONTENT_HASH_TAG)?.Value ?? ImageId;
  const reference = references.find(({ text }) => text.includes(ImageId) || text.includes(contentHash));
  if (reference !== undefined) return `named by ${reference.name}`;
  const { LaunchPermissions = [] } = await ec2.describeImageAttribute(
    { ImageId, Attribute: 'launchPermission' },
    timeoutOptions(),
  );
  return LaunchPermissions.length > 0 ? 'shared with another account' : undefined;
}

/** Lists a region's instances, and the launch template versions that can launch new ones. */
export async function readRegionalReferences(ec2: EC2, region: string): Promise<readonly ImageReference[]> {
  const references: ImageReference[] = [];
  for await (const { Reservations = [] } of paginateDescribeInstances({ client: ec2 }, {}, timeoutOptions())) {
    for (const { InstanceId, ImageId = '', State } of Reservations.flatMap(({ Instances = [] }) => Instances))
      if (State?.Name !== 'terminated') references.push({ name: `instance ${InstanceId}`, text: ImageId });
  }
  // A template keeps a version for every earlier release, so the other versions do not count.
  const versions = await readVersions(ec2, { Versions: ['$Latest'] });
  for (const request of await readVersionsOfGroups(region)) versions.push(...(await readVersions(ec2, request)));
  // CloudFormation never moves the default from the first version, and an environment's groups do not use it.
  const defaults = await readVersions(ec2, { Versions: ['$Default'] });
  versions.push(...defaults.filter((version) => !belongsToEnvironment(version)));
  for (const { LaunchTemplateId, LaunchTemplateData } of versions)
    references.push({ name: `launch template ${LaunchTemplateId}`, text: LaunchTemplateData?.ImageId ?? '' });
  return references;
}

async function readVersions(ec2: EC2, request: { LaunchTemplateId?: string; Versions: string[] }) {
  const versions: LaunchTemplateVersion[] = [];
  for await (const page of paginateDescribeLaunchTemplateVersions({ client: ec2 }, request, timeoutOptions()))
    versions.push(...(page.LaunchTemplateVersions ?? []));
  return versions;
}

function belongsToEnvironment({ LaunchTemplateData }: LaunchTemplateVersion): boolean {
  const tags = (LaunchTemplateData?.TagSpecifications ?? []).flatMap(({ Tags = [] }) => Tags);
  return tags.some(({ Key }) => Key === ENVIRONMENT_TAG);
}

function readVersionsOfGroups(region: string) {
  return withClient(new AutoScaling({ region }), async (client) => {
    const requests: { LaunchTemplateId: string; Versions: string[] }[] = [];
    for await (const page of paginateDescribeAutoScalingGroups({ client }, {}, timeoutOptions())) {
      for (const { LaunchTemplate, MixedInstancesPolicy } of page.AutoScalingGroups ?? []) {
        const { LaunchTemplateId, Version = '$Default' } =
          LaunchTemplate ?? MixedInstancesPolicy?.LaunchTemplate?.LaunchTemplateSpecification ?? {};
        if (LaunchTemplateId !== undefined) requests.push({ LaunchTemplateId, Versions: [Version] });
      }
    }
    return requests;
  });
}

/** Reads the deploy records in a region's bootstrap bucket, whichever project wrote them. They span all regions. */
export function readDeployRecords(account: string, region: string): Promise<readonly ImageReference[]> {
  const bucket = { Bucket: bootstrapName('assets', { account, region }), ExpectedBucketOwner: account };
  return withClient(new S3({ region }), async (client) => {
    const references: ImageReference[] = [];
    for await (const page of paginateListObjectsV2(
      { client },
      { ...bucket, Prefix: RECORD_PREFIX },
      timeoutOptions(),
    )) {
      for (const { Key = '' } of page.Contents ?? []) {
        const { Body } = await client.getObject({ ...bucket, Key }, timeoutOptions());
        const text = gunzipSync((await Body?.transformToByteArray()) ?? '').toString();
        references.push({ name: Key, text });
      }
    }
    return references;
  }).catch((error: unknown) => (isAwsError(error, 'NoSuchBucket') ? [] : Promise.reject(error)));
}
