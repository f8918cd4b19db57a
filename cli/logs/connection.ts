/**
 * Connects `picl-idp logs` to OpenSearch. Requests either go through an SSM tunnel and are signed with the operator's
 * credentials (SigV4), or go directly to a URL unsigned.
 */

import { createHash } from 'node:crypto';
import { buildConnector, Client } from 'undici';
import { tryParseJson } from '../../app/platform/text/json-depth.ts';
import {
  type AwsRequest,
  createRequestSigner,
  findCredentials,
  type SignRequest,
} from '../../app/services/log-router/aws-requests.ts';
import { internalName } from '../../lib/model/names.ts';
import { HTTPS_PORT } from '../../lib/model/ports.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { openTunnel } from '../aws/tunnel.ts';

const REQUEST_TIMEOUT_MS = 60_000;
/** The response size limit (256 MiB), which is far more than an operator can read. */
const MAX_RESPONSE_BYTES = 2 ** 28;
const LIMITS = {
  headersTimeout: REQUEST_TIMEOUT_MS,
  bodyTimeout: REQUEST_TIMEOUT_MS,
  maxResponseSize: MAX_RESPONSE_BYTES,
};
const REASON_CHARACTERS_MAX = 500;

export interface SearchResponse {
  readonly statusCode: number;
  readonly text: string;
  /** Undefined if the response is not JSON. */
  readonly body: unknown;
}

export interface SearchConnection {
  /** @throws Error if there is no response, or the status is 400 or above and not in `allowed` */
  call(method: AwsRequest['method'], path: string, options?: CallOptions): Promise<SearchResponse>;
  close(): Promise<void>;
}

interface CallOptions {
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** Error statuses to return instead of throwing. */
  readonly allowed?: readonly number[];
}

/** @param url a directly reachable OpenSearch, for example `http://127.0.0.1:9200` */
export function connectTo(url: string): SearchConnection {
  return createConnection(new URL(url), {
    client: new Client(new URL(url).origin, LIMITS),
    close: async () => undefined,
  });
}

/** @throws if the SSM session cannot be opened */
export async function connectToEnvironment(environment: Environment): Promise<SearchConnection> {
  const url = new URL(`https://${internalName(environment, 'search')}`);
  const { name: region } = primaryRegion(environment);
  await requireAccount({ account: environment.account, region });
  const session = await openTunnel({
    environment: environment.name,
    region,
    via: ['log router'],
    host: url.hostname,
    remotePort: HTTPS_PORT,
  });
  try {
    const credentials = await findCredentials();
    const sign = await createRequestSigner({ service: 'es', region, credentials, now: Date.now });
    const connect = buildConnector({ servername: url.hostname });
    const client = new Client(url.origin, {
      ...LIMITS,
      // Connect to the tunnel's local port, but verify the certificate against the domain's name.
      connect: (options, callback) =>
        connect({ ...options, hostname: '127.0.0.1', host: '127.0.0.1', port: String(session.port) }, callback),
    });
    return createConnection(url, { client, sign, close: session.close });
  } catch (error) {
    await session.close();
    throw error;
  }
}

interface ConnectionDeps {
  readonly client: Client;
  readonly sign?: SignRequest;
  readonly close: () => Promise<void>;
}

function createConnection(baseUrl: URL, { client, sign, close }: ConnectionDeps): SearchConnection {
  const prefix = baseUrl.href.replace(/\/+$/, '');
  return {
    call: async (method, path, { body: content, headers: extraHeaders = {}, allowed = [] } = {}) => {
      const url = new URL(prefix + path);
      const body = content === undefined ? '' : JSON.stringify(content);
      const headers = { ...(body === '' ? {} : { 'content-type': 'application/json' }), ...extraHeaders };
      const bodyHash = createHash('sha256').update(body).digest('hex');
      const response = await client
        .request({
          method,
          path: url.pathname + url.search,
          headers: (await sign?.({ method, url, headers, bodyHash })) ?? headers,
          body: body === '' ? null : body,
        })
        .catch((cause: unknown) => {
          throw new Error(`OpenSearch at ${url.host} is not responding`, { cause });
        });
      const text = await response.body.text();
      const { statusCode } = response;
      if (statusCode >= 400 && !allowed.includes(statusCode)) {
        const reason = text.slice(0, REASON_CHARACTERS_MAX);
        throw new Error(
          `OpenSearch at ${url.host} responded to ${method} ${url.pathname} with ${statusCode}: ${reason}`,
        );
      }
      return { statusCode, text, body: tryParseJson(text) };
    },
    close: async () => {
      await client.destroy();
      await close();
    },
  };
}
