/**
 * The load generator's HTTP client. Like a browser, it avoids a load balancer IP address that has failed. It never
 * retries a request.
 */

import { NetworkError } from '../client/errors.ts';
import { createFailoverPool } from '../platform/failover/pool.ts';
import { tryParseJson } from '../platform/text/json-depth.ts';

/**
 * The request timeout. It exceeds the longest wait in the service's password hashing queue, so that an overloaded
 * service returns its error before the client gives up.
 */
export const REQUEST_TIMEOUT_MS = 20_000;
/**
 * The connection limit per origin. A lower limit would queue requests inside the generator while the service is slow.
 */
const CONNECTIONS_MAX = 4096;
const HOP_TIMING_PATTERN = /\bhop;dur=([\d.]+)/;

interface Request {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
}

export type Http = ReturnType<typeof createHttp>;

/**
 * @param onHop receives the latency, in ms, of the internal hop from the webhead (the public HTTP service) to the
 * keysigner (the signing service). The webhead reports it in the `Server-Timing` header.
 */
export function createHttp(onHop: (ms: number) => void) {
  const pools = new Map<string, ReturnType<typeof createFailoverPool>>();

  /**
   * Returns the status, the headers and the parsed body. The body is undefined if it is not JSON.
   * @throws NetworkError if no response arrives.
   */
  const send = async (url: string, { method = 'GET', headers, body }: Request = {}) => {
    const { origin, pathname, search } = new URL(url);
    const pool = pools.getOrInsertComputed(origin, () =>
      createFailoverPool({ url: origin, connections: CONNECTIONS_MAX, timeoutMs: REQUEST_TIMEOUT_MS }),
    );
    const timingHeader: Request['headers'] = pathname.endsWith('/certificate/sign') ? { 'x-timing': 'hop' } : {};
    const response = await pool
      .request({ method, path: pathname + search, headers: { ...headers, ...timingHeader }, body, idempotent: false })
      .catch((cause: unknown) => {
        throw new NetworkError('no response', { cause });
      });
    const [, hopMs] = HOP_TIMING_PATTERN.exec(String(response.headers['server-timing'])) ?? [];
    if (hopMs !== undefined) onHop(Number(hopMs));
    return { status: response.statusCode, headers: response.headers, body: tryParseJson(response.body.toString()) };
  };

  /** Implements the subset of `fetch` that the client library uses, with half the CPU time of the built-in `fetch`. */
  const fetch = async (url: string, request: Request) => {
    const { status, body } = await send(url, { ...request, body: request.body ?? undefined });
    if (body === undefined) throw new NetworkError(`status ${status} without JSON`);
    return { status, json: async () => body };
  };

  return {
    send,
    fetch: fetch as unknown as typeof globalThis.fetch,
    close: () => Promise.all([...pools.values()].map((pool) => pool.close())),
  };
}
