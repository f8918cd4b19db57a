/** Reads and writes a backup in S3, with the SDK's default credentials and region. */

import type { Readable } from 'node:stream';
import type { CompletedPart, S3, StorageClass } from '@aws-sdk/client-s3';
import { withClient, wrapAwsError } from '../../../platform/aws/aws.ts';

/** S3 allows 10,000 parts, so an archive can have 312 GiB. One part is in memory at a time. */
const PART_BYTES = 32 * 2 ** 20;
/** How long a connection may be silent. A large transfer has no other time limit. */
const IDLE_TIMEOUT_MS = 60_000;

export function isS3Url(file: string): boolean {
  return file.startsWith('s3://');
}

function parseS3Url(url: string) {
  const [, Bucket, Key, VersionId] = /^s3:\/\/([^/]+)\/([^?]*[^?/])(?:\?versionId=(.+))?$/.exec(url) ?? [];
  if (Key === undefined) throw new Error(`got "${url}", allowed: s3://BUCKET/KEY or s3://BUCKET/KEY?versionId=ID`);
  return { Bucket, Key, VersionId };
}

async function createClient(): Promise<S3> {
  const { S3 } = (await import('@aws-sdk/client-s3')).default;
  return new S3({ requestHandler: { connectionTimeout: IDLE_TIMEOUT_MS, socketTimeout: IDLE_TIMEOUT_MS } });
}

/** The caller must destroy the stream. */
export async function openS3Object(url: string): Promise<{ size: number | undefined; stream: Readable }> {
  const object = parseS3Url(url);
  const client = await createClient();
  const { Body: body, ContentLength: size } = await client.getObject(object).catch((cause: unknown) => {
    client.destroy();
    throw wrapAwsError(`${url} cannot be read`, cause);
  });
  return { size, stream: (body as Readable).once('close', () => client.destroy()) };
}

/** The object appears only when the whole archive has been uploaded. @returns its size in bytes */
export async function uploadToS3(
  url: string,
  archive: AsyncIterable<Buffer>,
  storageClass?: StorageClass,
): Promise<number> {
  const { Bucket, Key, VersionId } = parseS3Url(url);
  if (VersionId !== undefined) throw new Error(`got "${url}", allowed: s3://BUCKET/KEY without a version`);
  const fail = (cause: unknown): never => {
    throw wrapAwsError(`${url} cannot be written`, cause);
  };
  // A bucket with Object Lock requires a checksum.
  const ChecksumAlgorithm = 'CRC32';
  return withClient(await createClient(), async (client) => {
    const { UploadId } = await client
      .createMultipartUpload({ Bucket, Key, ChecksumAlgorithm, StorageClass: storageClass })
      .catch(fail);
    const upload = { Bucket, Key, UploadId };
    const Parts: CompletedPart[] = [];
    let bytes = 0;
    try {
      for await (const Body of inParts(archive)) {
        const PartNumber = Parts.length + 1;
        const part = await client.uploadPart({ ...upload, PartNumber, Body, ChecksumAlgorithm }).catch(fail);
        Parts.push({ PartNumber, ETag: part.ETag, ChecksumCRC32: part.ChecksumCRC32 });
        bytes += Body.length;
      }
      await client.completeMultipartUpload({ ...upload, MultipartUpload: { Parts } }).catch(fail);
    } catch (error) {
      // The first error matters more. A lifecycle rule can remove the parts later.
      await client.abortMultipartUpload(upload).catch(() => undefined);
      throw error;
    }
    return bytes;
  });
}

async function* inParts(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  const pending: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    pending.push(chunk);
    bytes += chunk.length;
    if (bytes < PART_BYTES) continue;
    yield Buffer.concat(pending.splice(0));
    bytes = 0;
  }
  if (bytes > 0) yield Buffer.concat(pending);
}
