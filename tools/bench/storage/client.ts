/** An HTTP client that sends single signed requests to the Sync storage service in a benchmark. */

import { Agent, request as httpRequest } from 'node:http';
import type { StorageEndpoint } from './endpoint.ts';

export interface UserRequest {
  readonly uid: number;
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly path: string;
  readonly body?: string | Buffer;
}

export interface Response {
  readonly status: number;
  readonly bytes: number;
  /** The start of the response body, or all of it if it is short. */
  readonly bodyStart: string;
  readonly nextOffset: string | undefined;
}

const agent = new Agent({ keepAlive: true });

/** Sends a request and reads the whole response, but keeps only the start of the body. */
export function send(service: StorageEndpoint, { uid, method, path, body }: UserRequest): Promise<Response> {
  const { path: resource, headers: headerLine } = service.request(method, uid, path);
  // The signature comes as a raw header line, so strip the header name.
  const headers = {
    authorization: headerLine.slice(headerLine.indexOf(' ') + 1).trim(),
    'content-type': 'application/json',
  };
  return new Promise((resolve, reject) => {
    const request = httpRequest(service.url + resource, { method, headers, agent }, (response) => {
      let bytes = 0;
      let start = '';
      response.on('data', (chunk: Buffer) => {
        if (bytes === 0) start = chunk.toString('utf8', 0, 1000);
        bytes += chunk.length;
      });
      const nextOffset = response.headers['x-weave-next-offset']?.toString();
      response
        .on('error', reject)
        .on('end', () => resolve({ status: response.statusCode ?? 0, bytes, bodyStart: start, nextOffset }));
    });
    request.on('error', reject).end(body);
  });
}

/** @throws Error unless the request succeeds */
export async function sendOk(service: StorageEndpoint, call: UserRequest): Promise<Response> {
  const response = await send(service, call);
  if (response.status >= 300)
    throw new Error(`${call.method} ${call.path} returned ${response.status} ${response.bodyStart}`);
  return response;
}
