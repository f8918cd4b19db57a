/** Uploads files to an S3 bucket. */

import { createReadStream } from 'node:fs';
import { Pool } from 'undici';
import type { SignRequest } from '../aws-requests.ts';

const REQUEST_TIMEOUT_MS = 120_000;

export interface ObjectFile {
  readonly path: string;
  readonly bytes: number;
  /** SHA-256 in hex. S3 rejects a body that does not match. */
  readonly hash: string;
}

export interface Bucket {
  /** Uploads a file, replacing any object with that key. @throws unless S3 confirms the upload */
  put(key: string, file: ObjectFile): Promise<void>;
  /** Aborts any request in flight. */
  close(): Promise<void>;
}

export function openBucket({ url, sign }: { readonly url: string; readonly sign: SignRequest }): Bucket {
  const pool = new Pool(new URL(url).origin, {
    connections: 1,
    headersTimeout: REQUEST_TIMEOUT_MS,
    bodyTimeout: REQUEST_TIMEOUT_MS,
  });
  return {
    put: async (key, { path, bytes, hash }) => {
      const target = new URL(`${url}/${key}`);
      const headers = { 'content-type': 'application/gzip', 'content-length': String(bytes) };
      const signed = await sign({ method: 'PUT', url: target, headers, bodyHash: hash });
      const body = createReadStream(path);
      const response = await pool.request({ method: 'PUT', path: target.pathname, headers: signed, body });
      await response.body.dump();
      if (response.statusCode !== 200) throw new Error(`S3 responded with status ${response.statusCode}`);
    },
    close: () => pool.destroy(),
  };
}
