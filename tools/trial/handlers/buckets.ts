/** Resource handlers for S3 buckets and bucket policies. */

import { items, members, type Properties } from '../../../operator/assembly.ts';
import { type Ask, documentText, type ResourceHandlers, tagsOf } from './resource-handler.ts';

export const BUCKETS: ResourceHandlers = {
  'AWS::S3::Bucket': {
    make: async (site, declared) => {
      const Bucket = String(declared['BucketName'] ?? site.generatedName(63).toLowerCase());
      const place = site.region === 'us-east-1' ? undefined : { LocationConstraint: site.region };
      await site.call('s3:CreateBucket', { Bucket, CreateBucketConfiguration: place });
      await site.call('s3:PutBucketTagging', { Bucket, Tagging: { TagSet: tagsOf(site, declared['Tags']) } });
      const {
        BucketEncryption: encryption,
        LifecycleConfiguration: lifecycle,
        OwnershipControls: owner,
        PublicAccessBlockConfiguration: access,
        VersioningConfiguration: versions,
      } = declared;
      if (encryption !== undefined) {
        const rules = items(members(encryption)['ServerSideEncryptionConfiguration']).map(members);
        const Rules = rules.map(({ ServerSideEncryptionByDefault: one, ...rest }) => ({
          ...rest,
          ApplyServerSideEncryptionByDefault: one,
        }));
        await site.call('s3:PutBucketEncryption', { Bucket, ServerSideEncryptionConfiguration: { Rules } });
      }
      if (lifecycle !== undefined) {
        const Rules = items(members(lifecycle)['Rules']).map(members).map(lifecycleRule);
        await site.call('s3:PutBucketLifecycleConfiguration', { Bucket, LifecycleConfiguration: { Rules } });
      }
      if (owner !== undefined) await site.call('s3:PutBucketOwnershipControls', { Bucket, OwnershipControls: owner });
      if (access !== undefined) {
        await site.call('s3:PutPublicAccessBlock', { Bucket, PublicAccessBlockConfiguration: access });
      }
      if (versions !== undefined)
        await site.call('s3:PutBucketVersioning', { Bucket, VersioningConfiguration: versions });
      return { physicalId: Bucket, attributes: { Arn: `arn:aws:s3:::${Bucket}` } };
    },
    read: async (ask, { physicalId: Bucket }) => ({
      BucketName: Bucket,
      OwnershipControls: (await ask('s3:GetBucketOwnershipControls', { Bucket }))['OwnershipControls'] ?? null,
      PublicAccessBlockConfiguration:
        (await ask('s3:GetPublicAccessBlock', { Bucket }))['PublicAccessBlockConfiguration'] ?? null,
      VersioningConfiguration: await ask('s3:GetBucketVersioning', { Bucket }),
      BucketEncryption: { ServerSideEncryptionConfiguration: await encryptionRules(ask, Bucket) },
    }),
    taken: async (ask) => items((await ask('s3:ListBuckets'))['Buckets']).map((one) => String(members(one)['Name'])),
    // The S3 API represents lifecycle rules differently from CloudFormation.
    writeOnly: ['LifecycleConfiguration'],
  },
  'AWS::S3::BucketPolicy': {
    make: async (site, { Bucket, PolicyDocument: policy }) => {
      await site.call('s3:PutBucketPolicy', { Bucket, Policy: documentText(policy) });
      return { physicalId: String(Bucket), attributes: {} };
    },
    read: async (ask, { physicalId: Bucket }) => ({
      Bucket,
      PolicyDocument: (await ask('s3:GetBucketPolicy', { Bucket }))['Policy'] ?? null,
    }),
  },
};

async function encryptionRules(ask: Ask, Bucket: string) {
  const { ServerSideEncryptionConfiguration: encryption } = await ask('s3:GetBucketEncryption', { Bucket });
  return items(members(encryption)['Rules']).map((rule) => ({
    ServerSideEncryptionByDefault: members(rule)['ApplyServerSideEncryptionByDefault'] ?? null,
  }));
}

/** Converts a CloudFormation lifecycle rule (`ExpirationInDays`) to the S3 API format (`Expiration.Days`). */
function lifecycleRule(rule: Properties): object {
  const { ExpirationInDays: days, ExpiredObjectDeleteMarker: marker, Transitions: transitions, ...rest } = rule;
  return {
    Filter: { Prefix: '' },
    ...rest,
    ID: rest['Id'],
    Id: undefined,
    Expiration: { Days: days, ExpiredObjectDeleteMarker: marker },
    Transitions: items(transitions)
      .map(members)
      .map(({ TransitionInDays: Days, StorageClass }) => ({ Days, StorageClass })),
  };
}
