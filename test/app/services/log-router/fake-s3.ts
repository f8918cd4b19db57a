/** A fake S3 server that verifies payload hashes and supports injected failures. */

import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gunzipSync } from 'node:zlib';

export interface FakeS3 {
  readonly url: string;
  /** Every body uploaded to each key. */
  readonly objects: ReadonlyMap<string, readonly Buffer[]>;
  /** Error statuses for the next requests, which then store nothing. */
  readonly nextFailures: number[];
  close(): void;
}

export async function startFakeS3(): Promise<FakeS3> {
  const objects = new Map<string, Buffer[]>();
  const nextFailures: number[] = [];
  const server = createServer(async (request, response) => {
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(chunk);
    const body = Buffer.concat(chunks);
    const hash = createHash('sha256').update(body).digest('hex');
    const { authorization = '', 'x-amz-content-sha256': claimed } = request.headers;
    const isSigned = /^AWS4-HMAC-SHA256 Credential=.*\/s3\/aws4_request, /.test(authorization);
    const status = nextFailures.shift() ?? (request.method === 'PUT' && isSigned && claimed === hash ? 200 : 400);
    const key = request.url ?? '';
    if (status === 200) objects.set(key, [...(objects.get(key) ?? []), body]);
    response.writeHead(status).end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    objects,
    nextFailures,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

/** Decompresses and parses an archive object. */
export function linesOf(object: Buffer | undefined): readonly Readonly<Record<string, unknown>>[] {
  const text = object === undefined ? '' : gunzipSync(object).toString();
  return text
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
}
