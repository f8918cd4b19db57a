/**
 * A fake storage node, written only from the published protocol. It shares a secret with the token server, but no code.
 */

import { createHmac, hkdfSync, timingSafeEqual } from 'node:crypto';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
// @ts-expect-error it has no types
import { client, server as hawkServer } from '@hapi/hawk';

const TAG_BYTES = 32;

export interface StorageNode {
  /** The node URL that tokens contain. */
  readonly url: string;
  /** A token signed with any of these secrets is accepted. */
  readonly secrets: string[];
  /** The uids for which a DELETE was received. */
  readonly deleted: number[];
  /** All requests, including rejected ones, in response order. */
  readonly received: { readonly method: string; readonly path: string; readonly status: number }[];
  stop(): Promise<void>;
}

/** An authenticated request for the user's own data. */
interface NodeRequest {
  /** The payload of the token. */
  readonly token: Readonly<Record<string, unknown>> & { readonly uid: number };
}

export interface NodeResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** JSON, unless `headers` sets another content type. */
  readonly body: string;
}

/** Echoes the token's payload, with the timestamp header that every storage response has. */
export const echoToken = ({ token }: NodeRequest): NodeResponse => ({
  status: 200,
  headers: { 'x-weave-timestamp': (Date.now() / 1000).toFixed(2) },
  body: JSON.stringify(token),
});
const errorResponse = (status: number, error: string): NodeResponse => ({ status, body: JSON.stringify({ error }) });

/**
 * Starts a node on loopback.
 * @param serve handles authenticated requests. By default it echoes the token's payload.
 */
export async function startStorageNode(
  serve: (request: NodeRequest) => NodeResponse = echoToken,
): Promise<StorageNode> {
  const handle = async (request: IncomingMessage): Promise<NodeResponse> => {
    const { method = '', url: path = '' } = request;
    // The Hawk library verifies the request with the key derived from the token.
    const checked = await hawkServer
      .authenticate(request, (id: string) => credentialsOf(id, { secrets: node.secrets, node: node.url }))
      .catch((error: Error) => error);
    if (checked instanceof Error) return errorResponse(401, checked.message);
    const token = checked.credentials.payload;
    const [, uid] = /^\/1\.5\/(\d{1,10})(\/|$)/.exec(path) ?? [];
    if (Number(uid) !== token.uid) return errorResponse(403, 'another user');
    if (method === 'DELETE') node.deleted.push(token.uid);
    return serve({ token });
  };
  const http: Server = createServer(async (request, response) => {
    const { status, headers, body } = await handle(request).catch((error) => errorResponse(500, String(error)));
    node.received.push({ method: request.method ?? '', path: request.url ?? '', status });
    response.writeHead(status, { 'content-type': 'application/json', ...headers }).end(body);
  });
  await new Promise<void>((resolve) => http.listen(0, '127.0.0.1', resolve));
  const node: StorageNode = {
    url: `http://127.0.0.1:${(http.address() as AddressInfo).port}`,
    secrets: [],
    deleted: [],
    received: [],
    stop: () => new Promise((resolve) => void http.close(() => resolve()).closeAllConnections()),
  };
  return node;
}

/** Verifies a token's HMAC (its last 32 bytes), expiry and node, and derives its Hawk key. */
function credentialsOf(token: string, { secrets, node }: { secrets: readonly string[]; node: string }) {
  const bytes = Buffer.from(token.replaceAll('-', '+').replaceAll('_', '/'), 'base64');
  const text = bytes.subarray(0, -TAG_BYTES);
  const tag = bytes.subarray(-TAG_BYTES);
  const secret = secrets.find((one) => {
    const key = Buffer.from(hkdfSync('sha256', one, Buffer.alloc(32), 'services.mozilla.com/tokenlib/v1/signing', 32));
    return timingSafeEqual(createHmac('sha256', key).update(text).digest(), tag);
  });
  if (secret === undefined) return null;
  const payload = JSON.parse(text.toString('utf8'));
  if (payload.expires <= Date.now() / 1000 || payload.node !== node) return null;
  if (!/^[A-Za-z0-9=\-_]{1,64}$/.test(payload.fxa_kid) || !/^[0-9a-f]{32}$/.test(payload.hashed_fxa_uid)) return null;
  const info = `services.mozilla.com/tokenlib/v1/derive/${token}`;
  const derived = Buffer.from(hkdfSync('sha256', secret, payload.salt, info, 32)).toString('base64');
  const key = derived.replaceAll('+', '-').replaceAll('/', '_');
  return { id: token, key, algorithm: 'sha256', payload };
}

/**
 * Sends a request as a Sync client does, without a payload hash.
 * @returns the status, headers and parsed JSON body.
 */
export async function callStorageNode(
  token: { readonly id: string; readonly key: string; readonly api_endpoint: string },
  { method = 'GET', path = '/info/collections', headers = {}, body }: NodeCallOptions = {},
): Promise<{ status: number; headers: Headers; body: Record<string, unknown> }> {
  const url = token.api_endpoint + path;
  const credentials = { id: token.id, key: token.key, algorithm: 'sha256' };
  const { header } = client.header(url, method, { credentials });
  const response = await fetch(url, { method, headers: { ...headers, authorization: header }, body });
  const text = await response.text();
  return { status: response.status, headers: response.headers, body: text === '' ? undefined : JSON.parse(text) };
}

interface NodeCallOptions {
  readonly method?: string;
  /** Relative to the user's endpoint, including the query string. */
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}
