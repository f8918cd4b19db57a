/** The CloudTrail trail of an environment with `security.trail: 'create'`. */

import { CfnTrail } from 'aws-cdk-lib/aws-cloudtrail';
import { Construct } from 'constructs';
import type { Environment, Region } from '../../regions/schema.ts';
import { LogArchive } from '../logs/log-archive.ts';
import { trailBucketName, trailName } from '../model/names.ts';
import { allowedTo } from '../model/policy.ts';

const CLOUDTRAIL = { Service: 'cloudtrail.amazonaws.com' };

export interface TrailProps {
  readonly environment: Environment;
  readonly region: Region;
}

/**
 * Records the account's management events in all regions, including reads such as `GetSecretValue`.
 * Resources: a multi-region trail with log file validation, and a retained bucket to which only that trail can write.
 * Failure behavior: events arrive late while the bucket's region is down. The service does not depend on the trail.
 */
export class Trail extends Construct {
  constructor(scope: Construct, id: string, { environment, region }: TrailProps) {
    super(scope, id);
    const { account } = environment;
    const name = trailName(environment);
    const bucketName = trailBucketName(environment, region);
    const bucketArn = `arn:aws:s3:::${bucketName}`;
    const fromThisTrail = {
      StringEquals: { 'aws:SourceArn': `arn:aws:cloudtrail:${region.name}:${account}:trail/${name}` },
    };
    const archive = new LogArchive(this, 'Archive', {
      environment,
      region,
      bucketName,
      statements: [
        allowedTo(CLOUDTRAIL, ['s3:GetBucketAcl'], [bucketArn], fromThisTrail),
        allowedTo(CLOUDTRAIL, ['s3:PutObject'], [`${bucketArn}/AWSLogs/${account}/*`], fromThisTrail),
      ],
    });
    // Without event selectors, a trail records all management events, both reads and writes.
    const trail = new CfnTrail(this, 'Trail', {
      trailName: name,
      s3BucketName: bucketName,
      isLogging: true,
      isMultiRegionTrail: true,
      includeGlobalServiceEvents: true,
      enableLogFileValidation: true,
    });
    // CloudTrail checks the bucket policy when the trail is created.
    trail.node.addDependency(archive);
  }
}
