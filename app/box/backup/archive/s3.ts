/** Reads and writes a backup in S3, with the SDK's default credentials and region. */

import { randomUUID } from 'node:crypto';
import type { Readable } from 'node:stream';
import type {
  CompletedPart,
  CompleteMultipartUploadRequest,
  S3,
  S3ServiceException,
  StorageClass,
} from '@aws-sdk/client-s3';
import { isAwsError, timeoutOptions, withClient, wrapAwsError } from '../../../platform/aws/aws.ts';

/** S3 allows 10,000 parts, so an archive can have 312 GiB. One part is in memory at a time. */
const PART_BYTES = 32 * 2 ** 20;
/** How long a connection may be silent. A large transfer has no other time limit. */
const IDLE_TIMEOUT_MS = 60_000;
/** The metadata field by which an upload recognizes its own object. */
const UPLOAD_MARK = 'picl-idp-upload';
const HTTP_BAD_REQUEST = 400;

export interface UploadOptions {
  /** @default STANDARD */
  readonly storageClass?: StorageClass | undefined;
  /** Only for a bucket that keeps versions. @default false */
  readonly overwrites?: boolean | undefined;
}

export function isS3Url(file: string): boolean {
  return file.startsWith('s3://');
}

function parseS3Url(url: string) {
  const [, Bucket, Key, VersionId] = /^s3:\/\/([^/]+)\/([^?]*[^?/])(?:\?versionId=(.+))?$/.exec(url) ?? [];
  if (Key === undefined) throw new Error(`got "${url}", allowed: s3://BUCKET/KEY or s3://BUCKET/KEY?versionId=ID`);
  return { Bucket, Key, VersionId };
}

function parseUploadUrl(url: string) {
  const { Bucket, Key, VersionId } = parseS3Url(url);
  if (VersionId !== undefined) throw new Error(`got "${url}", allowed: s3://BUCKET/KEY without a version`);
  return { Bucket, Key };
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

/**
 * Refuses an existing object before the work of a backup. Only a caller who may read the object learns of it here.
 * The upload checks again, which needs only `s3:PutObject`.
 */
export async function checkNewObject(url: string): Promise<void> {
  const found = await withClient(await createClient(), (client) => findObject(client, url));
  if (found.state === 'present') throw existsError(url);
}

function existsError(url: string): Error {
  return new Error(`${url} exists and will not be overwritten: choose another key, for example one with the date`);
}

type FoundObject =
  { readonly state: 'present'; readonly mark: string | undefined } | { readonly state: 'absent' | 'unknown' };

function findObject(client: S3, url: string): Promise<FoundObject> {
  return client.headObject(parseUploadUrl(url), timeoutOptions()).then(
    ({ Metadata }) => ({ state: 'present', mark: Metadata?.[UPLOAD_MARK] }),
    (error: unknown) => ({ state: isAwsError(error, 'NotFound') ? 'absent' : 'unknown' }),
  );
}

/** The object appears only when the whole archive has been uploaded. @returns its size in bytes */
export async function uploadToS3(
  url: string,
  archive: AsyncIterable<Buffer>,
  { storageClass, overwrites = false }: UploadOptions = {},
): Promise<number> {
  const { Bucket, Key } = parseUploadUrl(url);
  const mark = randomUUID();
  const fail = (cause: unknown): never => {
    throw wrapAwsError(`${url} cannot be written`, cause);
  };
  // A bucket with Object Lock requires a checksum.
  const ChecksumAlgorithm = 'CRC32';
  return withClient(await createClient(), async (client) => {
    const { UploadId } = await client
      .createMultipartUpload({
        Bucket,
        Key,
        ChecksumAlgorithm,
        StorageClass: storageClass,
        Metadata: { [UPLOAD_MARK]: mark },
      })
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
      const request = { ...upload, MultipartUpload: { Parts }, IfNoneMatch: overwrites ? undefined : '*' };
      await completeUpload(client, request, { url, mark });
    } catch (error) {
      // The first error matters more. A lifecycle rule can remove the parts later.
      await client.abortMultipartUpload(upload).catch(() => undefined);
      throw error;
    }
    return bytes;
  });
}

/** The SDK retries a request whose response is lost. S3 may then reject the retry because of the upload's own object. */
async function completeUpload(
  client: S3,
  request: CompleteMultipartUploadRequest,
  { url, mark }: Record<'url' | 'mark', string>,
): Promise<void> {
  try {
    await client.completeMultipartUpload(request);
  } catch (cause) {
    const found = await findObject(client, url);
    if (found.state === 'present' && found.mark === mark) return;
    // Some S3-compatible stores have no conditional writes. For them, having just seen no object must suffice.
    if (request.IfNoneMatch !== undefined && isAwsError(cause, 'NotImplemented') && found.state === 'absent')
      return completeUpload(client, { ...request, IfNoneMatch: undefined }, { url, mark });
    throw explainFailedCompletion(cause, url, found);
  }
}

function explainFailedCompletion(cause: unknown, url: string, found: FoundObject): Error {
  const { attempts = 1, httpStatusCode = 0 } = (cause as Partial<S3ServiceException>).$metadata ?? {};
  const isRejectedAtOnce = attempts === 1 && httpStatusCode >= HTTP_BAD_REQUEST;
  if (found.state === 'unknown' && !isRejectedAtOnce)
    return wrapAwsError(
      `S3 did not confirm the upload, so ${url} may or may not be this backup: check its time with backup --verify`,
      cause,
    );
  return isAwsError(cause, 'PreconditionFailed') ? existsError(url) : wrapAwsError(`${url} cannot be written`, cause);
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
