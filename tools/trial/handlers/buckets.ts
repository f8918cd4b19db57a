/**
 * Resource handlers for `npm run trial`, which emulates CloudFormation on moto (the AWS API mock). This file covers S3
 * buckets and bucket policies.
 * `create` calls the service API with the declared properties. `read` fetches the actual properties for comparison.
 * `writeOnly` properties are compared only if `read` returns them. `taken` lists the names already in use.
 */

import { asArray, asObject, type Properties } from '../../../cli/topology/assembly.ts';
import { type ReadCall, type ResourceHandlers, toJsonString, withStackTags } from './resource-handler.ts';

export const BUCKET_HANDLERS: ResourceHandlers = {
  'AWS::S3::Bucket': {
    create: async (context, declared) => {
      const Bucket = String(declared['BucketName'] ?? context.generatedName(63).toLowerCase());
      const location = context.region === 'us-east-1' ? undefined : { LocationConstraint: context.region };
      await context.call('s3:CreateBucket', {
        Bucket,
        CreateBucketConfiguration: location,
        ObjectLockEnabledForBucket: declared['ObjectLockEnabled'],
      });
      await context.call('s3:PutBucketTagging', {
        Bucket,
        Tagging: { TagSet: withStackTags(context, declared['Tags']) },
      });
      const {
        BucketEncryption: encryption,
        LifecycleConfiguration: lifecycle,
        ObjectLockConfiguration: lock,
        OwnershipControls: ownership,
        PublicAccessBlockConfiguration: publicAccessBlock,
        VersioningConfiguration: versioning,
      } = declared;
      if (encryption !== undefined) {
        const rules = asArray(asObject(encryption)['ServerSideEncryptionConfiguration']).map(asObject);
        const Rules = rules.map(({ ServerSideEncryptionByDefault: defaultEncryption, ...rest }) => ({
          ...rest,
          ApplyServerSideEncryptionByDefault: defaultEncryption,
        }));
        await context.call('s3:PutBucketEncryption', { Bucket, ServerSideEncryptionConfiguration: { Rules } });
      }
      if (lifecycle !== undefined) {
        const Rules = asArray(asObject(lifecycle)['Rules']).map(asObject).map(lifecycleRule);
        await context.call('s3:PutBucketLifecycleConfiguration', { Bucket, LifecycleConfiguration: { Rules } });
      }
      if (ownership !== undefined)
        await context.call('s3:PutBucketOwnershipControls', { Bucket, OwnershipControls: ownership });
      if (publicAccessBlock !== undefined) {
        await context.call('s3:PutPublicAccessBlock', { Bucket, PublicAccessBlockConfiguration: publicAccessBlock });
      }
      if (versioning !== undefined)
        await context.call('s3:PutBucketVersioning', { Bucket, VersioningConfiguration: versioning });
      if (lock !== undefined)
        await context.call('s3:PutObjectLockConfiguration', { Bucket, ObjectLockConfiguration: lock });
      const RegionalDomainName = `${Bucket}.s3.${context.region}.amazonaws.com`;
      return { physicalId: Bucket, attributes: { Arn: `arn:aws:s3:::${Bucket}`, RegionalDomainName } };
    },
    read: async (query, { physicalId: Bucket }, declared) => ({
      BucketName: Bucket,
      ...(declared['ObjectLockEnabled'] === true && (await objectLock(query, Bucket))),
      OwnershipControls: (await query('s3:GetBucketOwnershipControls', { Bucket }))['OwnershipControls'] ?? null,
      PublicAccessBlockConfiguration:
        (await query('s3:GetPublicAccessBlock', { Bucket }))['PublicAccessBlockConfiguration'] ?? null,
      VersioningConfiguration: await query('s3:GetBucketVersioning', { Bucket }),
      BucketEncryption: { ServerSideEncryptionConfiguration: await encryptionRules(query, Bucket) },
    }),
    taken: async (query) =>
      asArray((await query('s3:ListBuckets'))['Buckets']).map((bucket) => String(asObject(bucket)['Name'])),
    // The S3 API represents lifecycle rules differently from CloudFormation.
    writeOnly: ['LifecycleConfiguration'],
  },
  'AWS::S3::BucketPolicy': {
    create: async (context, { Bucket, PolicyDocument: policy }) => {
      await context.call('s3:PutBucketPolicy', { Bucket, Policy: toJsonString(policy) });
      return { physicalId: String(Bucket), attributes: {} };
    },
    read: async (query, { physicalId: Bucket }) => ({
      Bucket,
      PolicyDocument: (await query('s3:GetBucketPolicy', { Bucket }))['Policy'] ?? null,
    }),
  },
};

async function objectLock(query: ReadCall, Bucket: string) {
  const { ObjectLockConfiguration: lock = null } = await query('s3:GetObjectLockConfiguration', { Bucket });
  return { ObjectLockEnabled: asObject(lock)['ObjectLockEnabled'] === 'Enabled', ObjectLockConfiguration: lock };
}

async function encryptionRules(query: ReadCall, Bucket: string) {
  const { ServerSideEncryptionConfiguration: encryption } = await query('s3:GetBucketEncryption', { Bucket });
  return asArray(asObject(encryption)['Rules']).map((rule) => ({
    ServerSideEncryptionByDefault: asObject(rule)['ApplyServerSideEncryptionByDefault'] ?? null,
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
    Transitions: asArray(transitions)
      .map(asObject)
      .map(({ TransitionInDays: Days, StorageClass }) => ({ Days, StorageClass })),
  };
}
