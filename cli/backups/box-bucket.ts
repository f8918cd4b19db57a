/** Lists the daily backups of a box on AWS, which are the versions of one S3 object, and finds one by its time. */

import type { ListObjectVersionsCommandInput, ObjectVersion, S3 } from '@aws-sdk/client-s3';
import { timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws/aws.ts';
import { BOX_BACKUP_KEY, boxBucketName } from '../../lib/model/backup-names.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { formatBackupTime } from '../cassandra/ring/restore/backup-sets.ts';

export interface BoxBackup {
  /** The time at which S3 received it. */
  readonly name: string;
  readonly bytes: number;
  readonly url: string;
}

/** Lists the backups in one account's bucket, oldest first. */
export async function listBoxBackups(environment: Environment, account: string): Promise<readonly BoxBackup[]> {
  const sdk = (await import('@aws-sdk/client-s3')).default;
  const region = primaryRegion(environment).name;
  const bucket = boxBucketName(environment, { account, region });
  const newestFirst = await withClient(new sdk.S3({ region }), (client) => listVersions(client, bucket, account));
  return newestFirst.toReversed().map(({ Key, VersionId, LastModified, Size = 0 }) => ({
    name: formatBackupTime(Number(LastModified)),
    bytes: Size,
    url: `s3://${bucket}/${Key}?versionId=${VersionId}`,
  }));
}

async function listVersions(client: S3, bucket: string, account: string): Promise<readonly ObjectVersion[]> {
  const versions: ObjectVersion[] = [];
  let request: ListObjectVersionsCommandInput = {
    Bucket: bucket,
    Prefix: BOX_BACKUP_KEY,
    ExpectedBucketOwner: account,
  };
  for (;;) {
    const page = await client.listObjectVersions(request, timeoutOptions()).catch((cause: unknown) => {
      throw wrapAwsError(`the backups in ${bucket} cannot be listed`, cause);
    });
    versions.push(...(page.Versions ?? []));
    if (page.IsTruncated !== true) return versions;
    request = { ...request, KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
  }
}

/**
 * Finds the backup whose time starts with `input`, the value of `--backup`.
 * @throws Error that lists the candidates, unless exactly one backup matches.
 */
export function findBackup(backups: readonly BoxBackup[], input: string): BoxBackup {
  const prefix = input.trim().toUpperCase().replace(' ', 'T');
  const matches = backups.filter(({ name }) => prefix !== '' && name.startsWith(prefix));
  const [match] = matches;
  if (match !== undefined && matches.length === 1) return match;
  const candidates = matches.length > 1 ? matches : backups;
  const allowed = candidates.map(({ name }) => name).join(', ');
  throw new Error(`--backup: got "${input}", allowed: ${allowed || 'nothing, the bucket has no backups'}`);
}
