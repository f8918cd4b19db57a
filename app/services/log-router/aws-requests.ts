/** Signs OpenSearch and S3 requests with SigV4, to avoid loading their large SDK clients. */

import { createHash, createHmac, type Hash, type Hmac } from 'node:crypto';
import type { Environment } from '../../platform/settings/config.ts';

interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface AwsRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  /** SHA-256 of the body, in hex. */
  readonly bodyHash: string;
}

/** @returns the signed headers to send with the request */
export type SignRequest = (request: AwsRequest) => Promise<Readonly<Record<string, string>>>;

/** Returns the AWS SDK's default credential provider, which uses the instance role on EC2. */
export async function findCredentials(): Promise<() => Promise<Credentials>> {
  const { default: provider } = await import('@aws-sdk/credential-provider-node');
  return provider.defaultProvider();
}

/** Creates a request signer for one service and region. */
export async function createRequestSigner(options: {
  readonly service: 'es' | 's3';
  readonly region: string;
  readonly credentials: () => Promise<Credentials>;
  /** ms since the epoch */
  readonly now: () => number;
}): Promise<SignRequest> {
  const { default: signature } = await import('@smithy/signature-v4');
  const signer = new signature.SignatureV4({ ...options, sha256: Sha256, uriEscapePath: options.service !== 's3' });
  return async ({ method, url, headers, bodyHash }) => {
    const request = {
      method,
      protocol: url.protocol,
      hostname: url.hostname,
      path: url.pathname,
      query: Object.fromEntries(url.searchParams),
      headers: { ...headers, host: url.host, 'x-amz-content-sha256': bodyHash },
    };
    const signed = await signer.sign(request, { signingDate: new Date(options.now()) });
    return signed.headers;
  };
}

/** Returns a bucket's URL. Like the AWS SDK, it honors `AWS_ENDPOINT_URL_S3`, which tests set. */
export function bucketUrl(bucket: string, region: string, environment: Environment): string {
  const { AWS_ENDPOINT_URL_S3: endpoint } = environment;
  return endpoint === undefined ? `https://${bucket}.s3.${region}.amazonaws.com` : `${endpoint}/${bucket}`;
}

/** The hash interface that SignatureV4 expects: SHA-256, or HMAC-SHA-256 if a secret is given. */
class Sha256 {
  readonly #hash: Hash | Hmac;
  constructor(secret?: string | ArrayBuffer | ArrayBufferView) {
    this.#hash = secret === undefined ? createHash('sha256') : createHmac('sha256', bytesOf(secret));
  }
  update(data: string | ArrayBuffer | ArrayBufferView): void {
    this.#hash.update(bytesOf(data));
  }
  async digest(): Promise<Uint8Array> {
    return this.#hash.digest();
  }
}

function bytesOf(data: string | ArrayBuffer | ArrayBufferView): Uint8Array {
  if (typeof data === 'string') return Buffer.from(data);
  return ArrayBuffer.isView(data)
    ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
    : new Uint8Array(data);
}
