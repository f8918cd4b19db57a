/** Tests that `backup s3://` overwrites nothing, against a stand-in that can deny reads and lose responses. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { backUp } from '../../../../app/box/backup/create/back-up.ts';
import { command } from '../../../support/cli/backups.ts';
import { makeStoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const URL = 's3://bucket/box.tar.gz';
const EXISTS = `${URL} exists and will not be overwritten`;
const EARLIER = 'an earlier upload';

let server: Server;
let folder: string;
let bucket: { allowsReads: boolean; losesResponse: boolean; hasConditions: boolean };
/** The mark of the upload that wrote the object, if there is one. */
let stored: string | undefined;
let uploading: string;
let methods: string[];

const failure = (status: number, code: string) => ({ status, body: `<Error><Code>${code}</Code></Error>` });

/** @returns undefined if the response is lost */
function respond({ method, url = '', headers }: IncomingMessage): { status: number; body?: string } | undefined {
  if (method === 'HEAD') return { status: bucket.allowsReads ? (stored ? 200 : 404) : 403 };
  if (url.includes('?uploads')) uploading = String(headers['x-amz-meta-picl-idp-upload']);
  if (method === 'POST' && url.includes('uploadId=')) return complete(headers['if-none-match'] === '*');
  return { status: 200, body: '<Result><UploadId>1</UploadId></Result>' };
}

function complete(isConditional: boolean) {
  if (isConditional && !bucket.hasConditions) return failure(501, 'NotImplemented');
  if (isConditional && stored !== undefined) return failure(412, 'PreconditionFailed');
  stored = uploading;
  return bucket.losesResponse ? undefined : { status: 200, body: '<Result></Result>' };
}

beforeEach(async () => {
  ({ folder } = await makeStoppedBox(join(tempDir(), 'data')));
  bucket = { allowsReads: true, losesResponse: false, hasConditions: true };
  stored = undefined;
  methods = [];
  server = createServer(async (request, response) => {
    await buffer(request);
    methods.push(String(request.method));
    const reply = respond(request);
    if (reply === undefined) request.socket.destroy();
    else response.writeHead(reply.status, { etag: '"1"', 'x-amz-meta-picl-idp-upload': stored ?? '' }).end(reply.body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  jest.replaceProperty(process, 'env', {
    ...process.env,
    AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
});
afterEach(() => {
  jest.restoreAllMocks();
  server.close().closeAllConnections();
});

const run = () => command('backup', URL, '--data', folder);

test('an existing object is refused before the snapshot', async () => {
  stored = EARLIER;
  await expect(run()).rejects.toThrow(EXISTS);
  expect(methods).toEqual(['HEAD']);
  expect(() => readFileSync(join(folder, 'backups'))).toThrow('ENOENT');
});

test('a caller who may only write creates an object, but does not replace it, and aborts that upload', async () => {
  bucket.allowsReads = false;
  await run();
  const first = stored;
  await expect(run()).rejects.toThrow(EXISTS);
  expect([stored, methods.at(-1)]).toEqual([first, 'DELETE']);
});

test('an upload whose response is lost recognizes its own object', async () => {
  bucket.losesResponse = true;
  expect(await run()).toMatchObject({ code: 0 });
});

test('a caller who may only write is told that the outcome of a lost response is unknown', async () => {
  bucket = { ...bucket, losesResponse: true, allowsReads: false };
  await expect(run()).rejects.toThrow(`${URL} may or may not be this backup`);
});

test('a store without conditional writes gets an object only if it shows that there is none', async () => {
  bucket.hasConditions = false;
  await run();
  const first = stored;
  bucket.allowsReads = false;
  await expect(run()).rejects.toThrow(`${URL} cannot be written`);
  expect(stored).toBe(first);
});

test('the job of a box on AWS replaces its object', async () => {
  stored = EARLIER;
  const umask = process.umask();
  const output = { log: () => undefined, error: () => undefined };
  await backUp(URL, { data: folder, json: true, s3: { overwrites: true } }, output).finally(() => process.umask(umask));
  expect(stored).toBe(uploading);
});
