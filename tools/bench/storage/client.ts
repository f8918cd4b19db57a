/** An HTTP client that sends single signed requests to the Sync storage service in a benchmark. */

import { Agent, request as httpRequest } from 'node:http';
import type { StorageService } from './environment.ts';

export interface UserCall {
  readonly uid: number;
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly path: string;
  readonly body?: string | Buffer;
}

export interface Response {
  readonly status: number;
  readonly bytes: number;
  /** The start of the response body, or all of it if it is short. */
  readonly start: string;
  readonly nextOffset: string | undefined;
}

const agent = new Agent({ keepAlive: true });

/** Sends a request and reads the whole response, but keeps only the start of the body. */
export function send(service: StorageService, { uid, method, path, body }: UserCall): Promise<Response> {
  const { path: resource, headers: line } = service.request(method, uid, path);
  // The signature comes as a raw header line, so strip the header name.
  const headers = { authorization: line.slice(line.indexOf(' ') + 1).trim(), 'content-type': 'application/json' };
  return new Promise((resolve, reject) => {
    const request = httpRequest(service.url + resource, { method, headers, agent }, (response) => {
      let [bytes, start] = [0, ''];
      response.on('data', (part: Buffer) => {
        if (bytes === 0) start = part.toString('utf8', 0, 1000);
        bytes += part.length;
      });
      const nextOffset = response.headers['x-weave-next-offset']?.toString();
      response
        .on('error', reject)
        .on('end', () => resolve({ status: response.statusCode ?? 0, bytes, start, nextOffset }));
    });
    request.on('error', reject).end(body);
  });
}

/** @throws Error unless the request succeeds */
export async function sendOk(service: StorageService, call: UserCall): Promise<Response> {
  const response = await send(service, call);
  if (response.status >= 300)
    throw new Error(`${call.method} ${call.path} returned ${response.status} ${response.start}`);
  return response;
}
